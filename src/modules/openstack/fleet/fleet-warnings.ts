/** Warns about placement rules that a fleet already violates, for example after manual migrations. */
import { formatCount, formatList } from '../../../common/format.ts';
import type { FleetFile } from './fleet-file.ts';
import { excessOf, type HostUsage, usageByHost } from './host-usage.ts';
import { whysMisplaced } from './move-rules.ts';

/** Maximum number of names per warning. */
const NAMED = 5;

/** One line per kind of violation. Plans work around them. */
export function fleetWarnings(fleet: FleetFile): string[] {
  const rooms = [...usageByHost(fleet).values()];
  return [
    ...full(rooms, fleet.extraResources),
    ...cellsFull(rooms),
    ...cellsUnknown(fleet),
    ...misplaced(fleet),
    ...groupsBroken(fleet),
  ];
}

function full(rooms: readonly HostUsage[], extraNames: readonly string[]): string[] {
  const over = rooms.flatMap((room) => {
    const excess = excessOf(room, extraNames);
    return excess === undefined ? [] : [`${room.hypervisor.name} by ${excess}`];
  });
  return over.length === 0 ? [] : [`hypervisors over capacity: ${formatList(over, NAMED)}`];
}

function cellsFull(rooms: readonly HostUsage[]): string[] {
  const over = rooms.flatMap(({ hypervisor, cells }) =>
    cells.flatMap(({ vcpus, ramMb }, cell) =>
      vcpus < 0 || ramMb < 0 ? [`cell ${cell} of ${hypervisor.name}`] : [],
    ),
  );
  return over.length === 0 ? [] : [`NUMA cells over capacity: ${formatList(over, NAMED)}`];
}

function cellsUnknown({ servers }: FleetFile): string[] {
  const unknown = servers.filter(({ numa, cells }) => numa !== undefined && cells === undefined);
  if (unknown.length === 0) return [];
  const homes = [...new Set(unknown.map(({ hypervisor }) => hypervisor))];
  return [
    `the NUMA cells of ${formatCount(unknown.length, 'server')} on ${formatList(homes, NAMED)} are unknown`,
  ];
}

function misplaced({ servers, hypervisors, isolatedAggregates }: FleetFile): string[] {
  const byName = new Map(hypervisors.map((hypervisor) => [hypervisor.name, hypervisor]));
  const wrong = servers.flatMap((server) =>
    whysMisplaced(server, byName.get(server.hypervisor)!, isolatedAggregates).slice(0, 1),
  );
  return wrong.length === 0 ? [] : [`servers that violate placement rules: ${formatList(wrong, NAMED)}`];
}

function groupsBroken({ servers, groups }: FleetFile): string[] {
  const homes = new Map(servers.map(({ id, hypervisor }) => [id, hypervisor]));
  return groups.flatMap(({ id, policy, maxPerHost, members }) => {
    const there = Map.groupBy(members, (member) => homes.get(member) ?? '');
    if (policy === 'affinity' && there.size > 1)
      return [`server group ${id} (affinity) is split across ${formatList([...there.keys()], NAMED)}`];
    if (policy !== 'anti-affinity') return [];
    return [...there]
      .filter(([, all]) => all.length > maxPerHost)
      .map(
        ([name, all]) =>
          `server group ${id} (anti-affinity) has ${all.length} members on ${name}, but allows only ${maxPerHost}`,
      );
  });
}
