/** Queues of servers that leave a hypervisor side by side. Members of a server group or cluster share a queue. */
import type { Fleet } from '../../openstack/fleet/cloud.ts';

interface LeavingGuest {
  readonly ramMb: number;
  readonly diskGb: number;
  readonly cluster: string | null;
  /** Ids of its server groups. */
  readonly groups?: readonly string[];
}

/**
 * At most `count` queues with about the same amount to copy. Members of groups and clusters come first in each,
 * because other drains may be waiting for them.
 */
export function migrationQueues<T extends LeavingGuest>(guests: readonly T[], count: number): T[][] {
  const queues: T[][] = [];
  for (const related of relatedSets(guests).toSorted((a, b) => megabytes(b) - megabytes(a))) {
    if (queues.length < count) queues.push(related);
    else {
      const shortest = queues.reduce((a, b) => (megabytes(b) < megabytes(a) ? b : a));
      shortest.push(...related);
    }
  }
  return queues.map((queue) => queue.toSorted((a, b) => memberships(b).length - memberships(a).length));
}

/** Ids of the server groups of each server that has any. */
export function groupsByServer({ groups }: Pick<Fleet, 'groups'>): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>();
  for (const { id, members } of groups)
    for (const member of members) found.set(member, [...(found.get(member) ?? []), id]);
  return found;
}

/** Guests that are connected by groups and clusters, directly or through others. */
function relatedSets<T extends LeavingGuest>(guests: readonly T[]): T[][] {
  let sets: T[][] = [];
  for (const guest of guests) {
    const ownMemberships = memberships(guest);
    const joined = sets.filter((set) =>
      set.flatMap(memberships).some((membership) => ownMemberships.includes(membership)),
    );
    sets = [...sets.filter((set) => !joined.includes(set)), [...joined.flat(), guest]];
  }
  return sets;
}

function memberships({ cluster, groups = [] }: LeavingGuest): readonly string[] {
  return cluster === null ? groups : [cluster, ...groups];
}

function megabytes(guests: readonly LeavingGuest[]): number {
  return guests.reduce((sum, { ramMb, diskGb }) => sum + ramMb + diskGb * 1024, 0);
}
