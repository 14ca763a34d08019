/** Resource usage per hypervisor while servers come and go. Used to check plans, independently of the planner's own data. */
import { formatCount, formatList } from '../../../common/format.ts';
import type { FleetFile, FleetHypervisor, FleetServer, NumaCell } from './fleet-file.ts';
import { amounts } from './resources.ts';

/** A hypervisor and its current usage. */
export interface HostUsage {
  readonly hypervisor: FleetHypervisor;
  /** vCPU, MiB of memory, GiB of disk, then the fleet's extra resources. */
  readonly capacity: readonly number[];
  readonly taken: number[];
  /** Free resources of each NUMA cell. */
  readonly cells: { vcpus: number; ramMb: number }[];
  /** Servers with resources here, and their cells. Includes servers that are migrating from or to here. */
  readonly servers: Map<string, readonly number[]>;
}

const MB_PER_GIB = 1024;

/** Tolerance for fractional shares of memory. */
const ROUNDING = 1e-6;

/** Initial usage of all hypervisors, by name. */
export function usageByHost(fleet: FleetFile): Map<string, HostUsage> {
  const rooms = new Map(
    fleet.hypervisors.map((hypervisor): [string, HostUsage] => [
      hypervisor.name,
      {
        hypervisor,
        capacity: allocatableCapacity(hypervisor),
        taken: [0, 0, 0, ...fleet.extraResources.map(() => 0)],
        cells: (hypervisor.numa ?? []).map(({ vcpus, ramMb }) => ({ vcpus, ramMb })),
        servers: new Map(),
      },
    ]),
  );
  for (const server of fleet.servers) addServer(rooms.get(server.hypervisor)!, server, server.cells ?? []);
  return rooms;
}

/** Placement's formula. Extra resources have no ratio. */
export function allocatableCapacity(one: FleetHypervisor): number[] {
  return [
    Math.floor((one.vcpus - one.reservedVcpus) * one.cpuRatio),
    Math.floor((one.ramMb - one.reservedRamMb) * one.ramRatio),
    Math.floor((one.diskGb - one.reservedDiskGb) * one.diskRatio),
    ...one.extra,
  ];
}

/** Adds the server's usage, even beyond the capacity. */
export function addServer(room: HostUsage, server: FleetServer, cells: readonly number[]): void {
  book(room, server, { cells, by: 1 });
  room.servers.set(server.id, cells);
}

/** Removes the server's usage. */
export function removeServer(room: HostUsage, server: FleetServer): void {
  book(room, server, { cells: room.servers.get(server.id) ?? [], by: -1 });
  room.servers.delete(server.id);
}

/** Missing capacity for the server, as `12 GiB of memory, 1 PGPU`; undefined if there is enough. */
export function missingFor(
  room: HostUsage,
  server: FleetServer,
  extraNames: readonly string[],
): string | undefined {
  const after = needsOf(server).map((need, r) =>
    need === 0 ? 0 : room.taken[r]! + need - room.capacity[r]!,
  );
  return formatExcess(after, extraNames);
}

/** Usage beyond the capacity; undefined if there is none. */
export function excessOf({ taken, capacity }: HostUsage, extraNames: readonly string[]): string | undefined {
  return formatExcess(
    taken.map((amount, r) => amount - capacity[r]!),
    extraNames,
  );
}

function formatExcess(beyond: readonly number[], extraNames: readonly string[]): string | undefined {
  const [vcpus = 0, ramMb = 0, diskGb = 0, ...extra] = beyond.map((amount) => Math.max(0, amount));
  const extras = extra.flatMap((amount, r) => (amount > 0 ? [`${amount} ${extraNames[r]}`] : []));
  const parts = [amounts({ vcpus, ramMb: roundUp(ramMb), diskGb }), ...extras].filter((part) => part !== '');
  return parts.length === 0 ? undefined : parts.join(', ');
}

/**
 * NUMA cells for the server: of those with room, the ones with the least free vCPU, then the lowest index. Empty if it
 * needs none; undefined if there are not enough.
 */
export function cellsFor(room: HostUsage, server: FleetServer): readonly number[] | undefined {
  const { numa } = server;
  if (numa === undefined) return [];
  const fitting = room.cells
    .map((cell, index) => ({ cell, index }))
    .filter(({ cell }) => fitsIn(cell, shareOf(server)))
    .toSorted((a, b) => a.cell.vcpus - b.cell.vcpus || a.index - b.index);
  return fitting.length < numa
    ? undefined
    : fitting
        .slice(0, numa)
        .map(({ index }) => index)
        .toSorted((a, b) => a - b);
}

/** Why the server cannot use these cells; undefined if it can. */
export function whyNotCells(
  room: HostUsage,
  server: FleetServer,
  cells: readonly number[],
): string | undefined {
  const { numa = 0 } = server;
  if (cells.length !== numa || new Set(cells).size < numa)
    return `the server needs ${formatCount(numa, 'NUMA cell')}, but is assigned to ${formatList(cells.map(String))}`;
  const wrong = cells.filter((cell) => room.cells[cell] === undefined);
  if (wrong.length > 0) return `there is no cell ${formatList(wrong.map(String))}`;
  const full = cells.filter((cell) => !fitsIn(room.cells[cell]!, shareOf(server)));
  return full.length > 0 ? `no room on cell ${formatList(full.map(String))}` : undefined;
}

/** Whether a server there uses unknown NUMA cells. */
export function hasUnknownCells(room: HostUsage, serverOf: (id: string) => FleetServer): boolean {
  for (const [id, cells] of room.servers)
    if (cells.length === 0 && serverOf(id).numa !== undefined) return true;
  return false;
}

/** Rounds up to a tenth of a GiB, as shown to people, so that a shortage never shows as zero. */
function roundUp(ramMb: number): number {
  return (Math.ceil((ramMb * 10) / MB_PER_GIB) * MB_PER_GIB) / 10;
}

function needsOf({ vcpus, ramMb, diskGb, extra }: FleetServer): number[] {
  return [vcpus, ramMb, diskGb, ...extra];
}

function book(
  room: HostUsage,
  server: FleetServer,
  { cells, by }: { readonly cells: readonly number[]; readonly by: 1 | -1 },
): void {
  for (const [r, need] of needsOf(server).entries()) room.taken[r]! += by * need;
  if (server.numa === undefined) return;
  const share = shareOf(server);
  for (const index of cells) {
    const cell = room.cells[index];
    if (cell === undefined) continue;
    cell.vcpus -= by * share.vcpus;
    cell.ramMb -= by * share.ramMb;
  }
}

function shareOf({ vcpus, ramMb, numa = 1 }: FleetServer): NumaCell {
  return { vcpus: vcpus / numa, ramMb: ramMb / numa };
}

function fitsIn(free: NumaCell, share: NumaCell): boolean {
  return share.vcpus <= free.vcpus + ROUNDING && share.ramMb <= free.ramMb + ROUNDING;
}
