/** Whether a machine can be taken down without costing one of its clusters the quorum. */

import { formatCount } from '../../../../../common/format.ts';
import { reasonsByName } from '../../../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';

export interface ClusterMember {
  /** Its machine, which may host members of other clusters, too. */
  readonly name: string;
  /** Absent if it is healthy. */
  readonly whyUnhealthy?: string;
  /** Why it must not be taken down now, even if all others are healthy. */
  readonly whyNeeded?: string;
  /** It is the leader. It goes last, because users notice each change of leader. */
  readonly leads?: boolean;
}

export interface Cluster {
  readonly name: string;
  readonly members: readonly ClusterMember[];
  /** Number of members that must be healthy at any time; more than half by default. */
  readonly keep?: number;
}

/** More than half. */
export function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/** Why a machine must not be taken down now; undefined if it may. */
export function whyClustersNeed(clusters: readonly Cluster[], name: string): string | undefined {
  const reasons = clusters.flatMap(({ name: cluster, members, keep = quorumOf(members.length) }) => {
    const own = members.find((member) => member.name === name);
    if (own === undefined) return [];
    const others = members.filter((member) => member !== own);
    const unhealthy = others.flatMap((member) =>
      member.whyUnhealthy === undefined ? [] : [{ name: member.name, why: member.whyUnhealthy }],
    );
    if (unhealthy.length > 0)
      return [reasonsByName((names) => `${cluster} is unhealthy on ${names}`, unhealthy)];
    if (own.whyNeeded !== undefined)
      return [joinClauses(`${cluster} has to keep running on ${name}`, own.whyNeeded)];
    if (others.length >= keep) return [];
    return [
      `${cluster} has ${formatCount(members.length, 'member')}, and ${keep} must stay up (option keep)`,
    ];
  });
  return reasons.length === 0 ? undefined : joinClauses(...reasons);
}
