/** When a failed drain gets its second try. */
import { expect, it } from 'vitest';
import { listSecondTries } from '../../../../src/modules/hypervisors/campaign/campaign-progress.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootOutcome } from '../../../../src/modules/hypervisors/reboot/reboot-outcome.ts';
import { question } from '../support/plan-question.ts';

const FAILED: RebootOutcome = {
  name: 'hv1',
  verdict: Verdict.returnedToService,
  why: '',
  run: 'r',
  code: 'migration-failed',
};
const REBOOTED: RebootOutcome = { name: 'hv2', verdict: Verdict.rebooted, why: '', run: 'r' };

it.each<[string, true | undefined, RebootOutcome[], string[]]>([
  ['waits for another reboot', undefined, [FAILED], []],
  ['follows another reboot', undefined, [FAILED, REBOOTED], ['hv1']],
  ['comes at once if the drain could lose its room', true, [FAILED], ['hv1']],
  ['is not wasted on an outage', true, [{ ...FAILED, code: 'outage' }], []],
])('the second try of a drain %s', (_, couldLoseRoom, outcomes, names) => {
  const planned = planReboots(question({ hv1: { a: 8 }, hv2: { b: 8 } }));
  const plan = { ...planned, order: planned.order.map((reboot) => ({ ...reboot, couldLoseRoom })) };

  const tries = listSecondTries({ plan, outcomes, retried: new Set(), newTurns: new Map() });

  expect(tries.map(({ name }) => name)).toEqual(names);
});
