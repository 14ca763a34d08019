/** The log and the note of a run say which checks are failing, once for each change. */
import { expect, it } from 'vitest';
import type { StepScope } from '../../../../../src/core/context.ts';
import { FailingChecks } from '../../../../../src/modules/hypervisors/reboot/boot-checks/steps/report-failing-checks.ts';

const CPU = { name: 'CPU features', ok: false, saw: 'the CPU has lost the feature rtm' };

async function follow(rounds: readonly (typeof CPU)[][]): Promise<string[]> {
  const written: string[] = [];
  const log = { warn: (line: string) => void written.push(line) };
  const scope = { log, noteAbout: async (_subject) => undefined } as StepScope;
  const checks = new FailingChecks({ note: ({ why }) => void written.push(why) }, scope, 'hv03');
  for (const failed of rounds) checks.report(failed);
  await checks.end(true);
  return written;
}

it('reports a failing check once, and then its end', async () => {
  expect(await follow([[CPU], [CPU]])).toEqual([
    'The checks of hv03 are failing, and will be repeated. The CPU has lost the feature rtm.',
    'for its checks to pass. The CPU has lost the feature rtm.',
    'they have passed',
  ]);
});

it('says nothing about a healthy host', async () => {
  expect(await follow([[]])).toEqual([]);
});
