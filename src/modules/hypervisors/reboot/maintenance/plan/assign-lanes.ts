/** Sorts the hosts of an outage into lanes. One host of each lane is drained at a time, which never exceeds `parallel`. */

import { SECOND_MS } from '../../../../../common/time/duration.ts';
import { sum } from '../../../../../common/totals.ts';
import type { Fleet, Server } from '../../../../openstack/fleet/cloud.ts';
import type { FailureDomain } from '../../../../openstack/fleet/failure-domains.ts';
import { domainsOf, isOfKind } from '../../../../openstack/fleet/failure-domains.ts';
import { narrowestLink, type ParallelLimits } from '../../../drain/parallel-limits.ts';
import { estimateDrain } from '../../../planner/estimate-reboot.ts';
import type { LaneMove } from './schedule-moves.ts';

interface HostToDrain {
  readonly name: string;
  readonly domains: readonly FailureDomain[];
  readonly drainMs: number;
}

interface Lane {
  readonly hosts: HostToDrain[];
  busyMs: number;
}

export interface LaneTerms {
  readonly fleet: Fleet;
  readonly speeds: Parameters<typeof estimateDrain>[0];
  readonly parallel: ParallelLimits;
  readonly rackPrefixes: readonly string[];
}

/** `moves` has the lane and the duration for each of the servers. */
export function sortIntoLanes(
  moving: readonly Server[],
  { fleet, speeds, parallel, rackPrefixes }: LaneTerms,
): { lanes: string[][]; moves: LaneMove[] } {
  const msOf = (server: Server) =>
    estimateDrain(speeds, server.hypervisor, [server]).drainSeconds * SECOND_MS;
  const byHost = Map.groupBy(moving, ({ hypervisor }) => hypervisor);
  const hosts = fleet.hypervisors
    .filter(({ name }) => byHost.has(name))
    .map((host) => ({
      name: host.name,
      domains: domainsOf(host, rackPrefixes),
      drainMs: sum(byHost.get(host.name)!.map(msOf)),
    }));
  const lanes = assignLanes(hosts, parallel);
  const moves = moving.map((server) => ({
    lane: lanes.findIndex((lane) => lane.includes(server.hypervisor)),
    ms: msOf(server),
  }));
  return { lanes, moves };
}

/** The longest drains are placed first, each in the shortest lane that its zone and its racks may use. */
function assignLanes(hosts: readonly HostToDrain[], limits: ParallelLimits): string[][] {
  const alone = [hosts.map(({ name }) => name)];
  const count = Math.min(limits.hypervisors, narrowestLink(limits), hosts.length);
  const lanes = Array.from({ length: count }, (): Lane => ({ hosts: [], busyMs: 0 }));
  const zones = new Set(hosts.flatMap(({ domains }) => domains.filter((domain) => isOfKind(domain, 'zone'))));
  const usable = zones.size > (limits.zones ?? Infinity) ? lanes.slice(0, limits.zones) : lanes;
  const mayUse = (lane: Lane, domain: FailureDomain): boolean => {
    if (!isOfKind(domain, 'zone') && !isOfKind(domain, 'rack')) return true;
    const used = lanes.filter((one) => one.hosts.some(({ domains }) => domains.includes(domain)));
    return used.includes(lane) || used.length < (isOfKind(domain, 'zone') ? limits.perZone : limits.perRack);
  };
  for (const host of hosts.toSorted((a, b) => b.drainMs - a.drainMs)) {
    const [lane] = usable
      .filter((one) => host.domains.every((domain) => mayUse(one, domain)))
      .toSorted((a, b) => a.busyMs - b.busyMs);
    if (lane === undefined) return alone;
    lane.hosts.push(host);
    lane.busyMs += host.drainMs;
  }
  return lanes.flatMap((lane) => (lane.hosts.length === 0 ? [] : [lane.hosts.map(({ name }) => name)]));
}
