/** Determines which servers must stay where they are, and why. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { FleetFile, FleetServer } from '../../../openstack/fleet/fleet-file.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import type { DefragmentPolicy } from '../../defragment-plan.ts';
import type { RaggedArray } from '../ragged-array.ts';

/** The part of the policy that determines which servers stay. */
export type StayPolicy = Pick<DefragmentPolicy, 'coolDownHours'>;

/**
 * Returns a reason for each server that fits into "cannot move (…)", or undefined if the server can move.
 *
 * Servers and hypervisors are identified by their indexes in the fleet, and `home` gives the hypervisor of each server.
 * A unit is a set of servers that must move together: an affinity group, or a single server.
 */
export function whyServersStay(
  fleet: FleetFile,
  policy: StayPolicy,
  {
    home,
    units,
    unitOf,
  }: { readonly home: Int32Array; readonly units: RaggedArray; readonly unitOf: Int32Array },
): { readonly whyStays: (string | undefined)[]; readonly warnings: string[] } {
  const { servers, hypervisors } = fleet;
  const ownReasons = servers.map((server, s) =>
    findOwnReason(server, hypervisors[home[s]!]!.up, { fleet, policy }),
  );
  const warnings: string[] = [];
  const unitReasons = new Map<number, string>();
  for (let unit = 0; unit < units.start.length - 1; unit++) {
    const members = units.items.subarray(units.start[unit], units.start[unit + 1]);
    if (members.length === 1) continue;
    if (members.some((s) => home[s] !== home[members[0]!])) {
      unitReasons.set(unit, 'affinity group already split across hypervisors');
      const names = [...members].map((s) => servers[s]!.id).join(', ');
      warnings.push(
        `an affinity group is already split across several hypervisors, so its members are not moved: ${names}`,
      );
      continue;
    }
    const stays = members.find((s) => ownReasons[s] !== undefined);
    if (stays !== undefined) unitReasons.set(unit, `tied to ${servers[stays]!.id} by an affinity rule`);
  }
  if (policy.coolDownHours > 0 && fleet.takenAt === undefined && servers.some((one) => one.lastMovedAt))
    warnings.push(
      'the fleet file has no takenAt field, so the planner cannot tell which servers were moved recently',
    );
  return { whyStays: ownReasons.map((why, s) => why ?? unitReasons.get(unitOf[s]!)), warnings };
}

function findOwnReason(
  server: FleetServer,
  isUp: boolean,
  { fleet, policy }: { readonly fleet: FleetFile; readonly policy: StayPolicy },
): string | undefined {
  if (server.pinned !== undefined) return nameDevice(server.pinned);
  if (!server.movable) return 'not movable';
  if (server.locked) return 'locked';
  if (!isUp) return 'hypervisor down';
  if (fleet.takenAt === undefined || server.lastMovedAt === undefined) return undefined;
  const hours = (Date.parse(fleet.takenAt) - Date.parse(server.lastMovedAt)) / HOUR_MS;
  if (hours >= policy.coolDownHours) return undefined;
  return `last moved ${Math.max(0, Math.floor(hours))} h ago, within the cool-down of ${policy.coolDownHours} h`;
}
