/** When a failed drain gets its second try, and when a night without turns is planned again. */
import { expect, it } from 'vitest';
import {
  listSecondTries,
  needsFreshPlan,
} from '../../../../src/modules/hypervisors/campaign/campaign-progress.ts';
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
  const plan = {
    ...planned,
    madeAt: MONDAY,
    order: planned.order.map((reboot) => ({ ...reboot, couldLoseRoom })),
  };

  const tries = listSecondTries({ plan, outcomes, retried: new Set(), newTurns: new Map() });

  expect(tries.map(({ name }) => name)).toEqual(names);
});

const MONDAY = '2027-01-25T22:30:00.000Z';
const FRIDAY = '2027-01-29T18:15:00.000Z';

it.each([
  ['a freeze has held it for days', true, { madeAt: MONDAY }],
  ['it has just been made', false, { madeAt: '2027-01-29T18:00:00.000Z' }],
  [
    'it is old, and its round is announced',
    true,
    { madeAt: MONDAY, announcesRounds: true, hasReboots: true },
  ],
  ['it is old, but customers have heard of no round', false, { madeAt: MONDAY, announcesRounds: true }],
])(
  'if %s, that a plan needs a fresh one is %s',
  (_, isNeeded, facts: { madeAt: string; announcesRounds?: boolean; hasReboots?: boolean }) => {
    const { madeAt, announcesRounds = false, hasReboots } = facts;
    const order = hasReboots ? planReboots(question({ hv1: { a: 8 }, hv2: { b: 8 } })).order : [];

    expect(needsFreshPlan({ madeAt, order }, { now: Date.parse(FRIDAY), announcesRounds })).toBe(isNeeded);
  },
);
