/** Order in which the machines of clusters can be taken down, one at a time, so that every service keeps its quorum. */
import type { EpochMs } from '../../common/time/instant.ts';
import {
  type Cluster,
  type ClusterMember,
  whyClustersNeed,
} from '../hypervisors/machine/roles/clusters/quorum.ts';

export type HeldMachine = { readonly name: string; readonly why: string };

export interface RollingOrder {
  /** Machines that can be taken down one after another, provided that each machine recovers before the next. */
  readonly order: readonly string[];
  readonly held: readonly HeldMachine[];
}

/**
 * A machine in `wanted` can be taken down if each of its clusters has enough other members, and all of them are
 * healthy. An unhealthy machine comes first, because taking it down does no harm and may repair it. Call this again
 * after each machine, because the leader may have changed. The machine that has waited longest comes next, even if it
 * leads, because it might otherwise never get a turn.
 */
export function rollingOrder(
  clusters: readonly Cluster[],
  wanted: readonly string[],
  waitingSince: (name: string) => EpochMs | undefined = () => undefined,
): RollingOrder {
  const order: string[] = [];
  let state = clusters;
  let remaining = wanted;
  for (;;) {
    const stoppable = remaining.filter((name) => whyClustersNeed(state, name) === undefined);
    const rank = (name: string): number => rankMachine(state, name);
    const since = (name: string): number =>
      rank(name) < 0 ? 0 : (waitingSince(name) ?? Number.MAX_SAFE_INTEGER);
    const [next] = stoppable.toSorted((a, b) => since(a) - since(b) || rank(a) - rank(b));
    if (next === undefined) break;
    order.push(next);
    remaining = remaining.filter((name) => name !== next);
    state = state.map((cluster) => ({ ...cluster, members: withRecovered(cluster.members, next) }));
  }
  return { order, held: remaining.map((name) => ({ name, why: whyClustersNeed(state, name)! })) };
}

/** Returns the members as they will be once the member on this machine has recovered. */
export function withRecovered(members: readonly ClusterMember[], name: string): readonly ClusterMember[] {
  return members.map((member) => (member.name === name ? { name } : member));
}

/** Unhealthy machines rank first, and leaders last. */
function rankMachine(clusters: readonly Cluster[], name: string): number {
  const memberships = clusters.flatMap(({ members }) => members.filter((member) => member.name === name));
  if (memberships.some(({ whyUnhealthy }) => whyUnhealthy !== undefined)) return -1;
  return memberships.filter(({ leads }) => leads).length;
}
