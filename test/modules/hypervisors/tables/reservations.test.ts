/** Reservations of empty hypervisors: their disable reason, their expiry, and the fleet without them. */
import { expect, it } from 'vitest';
import { describeDisabled, parseReason } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import {
  isReserved,
  reservedReason,
  withoutReservations,
} from '../../../../src/modules/hypervisors/tables/reservations.ts';
import { hypervisor } from '../../../support/builders.ts';

const KEPT = {
  run: 'defragment-hypervisors~20261124T220000Z',
  until: Date.parse('2026-11-25T05:00:00.000Z'),
};
const REASON =
  'nightshift defragment-hypervisors~20261124T220000Z: kept empty for reboot-hypervisors until 05:00 UTC';
const EARLIER =
  'nightshift defragment-hypervisors~20261124T220000Z: reserved for reboot-hypervisors until 05:00 UTC';

it("the disable reason of a reservation names its purpose and expiry, and is recognised as Nightshift's", () => {
  expect(reservedReason(KEPT)).toBe(REASON);
  expect(describeDisabled(REASON)).toBe('disabled (by nightshift defragment-hypervisors~20261124T220000Z)');
});

it.each([REASON, EARLIER])('extracts the run ID from the disable reason "%s"', (reason) => {
  expect(parseReason(reason)).toEqual({ run: KEPT.run, purpose: 'reservation' });
});

it.each<{ what: string; disabled?: string; known?: boolean; is: boolean }>([
  { what: 'disabled with exactly the reason of its reservation', disabled: REASON, is: true },
  { what: 'disabled with another reason', disabled: `${REASON}.`, is: false },
  { what: 'disabled by an earlier release', disabled: EARLIER, is: true },
  { what: 'enabled', is: false },
  { what: 'disabled with such a reason but has no reservation', disabled: REASON, known: false, is: false },
])(
  'decides whether a hypervisor counts as reserved if it is $what (expected: $is)',
  ({ disabled, known = true, is }) => {
    const one = hypervisor('hv1', disabled === undefined ? {} : { disabled });

    expect(isReserved(known ? { hv1: KEPT } : {}, one)).toBe(is);
  },
);

it('shows reserved hypervisors as enabled, and leaves other disabled hypervisors unchanged', () => {
  const hypervisors = [hypervisor('hv1', { disabled: REASON }), hypervisor('hv2', { disabled: 'disk swap' })];
  const fleet = { takenAt: '2026-11-24T22:00:00Z', hypervisors, servers: [], groups: [] };

  expect(
    withoutReservations(fleet, { hv1: KEPT, hv2: KEPT }).hypervisors.map(({ disabled }) => disabled),
  ).toEqual([undefined, 'disk swap']);
});
