/** Which hosts of a planned outage a campaign leaves alone, and where it sends servers meanwhile. */
import { expect, it } from 'vitest';
import { readAvoidedTargets } from '../../../../src/modules/hypervisors/drain/targets/steps/record-arrivals.ts';
import { withOutageClaims } from '../../../../src/modules/hypervisors/planner/outage-claims.ts';
import { MAINTENANCES, type Maintenance } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { NO_EXCLUSIONS } from '../../../support/plan-input.ts';
import { memoryScope } from '../support/memory-scope.ts';

const UNTIL = 1000;
const OUTAGE: Maintenance = {
  run: 'drain',
  name: 'rack-a',
  by: 'kim',
  reason: 'The power is cut',
  until: UNTIL,
  remindMinutes: 0,
  since: 0,
  changedAt: 0,
  hosts: { gpu1: { stage: 'planned' }, hv1: { stage: 'planned' } },
  servers: {
    a: { name: 'a', host: 'gpu1', ramMb: 1, fate: { kind: 'goes-off', cause: { code: 'no-room' } } },
    b: { name: 'b', host: 'hv1', ramMb: 1, fate: { kind: 'moves', to: 'hv2', at: 0 } },
  },
};
const PLANNED = new Map([
  ['gpu1', OUTAGE],
  ['hv1', OUTAGE],
]);

it.each([
  ['has no deadline', undefined, { gpu1: { by: 'kim', reason: OUTAGE.reason, since: 0, until: UNTIL } }],
  ['is due after the outage', UNTIL + 1, { gpu1: expect.objectContaining({ until: UNTIL }) }],
  ['is due sooner', UNTIL - 1, {}],
])('decides on the claim of a host whose servers go off, if it %s', (_, dueAt, claims) => {
  expect(withOutageClaims(NO_EXCLUSIONS, PLANNED, { gpu1: { dueAt } }).claims).toEqual(claims);
});

it("keeps a person's longer claim", () => {
  const claims = { gpu1: { by: 'lee', reason: 'main board', since: 0, until: UNTIL + 1 } };

  expect(withOutageClaims({ ...NO_EXCLUSIONS, claims }, PLANNED, {}).claims).toEqual(claims);
});

it('makes the hosts of a planned outage late choices for every drain', async () => {
  const { scope } = memoryScope('2027-01-11T12:00:00Z', [[MAINTENANCES, 'drain', OUTAGE]]);

  expect((await readAvoidedTargets(scope, [])).lateChoices).toEqual(['gpu1', 'hv1']);
});
