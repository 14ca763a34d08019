/** The end of a boot, from what a real machine has answered. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import {
  JOURNAL_SUDO_RULE,
  parseBootEnd,
} from '../../../../../src/modules/hypervisors/machine/probes/boot-end.ts';

const RECORDED = JSON.parse(
  readFileSync(new URL('../../../../samples/boot-ends.json', import.meta.url), 'utf8'),
) as Record<string, { runningAt: number; stdout: string }>;

it.for(Object.entries(RECORDED))('finds a shutdown only after a reboot: %s', ([name, answer]) => {
  const end = parseBootEnd(answer, answer);

  expect(end.kind).toBe(name.startsWith('reboot,') ? 'shutdown' : 'abrupt');
  if (end.kind === 'shutdown') expect(Math.abs(end.at - answer.runningAt)).toBeLessThan(MINUTE_MS);
});

it('prefers the journal, if the boot of kdump has left only its shutdown in wtmp', () => {
  const boot = RECORDED['a panic with kdump, persistent journal, a reader of the journal']!;
  const withoutBoots = boot.stdout.replaceAll(/^reboot .*\n/gm, '');

  expect(parseBootEnd({ stdout: withoutBoots }, boot).kind).toBe('abrupt');
  expect(parseBootEnd({ stdout: withoutBoots.replace('JOB_TYPE=', '') }, boot).kind).toBe('shutdown');
});

it('reads the journal of a host without wtmp', () => {
  const boot = RECORDED['reboot, persistent journal, a reader of the journal']!;
  const stdout = boot.stdout.replaceAll(/^(?:reboot|shutdown) .*\n/gm, '');

  expect(parseBootEnd({ stdout }, boot).kind).toBe('shutdown');
});

it.for([
  [
    { bootId: 'a-1', runningAt: 1500 },
    { kind: 'shutdown', at: 2000 },
  ],
  [{ bootId: 'b-2', runningAt: 1500 }, { kind: 'abrupt' }],
  [{ bootId: 'gone', runningAt: 1500 }, { kind: 'unknown' }],
  [{ runningAt: 1500 }, { kind: 'shutdown', at: 2000 }],
  [{ runningAt: 3500 }, { kind: 'abrupt' }],
  [{ runningAt: 500 }, { kind: 'unknown' }],
] as const)('finds the boot %j among all that root has read', ([boot, end]) => {
  const stdout = ['a1 start', 'a1 stop', 'b2 start', 'c3 start', 'c3 stop']
    .map((job) => job.split(' '))
    .map(
      ([id, type], i) =>
        `root:__REALTIME_TIMESTAMP=${i + 1}000000\nroot:_BOOT_ID=${id}\nroot:JOB_TYPE=${type}\n`,
    )
    .join('');

  expect(parseBootEnd({ stdout }, boot)).toEqual(end);
});

it.for([
  ['nothing', ''],
  ['a job without a time', 'JOB_TYPE=stop\n'],
  ['an impossible time', 'shutdown system down  6.1.0 2027-13-45T99:00:00+00:00\n'],
])('cannot tell from %s', ([, stdout = '']) => {
  expect(parseBootEnd({ stdout }, { runningAt: 0 })).toEqual({ kind: 'unknown' });
});

it('needs the sudo rule that the manual shows', () => {
  const manual = readFileSync(new URL('../../../../../docs/guides/credentials.md', import.meta.url), 'utf8');

  expect(manual).toContain(`NOPASSWD: ${JOURNAL_SUDO_RULE}\n`);
});
