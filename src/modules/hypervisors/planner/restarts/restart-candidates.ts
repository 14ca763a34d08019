/** Chooses the servers that stay on a hypervisor and are restarted there, so that its other servers fit elsewhere. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { mayRestartNow } from '../../notices/restart-dates/restart-notices.ts';
import { decideDrain, losesNetworkWhileMoving } from '../../obstacles/servers/drain-policy.ts';
import { allowsLastResort, findRestartProhibition, listUnmovable, type RestartInput } from './last-resort.ts';

/** These sort before and behind every number of days. */
const RESTARTABLE_NOW = -1;
const UNANNOUNCED = Number.MAX_SAFE_INTEGER;

/**
 * The servers of the hypervisor that could stay on it so that the others fit elsewhere, the best choice first. Servers
 * that have been announced are preferred, so that the choice lasts from night to night. Among those of one night,
 * spares come last, as their notices promise. Otherwise large servers come first.
 */
export function listRestartCandidates(input: RestartInput, hypervisor: string): Server[] {
  const {
    fleet,
    policy,
    lastResort,
    exclusions: { now },
  } = input;
  if (lastResort === undefined || !allowsLastResort(input, hypervisor)) return [];

  const daysToWait = (server: Server): number => {
    const status = lastResort.statuses[server.id];
    if (mayRestartNow(status, now)) return RESTARTABLE_NOW;
    return status?.kind === 'announced' ? Math.round((status.from - now) / DAY_MS) : UNANNOUNCED;
  };
  const isSpare = ({ id }: Server): boolean => {
    const status = lastResort.statuses[id];
    return status?.kind === 'announced' && status.isSpare === true;
  };
  const servers = fleet.servers.filter((server) => server.hypervisor === hypervisor);
  const preferred = servers
    .filter((server) => decideDrain(server, policy).does === 'live')
    // A server has only one notice, and that of a restart would replace the one that lets it move.
    .filter((server) => !losesNetworkWhileMoving(server, policy))
    .toSorted(
      (a, b) =>
        daysToWait(a) - daysToWait(b) ||
        Number(isSpare(a)) - Number(isSpare(b)) ||
        b.size.ramMb - a.size.ramMb,
    );
  const stopping = listUnmovable(input, servers);
  const candidates: Server[] = [];
  for (const server of preferred)
    if (findRestartProhibition(input, server, [...stopping, ...candidates]) === undefined)
      candidates.push(server);
  return candidates;
}

/**
 * Takes candidates in order until they are enough, and then drops each one that turns out to be unnecessary. Returns
 * undefined if even all of them are not enough.
 */
export function findSmallestSubset(
  candidates: readonly Server[],
  isEnough: (chosen: readonly Server[]) => boolean,
): Server[] | undefined {
  const last = candidates.findIndex((_, index) => isEnough(candidates.slice(0, index + 1)));
  if (last < 0) return undefined;
  let chosen = candidates.slice(0, last + 1);
  for (const server of candidates.slice(0, last).toReversed()) {
    const others = chosen.filter((other) => other !== server);
    if (isEnough(others)) chosen = others;
  }
  return chosen;
}
