/** Run logs formatted for people: local times, a heading per day, and foreign lines unchanged. */
import { expect, it } from 'vitest';
import { asChildLine, isRoutine, logRenderer, renderLogLine } from '../../../src/core/actions/format-log.ts';

const line = (time: string, more = {}) =>
  JSON.stringify({ time, level: 'info', job: 'j', run: 'r', step: 'plan', message: 'done', ...more });

it('formats log times in the given time zone, with a heading for each day', () => {
  const render = logRenderer('Europe/Berlin');
  const times = ['22:40:01.5', '22:59:59', '23:00:00', '23:41:07'].map((time) => `2026-11-24T${time}Z`);

  expect(times.flatMap((time) => render(line(time)))).toEqual([
    'Tue 24 Nov 2026, CET',
    '23:40:01  plan  done',
    '23:59:59  plan  done',
    'Wed 25 Nov 2026, CET',
    '00:00:00  plan  done',
    '00:41:07  plan  done',
  ]);
});

it('shows the duration, the attempt number and the other fields of a log line', () => {
  const more = { try: 2, level: 'warn', tookMs: 108_741, target: 'hv03', left: [1] };

  expect(renderLogLine(line('2026-11-24T22:40:01Z', more))).toBe(
    '22:40:01  plan (attempt 2)  warn: done  took 2 min  target=hv03  left=[1]',
  );
});

it.each(['no JSON', '5', '{"message":"x"}'])(
  'shows a log line in an unknown format unchanged: %s',
  (text) => {
    expect(logRenderer('UTC')(text)).toEqual([text]);
  },
);

it.each([
  [
    { level: 'info', message: 'server moved', server: 'web-1' },
    ['22:40:01  hv07  server moved  server=web-1'],
  ],
  [{ level: 'warn', message: 'failed' }, ['22:40:01  hv07: migrate  warn: failed']],
  [{ level: 'info', message: 'done' }, []],
])('shows the log line %j of a child run as %j', (fields, shown) => {
  const json = JSON.stringify({
    time: '2026-11-24T22:40:01Z',
    run: 'a~1~hv07',
    step: 'migrate',
    try: 2,
    ...fields,
  });

  expect(asChildLine(json, 'a~1').map((one) => renderLogLine(one))).toEqual(shown);
});

it.each([
  [{ message: '  sda1\t1G   ', stream: 'stdout' }, '22:40:01  plan    sda1\t1G   '],
  [{ message: ' no  such file', stream: 'stderr' }, '22:40:01  plan  stderr:  no  such file'],
  [{ message: 'a\u001b[2J\rb\u202e', stream: 'stdout', host: 'hv1' }, '22:40:01  plan  a�[2J�b�'],
  [{ message: 'done', stream: 'stdout', try: 2 }, '22:40:01  plan (attempt 2)  done'],
  [
    { message: 'Some is omitted.', stream: 'stderr', level: 'warn' },
    '22:40:01  plan  warn: Some is omitted.',
  ],
])('shows the output %j with its layout, as %j', (fields, shown) => {
  expect(renderLogLine(line('2026-11-24T22:40:01Z', fields))).toBe(shown);
});

it.each([
  [{ run: 'a~1~deploy', stepTarget: 'web1' }, '22:40:01  deploy web1  done'],
  [{ run: 'a~1~hv07', host: 'hv07' }, '22:40:01  hv07  done'],
])(
  "names the host of a child's output, and never takes that output for the end of a step: %j",
  (fields, shown) => {
    const json = line('2026-11-24T22:40:01Z', { stream: 'stdout', ...fields });

    expect(asChildLine(json, 'a~1').map((one) => renderLogLine(one))).toEqual([shown]);
    expect(isRoutine(json, labelOf)).toBe(false);
  },
);

const labelOf = (key: string) => (key === 'plan' ? 'Plan the night' : key);
const logLine = (fields: object) =>
  JSON.stringify({ time: '2026-11-24T22:00:00Z', level: 'info', ...fields });

it('a log line shows the label of its step, and omits fields that its message already mentions', () => {
  const line = logLine({
    step: 'plan',
    message: 'web-1 moved to hv03.',
    server: 'web-1',
    to: 'hv03',
    from: 'hv0',
  });
  expect(renderLogLine(line, 'UTC', labelOf)).toBe(
    '22:00:00  Plan the night  web-1 moved to hv03.  from=hv0',
  );
});

it.each([
  [{ step: 'plan', message: 'begins' }, true],
  [{ step: 'plan', message: 'done', tookMs: 30 }, true],
  [{ step: 'plan', message: 'done', tookMs: 30_000 }, false],
  [{ step: 'plan', stepPhase: 'child-run', message: 'done', tookMs: 30_000 }, true],
  [{ step: 'end of stage 1', stepLabel: 'Wait for stage 1', message: 'done', tookMs: 30_000 }, false],
  [{ step: 'plan', message: 'done', level: 'warn' }, false],
  [{ step: 'plan', message: 'found 3 hypervisors' }, false],
  [{ step: 'restart hv01', message: 'done', tookMs: 30 }, false],
])('decides whether the log line %j is a routine message: %s', (fields, expected) => {
  expect(isRoutine(logLine(fields), labelOf)).toBe(expected);
});
