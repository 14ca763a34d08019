/**
 * How far a placement goes against soft server groups. Nova weighs them only when its scheduler chooses the target, so
 * whoever names a target has to. A group's strain is the number of pairs of its members that share a hypervisor despite
 * soft anti-affinity, or that are apart despite soft affinity. As in Nova, stopped members count too.
 */

import { sum } from '../../../common/totals.ts';
import type { Fleet, ServerGroup } from './cloud.ts';
import { isHardGroup } from './group-ties.ts';

/** The number of a group's members on each hypervisor. */
export type MemberCounts = ReadonlyMap<string, number>;

/** What a target adds to its rank for a server that would strain its group by this many pairs. */
export type StrainRanking = (pairs: number) => number;

/** The strain of each soft group that has any, by its id. Journals store this. */
export type GroupStrains = Readonly<Record<string, number>>;

/** A soft group whose strain has grown. Journals store this. */
export type StrainedGroup = Pick<ServerGroup, 'id' | 'name' | 'policy'>;

export function countMembers(
  members: readonly string[],
  homeOf: (id: string) => string | undefined,
): Map<string, number> {
  const counts = new Map<string, number>();
  for (const home of members.map(homeOf)) if (home) counts.set(home, (counts.get(home) ?? 0) + 1);
  return counts;
}

export function strainOf({ policy }: ServerGroup, counts: MemberCounts): number {
  const pairsAmong = (members: number): number => (members * (members - 1)) / 2;
  const together = sum([...counts.values()].map(pairsAmong));
  return policy === 'soft-affinity' ? pairsAmong(sum([...counts.values()])) - together : together;
}

/** The strain that a member adds on `to`. Those of the `others` that are on `drained` have yet to find their place. */
export function strainOfArrival(
  { policy }: ServerGroup,
  others: MemberCounts,
  { to, drained }: { readonly to: string; readonly drained: string },
): number {
  if (policy !== 'soft-affinity') return others.get(to) ?? 0;
  let elsewhere = 0;
  for (const [name, count] of others) if (name !== to && name !== drained) elsewhere += count;
  return elsewhere;
}

/**
 * Soft groups decide where servers go, but never whether they can. So a plan is first made without them, and only one
 * that strains a group is made again, by `weigh`. The first plan stands if that finds nothing as good.
 */
export function respectSoftGroups<Plan>(
  unweighed: Plan | undefined,
  strainAfter: (plan: Plan) => number,
  weigh: (unweighed: Plan) => Plan | undefined,
): Plan | undefined {
  if (unweighed === undefined) return undefined;
  const strain = strainAfter(unweighed);
  const weighed = strain === 0 ? undefined : weigh(unweighed);
  return weighed !== undefined && strainAfter(weighed) <= strain ? weighed : unweighed;
}

export function measureStrains({ groups, servers }: Pick<Fleet, 'groups' | 'servers'>): GroupStrains {
  const soft = groups.filter((group) => !isHardGroup(group));
  if (soft.length === 0) return {};
  const homes = new Map(servers.map(({ id, hypervisor }) => [id, hypervisor]));
  const homeOf = (id: string): string | undefined => homes.get(id);
  const strains = soft.map((one) => [one.id, strainOf(one, countMembers(one.members, homeOf))] as const);
  return Object.fromEntries(strains.filter(([, strain]) => strain > 0));
}

/** The soft groups that have more strain than `before`. */
export function listMoreStrained(
  fleet: Pick<Fleet, 'groups' | 'servers'>,
  before: GroupStrains,
): ServerGroup[] {
  const now = measureStrains(fleet);
  return fleet.groups.filter(({ id }) => (now[id] ?? 0) > (before[id] ?? 0));
}

export function asStrainedGroup({ id, name, policy }: ServerGroup): StrainedGroup {
  return { id, name, policy };
}
