/** What a drain may do while it shares the network with other drains. Its campaign has assigned it moves and links. */
import { formatList } from '../../../../common/format.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import type { TargetSettings } from '../migrate-settings.ts';
import {
  type Assignment,
  mayDivert,
  migrationsOfSoleDrain,
  type ParallelLimits,
} from '../parallel-limits.ts';
import type { Guest } from './guest.ts';

export interface AssignedSettings {
  readonly parallel: ParallelLimits;
  /** The moves and network links that the campaign has assigned to this drain. Set only if it runs beside others. */
  readonly assigned?: Assignment | undefined;
}

export function migrationsAtOnce({ assigned, parallel }: AssignedSettings): number {
  return assigned?.atOnce ?? migrationsOfSoleDrain(parallel);
}

/** A parallel drain must end if it finds guests that nobody has checked against the other drains. Returns that reason. */
export function whyUnassigned({ assigned }: AssignedSettings, guests: readonly Guest[]): string | undefined {
  if (assigned === undefined) return undefined;
  const isCovered = ({ id, by }: Guest) =>
    by === 'stop' ? assigned.stops.includes(id) : id in assigned.moves;
  const unassigned = guests.filter((guest) => !isCovered(guest));
  if (unassigned.length === 0) return undefined;
  const names = unassigned.map(({ name }) => name);
  return `${formatList(names, 3)} arrived or changed after this parallel drain was checked`;
}

export function isAssigned(
  settings: object,
): settings is AssignedSettings & { readonly assigned: Assignment } {
  return 'assigned' in settings && settings.assigned !== undefined;
}

/** Hypervisors that are only reached over links that the drain has not reserved. */
export function listBeyondReservedLinks(
  { hypervisors }: Fleet,
  source: string,
  settings: TargetSettings,
): string[] {
  const from = hypervisors.find(({ name }) => name === source);
  if (from === undefined || !isAssigned(settings)) return [];
  return hypervisors
    .filter((to) => !mayDivert(settings.assigned, { from, to }, settings.parallel))
    .map(({ name }) => name);
}
