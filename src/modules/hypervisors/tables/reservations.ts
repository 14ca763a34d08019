/** Reservations: hypervisors kept empty for the next campaign, with the run that did it and the expiry time. */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';

/** Hypervisors that were emptied or are being emptied, by name. */
export const RESERVATIONS = defineConvertedTable<Reservation>('reserved', { instants: { until: true } });

export type Reservation = {
  /** The run that has disabled it. */
  readonly run: string;
  /** The hypervisor is then enabled again, unless a campaign has taken it over. */
  readonly until: EpochMs;
  /** It is not empty, but is waiting for the announced restart of its servers. */
  readonly forRestarts?: boolean;
};

export type Reservations = Readonly<Record<string, Reservation>>;

/**
 * Returns the reason with which a reserved hypervisor is disabled in Nova, which allows 255 characters. A run that
 * finds exactly this reason may reboot or enable the hypervisor. The reason must not contain the word "reserved",
 * because Red Hat's Instance HA would take the hypervisor for a spare and enable it.
 */
export function reservedReason({ run, until, forRestarts }: Reservation): string {
  const [day, time] = [toIso(until).slice(0, 10), toIso(until).slice(11, 16)];
  const purpose = forRestarts
    ? `closed to new servers for reboot-hypervisors until ${day}`
    : 'kept empty for reboot-hypervisors until';
  return `nightshift ${run}: ${purpose} ${time} UTC`.slice(0, 255);
}

/** Nova may still store this reason, which releases up to 0.2.0 wrote. Never reword it. */
function earlierReservedReason({ run, until }: Reservation): string {
  const time = toIso(until).slice(11, 16);
  return `nightshift ${run}: reserved for reboot-hypervisors until ${time} UTC`.slice(0, 255);
}

/** Whether a hypervisor is disabled because of this reservation. */
export function isReasonOfReservation(reserved: Reservation, disabled: string | undefined): boolean {
  return disabled === reservedReason(reserved) || disabled === earlierReservedReason(reserved);
}

/** Whether the hypervisor is disabled only because of its reservation. */
export function isReserved(
  reservations: Reservations,
  { name, disabled }: { readonly name: string; readonly disabled?: string | undefined },
): boolean {
  const reservation = reservations[name];
  return reservation !== undefined && isReasonOfReservation(reservation, disabled);
}

/** The fleet as it would be without reservations. */
export function withoutReservations(fleet: Fleet, reservations: Reservations): Fleet {
  const hypervisors = fleet.hypervisors.map((hypervisor) => {
    if (!isReserved(reservations, hypervisor)) return hypervisor;
    const { disabled: _, ...enabled } = hypervisor;
    return enabled;
  });
  return { ...fleet, hypervisors };
}
