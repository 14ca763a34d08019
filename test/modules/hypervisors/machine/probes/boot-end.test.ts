/** The end of a boot, from what a real machine has answered. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { parseShutdown } from '../../../../../src/modules/hypervisors/machine/probes/boot-end.ts';

const RECORDED = JSON.parse(
  readFileSync(new URL('../../../../samples/boot-ends.json', import.meta.url), 'utf8'),
) as Record<string, { runningAt: number; stdout: string }>;

it.for(Object.entries(RECORDED))('finds a shutdown only after a reboot: %s', ([name, answer]) => {
  const at = parseShutdown(answer, answer.runningAt);

  if (name.startsWith('reboot,')) expect(Math.abs(at! - answer.runningAt)).toBeLessThan(MINUTE_MS);
  else expect(at).toBeUndefined();
});

it('prefers the journal, if the boot of kdump has left only its shutdown in wtmp', () => {
  const { stdout, runningAt } = RECORDED['a panic with kdump, persistent journal, a reader of the journal']!;
  const withoutBoots = stdout.replaceAll(/^reboot .*\n/gm, '');

  expect(parseShutdown({ stdout: withoutBoots }, runningAt)).toBeUndefined();
  expect(parseShutdown({ stdout: withoutBoots.replace('JOB_TYPE=', '') }, runningAt)).toBeDefined();
});

it('reads the journal of a host without wtmp', () => {
  const { stdout, runningAt } = RECORDED['reboot, persistent journal, a reader of the journal']!;

  expect(
    parseShutdown({ stdout: stdout.replaceAll(/^(?:reboot|shutdown) .*\n/gm, '') }, runningAt),
  ).toBeDefined();
});

it.for([
  ['nothing', ''],
  ['a job without a time', 'JOB_TYPE=stop\n'],
  ['an impossible time', 'shutdown system down  6.1.0 2027-13-45T99:00:00+00:00\n'],
])('finds no shutdown in %s', ([, stdout = '']) => {
  expect(parseShutdown({ stdout }, 0)).toBeUndefined();
});
