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
 * The queues in the order in which free slots take them. Groups and clusters come first, because other drains may be
 * waiting for them. The largest queues come next, so that no slot is left with a long copy at the end.
 */
export function migrationQueues<T extends LeavingGuest>(guests: readonly T[]): T[][] {
  const isRelated = (queue: readonly T[]): number => Math.sign(memberships(queue[0]!).length);
  return relatedSets(guests)
    .map((queue) => queue.toSorted((a, b) => memberships(b).length - memberships(a).length))
    .toSorted((a, b) => isRelated(b) - isRelated(a) || megabytes(b) - megabytes(a));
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
