/** A run's own mail sees a hypervisor as `status` does, although that run is still open. */
import { expect, it } from 'vitest';
import { stepSource } from '../../../../../../src/modules/hypervisors/outlook/fleet/steps/read-view.ts';
import {
  lossReason,
  rebootReason,
  removalReason,
} from '../../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { SeenHypervisor } from '../../../../../../src/modules/hypervisors/tables/last-seen.ts';
import {
  RESERVATIONS,
  type Reservation,
  reservedReason,
} from '../../../../../../src/modules/hypervisors/tables/reservations.ts';
import { memoryScope } from '../../../support/memory-scope.ts';

const RUN = 'tonight';
const KEPT_EMPTY: Reservation = { run: RUN, until: Date.parse('2027-01-28T05:00:00Z') };
const CLOSED: Reservation = { ...KEPT_EMPTY, forRestarts: true };

async function findActiveRun(disabled: string, reservation?: Reservation): Promise<string | undefined> {
  const { scope } = memoryScope('2027-01-25T22:50:00Z', []);
  if (reservation !== undefined) scope.table(RESERVATIONS).set('hv05', reservation);
  const source = stepSource({ ...scope, hasEnded: async () => false, isKnownRun: async () => true });
  return (await source.activeRunsOn([['hv05', { disabled } as SeenHypervisor]]))[0];
}

it.for([
  ['reboots', rebootReason(RUN)],
  ['removes', removalReason(RUN)],
] as const)('calls a hypervisor in progress that an open run %s', async ([, reason]) => {
  expect(await findActiveRun(reason)).toBe(RUN);
});

it.for([
  ['closed until an announced restart', reservedReason(CLOSED), CLOSED],
  ['kept empty for a campaign', reservedReason(KEPT_EMPTY), KEPT_EMPTY],
  ['disabled after a loss', lossReason(RUN), undefined],
] as const)('calls no hypervisor in progress that an open run has %s', async ([, reason, reservation]) => {
  expect(await findActiveRun(reason, reservation)).toBeUndefined();
});
