/** Orphaned allocations in Placement. They block capacity, and hypervisors that have them never count as empty. */
import { serverName } from '../../../common/names.ts';
import type { Booking, Fleet, Occupancy, Server } from './cloud.ts';
import { isFinal } from './is-final.ts';

export interface OrphanedAllocation extends Booking {
  /** Completes the sentence "Placement has allocated 2 VCPU on hv07 for …". */
  readonly why: string;
  /** OpenStack client command that removes it. */
  readonly repair: string;
}

/**
 * Allocations on a hypervisor without a server there. Both lists take minutes to read and change meanwhile, so each
 * candidate must be checked again.
 */
export function possibleOrphans(fleet: Fleet, bookings: readonly Booking[]): readonly Booking[] {
  const hypervisors = new Set(fleet.hypervisors.map(({ name }) => name));
  const home = new Map(fleet.servers.map(({ id, hypervisor }) => [id, hypervisor]));
  return bookings.filter(
    ({ hypervisor, consumer }) => hypervisors.has(hypervisor) && home.get(consumer) !== hypervisor,
  );
}

/**
 * Classifies a candidate; undefined if it is legitimate after all. `server` is the server with the id of its consumer,
 * read just before `occupancy`; undefined if there is none.
 */
export function classifyOrphan(
  candidate: Booking,
  server: Server | undefined,
  occupancy: Occupancy,
): OrphanedAllocation | undefined {
  const { hypervisor, consumer } = candidate;
  const isBooked = occupancy.allocations.some((row) => row.consumer === consumer);
  const isHere = occupancy.servers.some(({ id }) => id === consumer);
  const isMoving = occupancy.migrations.some(
    (migration) => !isFinal(migration) && (migration.uuid === consumer || migration.serverId === consumer),
  );
  if (!isBooked || isHere || isMoving) return undefined;
  if (server === undefined) {
    const why = `${consumer}, which is neither a server nor an open migration`;
    return { ...candidate, why, repair: `openstack resource provider allocation delete ${consumer}` };
  }
  if (server.hypervisor === hypervisor || !isSettled(server)) return undefined;
  const where = server.hypervisor === '' ? 'on no hypervisor' : `on ${server.hypervisor}`;
  return {
    ...candidate,
    why: `${serverName(server)}, which is ${where} and is not being moved`,
    // Removes only the allocation on this provider. Its others are correct.
    repair: `openstack resource provider allocation unset --provider "$(openstack resource provider list --name ${hypervisor} -f value -c uuid)" ${consumer}`,
  };
}

/** False for a server that is being created or moved, or that Nova cannot see: its final hypervisor is unknown. */
function isSettled({ status, task, hypervisor }: Server): boolean {
  if (task !== undefined || status === 'UNKNOWN') return false;
  return hypervisor !== '' || status === 'SHELVED_OFFLOADED' || status === 'ERROR';
}
