/** The obstacles that are shown for the hypervisors that a plan leaves out. */

import { expect, it } from 'vitest';
import { listPlanObstacles } from '../../../../../src/modules/hypervisors/campaign/planning/plan-obstacles.ts';
import { ALL_REBOOTS } from '../../../../../src/modules/hypervisors/names/breakers.ts';
import type { BlockingServer, Reason } from '../../../../../src/modules/hypervisors/names/reason.ts';
import type { RebootPlan } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NEEDS_REBOOT, SEEN_AT, statusFromRows } from '../../support/stored-facts.ts';

function obstaclesAfter(plan: Pick<RebootPlan, 'waits' | 'held'>, state: 'open' | 'closed'): string[] {
  const found = new Map(
    listPlanObstacles(plan, { needs: { hv1: NEEDS_REBOOT } }, { days: 14, asksOwners: true }),
  ).get('hv1');
  const obstacle = found && { ...found, at: SEEN_AT };
  const seen = { at: SEEN_AT, up: true, aggregates: [], servers: 1, answer: NEEDS_REBOOT };
  const breakers = { [ALL_REBOOTS]: { state, since: SEEN_AT, why: 'hv2 failed' } };
  return statusFromRows('hv1', { seen, obstacle, breakers }).obstacles.map(({ code }) => code);
}

it.each([
  ['window', 'closed', 'window'],
  ['window', 'open', 'breaker-open'],
  ['room-later', 'open', 'breaker-open'],
  ['no-room', 'open', 'no-room'],
] as const)(
  'a hypervisor that is held for %s while the breaker is %s has the obstacle %s',
  (code, state, shown) => {
    const held = [{ name: 'hv1', why: 'held', reasons: [{ code, facts: { finding: 'held' } }] }];

    expect(obstaclesAfter({ waits: [], held }, state)).toEqual([shown]);
  },
);

it('stores no reason that the view derives from observations', () => {
  const reasons: Reason[] = [
    { code: 'disabled', facts: { reason: 'disk' } },
    { code: 'no-room', facts: { finding: 'full' } },
  ];
  const plan = { waits: [], held: [{ name: 'hv1', why: '', reasons }] };

  const rows = listPlanObstacles(plan, { needs: { hv1: NEEDS_REBOOT } }, { days: 14, asksOwners: true });

  expect(rows).toMatchObject([['hv1', { reasons: [{ code: 'no-room' }] }]]);
});

const SERVER: BlockingServer = {
  id: 's1',
  name: 'db',
  projectId: 'p',
  cause: { code: 'locked' },
  canAsk: true,
  isAwaited: true,
  endings: 0,
  medianDays: undefined,
  ninetyDays: undefined,
};

it.each<[string, string[], Reason]>([
  ['without consent', ['locked'], { code: 'servers-block', facts: { servers: [SERVER] } }],
  [
    'with consent',
    ['locked', 'breaker-open'],
    { code: 'servers-block', facts: { servers: [{ ...SERVER, hasAgreed: true }] } },
  ],
  ['whose servers have gone', ['awaiting-turn', 'breaker-open'], { code: 'awaiting-turn', facts: {} }],
])('a wait %s has the obstacles %j while the breaker is open', (_, codes, reason) => {
  const waits = [{ name: 'hv1', why: 'waiting', reasons: [reason] }];

  expect(obstaclesAfter({ waits, held: [] }, 'open')).toEqual(codes);
});
