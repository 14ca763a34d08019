/** Terminal output for reports, lists of runs, and the details of a run. */

import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { foldIdleRuns } from '../../../../src/core/cli/output/fold-runs.ts';
import { renderRuns, type View } from '../../../../src/core/cli/output/render-runs.ts';
import { describeRun } from '../../../../src/core/cli/output/run-report.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { renderReport } from '../../../../src/core/reports/render-text.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const view: View = { zone: 'UTC', width: 120, now: new Date('2026-11-24T22:53:00Z') };

const queued: RunRecord = {
  id: ID,
  job: 'reboot-hypervisors',
  state: 'queued',
  trigger: { kind: 'cron', instant: '2026-11-24T22:41:00Z' },
  options: { limit: 2 },
  acting: true,
  createdAt: '2026-11-24T22:41:00Z',
  definition: 'sha256:abc',
  children: [],
  notes: [],
  steps: [],
  claims: 1,
  resumes: 0,
};

const run: RunRecord = { ...queued, state: 'running', startedAt: '2026-11-24T22:41:01Z' };

const done = {
  state: 'done',
  tries: 1,
  startedAt: '2026-11-24T22:41:01Z',
  endedAt: '2026-11-24T22:41:42Z',
} as const;
const unknown = {
  key: "reboot hv07's host",
  state: 'unknown',
  effect: 'once',
  tries: 1,
  startedAt: '2026-11-24T22:50:00Z',
  why: 'the daemon died\nits boot id was not read',
} as const;

describe('a report', () => {
  it('fits the lines that a job has written to the terminal, below their last column', () => {
    const report = {
      headline: '2 hypervisors need a reboot.',
      lines: ['held  hv19  2 GPU servers cannot move', '  look:  nightshift show\nmore\u001b[2J'],
    };

    expect(renderReport(report, { width: 30, zone: 'UTC' })).toEqual([
      '2 hypervisors need a reboot.',
      'held  hv19  2 GPU servers',
      '            cannot move',
      '  look:  nightshift show',
      'more�[2J',
    ]);
  });

  it('prints a report that has only a headline', () => {
    expect(renderReport({ headline: 'No hypervisor needs a reboot.' }, view)).toEqual([
      'No hypervisor needs a reboot.',
    ]);
  });
});

describe('a list of runs', () => {
  const waiting = { for: `${ID}~hv07 to end`, since: '2026-11-24T22:50:00Z' };
  const ended = { state: 'failed', endedAt: '2026-11-24T22:44:01Z', error: 'no answer' } as const;
  const runs: RunRecord[] = [
    { ...queued, id: 'backup~2', job: 'backup', acting: false, createdAt: '2026-11-24T23:10:00Z' },
    { ...run, state: 'waiting', progress: { done: 1, total: 2, unit: 'hypervisors' }, waiting },
    { ...run, ...ended, id: `${ID}~hv03`, parent: ID, trigger: { kind: 'run', by: ID } },
  ];

  it('folds only the scheduled runs that have succeeded without finding anything new', () => {
    const idle = { ...run, job: 'watch', state: 'succeeded', outcome: 'nothing-new' } as const;
    const at = (time: string, more: Partial<RunRecord> = {}): RunRecord => {
      const createdAt = `2026-11-24T${time}:00Z`;
      return { ...idle, id: time, createdAt, startedAt: createdAt, ...more };
    };
    const folded = foldIdleRuns([
      at('15:00'),
      at('14:00', { outcome: undefined, headline: 'One change.' }),
      at('13:00', { state: 'failed', error: 'no answer' }),
      at('12:00', { trigger: { kind: 'cli', by: 'kim' }, headline: 'By hand.' }),
      at('11:00', { job: 'other', headline: 'Only once.' }),
      at('10:00'),
    ]);

    expect(renderRuns(folded, { ...view, zone: 'UTC', width: 100 }).slice(2, -2)).toEqual([
      '15:00  watch  Succeeded  2 runs since Tue 24 Nov 10:00 UTC found nothing new.',
      '14:00  watch  Succeeded  One change.',
      '13:00  watch  Failed     No answer.',
      '12:00  watch  Succeeded  By hand.',
      '11:00  other  Succeeded  Only once.',
    ]);
  });

  it('shows names and times by day on a terminal', () => {
    expect(renderRuns(runs, { ...view, zone: 'Europe/Berlin', width: 80 })).toEqual([
      'Wed 25 Nov 2026, CET',
      'TIME   RUN                 STATE    RESULT',
      '00:10  backup              Queued   Dry run.',
      '',
      'Tue 24 Nov 2026, CET',
      '23:41  reboot-hypervisors  Waiting  1 of 2 hypervisors. Waiting for hv07 to end.',
      '23:41  └ hv03              Failed   No answer.',
    ]);
  });

  it('says how to get the ids if a name is listed twice', () => {
    expect(renderRuns([run, { ...run, id: 'b' }], view).at(-1)).toContain('--verbose');
  });

  it('has one line for each run, with its id, in a pipe', () => {
    const lines = renderRuns(runs, { ...view, width: Number.POSITIVE_INFINITY });

    expect(lines.map((line) => line.split(' ')[0])).toEqual(['run', ...runs.map(({ id }) => id)]);
    expect(lines.at(-1)).toMatch(
      /Failed +Tue 24 Nov 2026 22:41 UTC +reboot-hypervisors +3 min +No answer\.$/,
    );
  });

  it('prints a message if there are no runs', () => {
    expect(renderRuns([], view)).toEqual(['No runs.']);
  });
});

describe('the details of a run', () => {
  const show = (record: RunRecord, verbose = false) =>
    describeRun(record, { now: view.now, labelOf: (key) => key, verbose }).flatMap((part) =>
      typeof part === 'string' ? part : renderReport(part, { zone: 'UTC' }),
    );
  const commandsIn = (lines: readonly string[]) =>
    lines.flatMap((line) => /nightshift (?!show).*/.exec(line) ?? []);

  const whole: RunRecord = {
    ...run,
    state: 'succeeded',
    endedAt: '2026-11-24T22:45:01Z',
    report: { headline: 'All done but hv11.', sections: [] },
    notes: [{ subject: 'hypervisor hv11', verdict: 'held', why: 'disabled by Kim' }],
    steps: [{ key: 'plan', effect: 'read', ...done }],
    children: [{ id: `${ID}~hv03`, state: 'succeeded', for: null, since: done.endedAt, until: null }],
  };

  it.each([
    [{}, true],
    [{ withoutAlerts: true }, false],
  ] as const)('offer to resume a failed run, and ask for attention only if it alerts (%j)', (more, asks) => {
    const lines = show({ ...whole, state: 'failed', failedStep: 'plan', ...more });

    expect(commandsIn(lines)).toContainEqual(expect.stringContaining('resume'));
    expect(lines.includes('Needs attention')).toBe(asks);
  });

  it('lead with the state and the report, and leave out the bookkeeping', () => {
    expect(show(whole)).toEqual([
      'The run of reboot-hypervisors succeeded.',
      '',
      'All done but hv11.',
      '',
      `Run      ${ID}`,
      'Started  Tue 24 Nov 2026 22:41 UTC by the schedule',
      'Took     4 min',
      'Steps    The command `show` lists them with --verbose.',
    ]);
  });

  it('name the options that set the run apart', () => {
    const run = { ...whole, ownOptions: { command: 'df -h' } };

    expect(show(run)).toContainEqual(expect.stringMatching(/^Options +command='df -h'$/));
    expect(renderRuns([run], { zone: 'UTC', width: Infinity, now: new Date() }).at(-1)).toMatch(
      /Options: command='df -h'$/,
    );
  });

  it('include notes, child runs, steps, options and the version with --verbose', () => {
    const lines = show(
      { ...whole, options: { hosts: ['hv01'], script: `if a; then\n${'b; '.repeat(30)}` } },
      true,
    );

    expect(lines).toEqual(
      expect.arrayContaining([
        '  hypervisor hv11  Skipped. Disabled by Kim.',
        '  hv03  Succeeded.',
        'plan  done   41 s',
        expect.stringMatching(/^Options +hosts=hv01 script=if a; then b; .{40,50}…$/),
        'Version  abc',
      ]),
    );
  });

  it('show the notes that a report of lines does not repeat', () => {
    const notes = [
      { subject: 'hypervisor hv03', verdict: 'done', why: 'rebooted in 41 s' },
      { subject: 'hypervisor hv11', verdict: 'held', why: 'ask Kim' },
    ];

    const lines = show({
      ...run,
      notes,
      report: { headline: 'Two of them.', lines: ['held  hv11  ask Kim'] },
    });

    expect(lines.filter((line) => line.startsWith('  hypervisor'))).toEqual([
      '  hypervisor hv03  Done. Rebooted in 41 s.',
    ]);
  });

  it('show the error of a failed step only once', () => {
    const why = 'Keystone is away';
    const steps = [{ key: 'needs', effect: 'read', ...done, state: 'failed', why }] as const;

    const lines = show({ ...run, state: 'failed', error: why, failedStep: 'needs', steps });

    expect(lines.filter((line) => line.includes(why))).toEqual([
      'The run of reboot-hypervisors failed at the step "needs". Keystone is away.',
    ]);
  });

  it('show what is known about a step with an unknown outcome, and quote its key for the shell', () => {
    const lines = show({ ...run, state: 'needs-decision', steps: [unknown] });

    expect(lines.join('\n')).toContain('The daemon died its boot id was not read');
    const words = commandsIn(lines).map(
      (command) =>
        spawnSync('sh', ['-c', command.replace('nightshift', 'printf "%s|"')], { encoding: 'utf8' }).stdout,
    );
    expect(words).toEqual(
      ['yes', 'no', 'failed'].map((word) => `decide|${ID}|--step|${unknown.key}|--happened|${word}|`),
    );
  });

  const waiting = { for: 'somebody', since: '2026-11-24T22:50:00Z' };
  it.each([
    ['waits for a person to check it', { state: 'needs-decision', waiting }, [`resume ${ID}`, `kill ${ID}`]],
    [
      'asks a question',
      {
        state: 'waiting',
        waiting,
        questions: [{ key: 'stop db-1', question: 'May db-1 be stopped?', about: [], otherwise: 'no' }],
      },
      [`approve ${ID} 'stop db-1' --answer yes`, `approve ${ID} 'stop db-1' --answer no`],
    ],
    ['failed at a step', { state: 'failed', failedStep: 'drain hv07' }, [`resume ${ID}`]],
    ['was a dry run and failed at a step', { acting: false, state: 'failed', failedStep: 'needs' }, []],
    ['failed without a failed step', { state: 'failed', error: 'no room' }, []],
    ['continues on its own', { state: 'waiting', waiting }, []],
  ] as const)("offer the operator's choices if the run %s", (_, record, commands) => {
    expect(commandsIn(show({ ...run, ...record }))).toEqual(
      commands.map((command) => `nightshift ${command}`),
    );
  });

  it('say that a run is being cancelled, and by whom', () => {
    expect(show({ ...run, cancel: 'kim: wrong night' })[0]).toBe(
      'The run of reboot-hypervisors is running. It is being cancelled by kim: wrong night.',
    );
  });
});
