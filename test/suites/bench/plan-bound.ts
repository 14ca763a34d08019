/**
 * Independent bounds for plans: the most hypervisors that can be emptied, and the fewest moves. Considers only total
 * capacity: servers bound to a set of hypervisors need room on them. Does not use the planner's own bounds.
 */
import { Entries, ProgramDraft, type Solve } from '../../../src/modules/defragment/planner/solver/program.ts';
import type {
  FleetFile,
  FleetHypervisor,
  FleetServer,
} from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { allocatableCapacity } from '../../../src/modules/openstack/fleet/host-usage.ts';
import { whysNotThere } from '../../../src/modules/openstack/fleet/move-rules.ts';

const ROUNDING = 1e-6;

/** Servers with the same possible targets. */
interface Reach {
  readonly servers: readonly FleetServer[];
  readonly hypervisors: ReadonlySet<string>;
}

/** Hypervisors that may be emptied, and constraints that hold for any plan. */
export interface Volumes {
  readonly candidates: readonly { readonly name: string; readonly servers: number }[];
  readonly emptyBefore: number;
  /** Σ weight of the emptied hypervisors ≤ limit. */
  readonly rows: readonly { readonly weights: readonly number[]; readonly limit: number }[];
}

export function volumesOf(fleet: FleetFile): Volumes {
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const serving = fleet.hypervisors.filter(({ enabled, up }) => enabled && up);
  const candidates = serving.flatMap(({ name }) => {
    const servers = serversOn.get(name) ?? [];
    return servers.length > 0 && servers.every(canMove) ? [{ name, servers: servers.length }] : [];
  });
  const rows = reachesOf(fleet).flatMap((reach, _, all) =>
    rowsOf(fleet, { serving, candidates: candidates.map(({ name }) => name), reach, all }),
  );
  return { candidates, emptyBefore: serving.filter(({ name }) => !serversOn.has(name)).length, rows };
}

/** Upper bound on empty hypervisors after any plan with this number of moves. */
export function emptyBound(
  { candidates, emptyBefore, rows }: Volumes,
  maxMoves: number,
  solve: Solve,
): number {
  if (candidates.length === 0) return emptyBefore;
  const draft = new ProgramDraft();
  for (const _ of candidates) draft.column(-1, 1);
  for (const { weights, limit } of rows) draft.row(-Infinity, limit, entriesOf(weights));
  draft.row(-Infinity, maxMoves, entriesOf(candidates.map(({ servers }) => servers)));
  const { bound } = solve(draft.done(), { isRelaxed: true });
  return emptyBefore + Math.floor(-bound + ROUNDING);
}

/** Lower bound on moves of any plan that ends with this number of empty hypervisors. */
export function movesBound({ candidates, emptyBefore, rows }: Volumes, empty: number, solve: Solve): number {
  if (empty <= emptyBefore) return 0;
  const draft = new ProgramDraft();
  for (const { servers } of candidates) draft.column(servers, 1);
  for (const { weights, limit } of rows) draft.row(-Infinity, limit, entriesOf(weights));
  draft.row(empty - emptyBefore, Infinity, entriesOf(candidates.map(() => 1)));
  const { bound } = solve(draft.done(), { isRelaxed: true });
  return Math.ceil(bound - ROUNDING);
}

function canMove({ movable, pinned, locked }: FleetServer): boolean {
  return movable && pinned === undefined && !locked;
}

function reachesOf({ servers, hypervisors, isolatedAggregates }: FleetFile): Reach[] {
  const byName = new Map(hypervisors.map((one) => [one.name, one]));
  const alike = Map.groupBy(servers, ({ hypervisor, az, aggregate, requiredTraits }) => {
    const { cell, cpu } = byName.get(hypervisor)!;
    return JSON.stringify([az, aggregate, requiredTraits.toSorted(), cell, cpu]);
  });
  return [...alike.values()].map((servers) => {
    const [one] = servers as [FleetServer];
    const from = byName.get(one.hypervisor)!;
    const legal = hypervisors.filter(
      (to) => whysNotThere(one, { from, to }, isolatedAggregates).length === 0,
    );
    return { servers, hypervisors: new Set(legal.map(({ name }) => name)) };
  });
}

/** One constraint per resource: the hypervisors of the set that stay in use have room for the servers bound to it. */
function rowsOf(
  fleet: FleetFile,
  ask: {
    readonly serving: readonly FleetHypervisor[];
    readonly candidates: readonly string[];
    readonly reach: Reach;
    readonly all: readonly Reach[];
  },
): { weights: number[]; limit: number }[] {
  const set = ask.reach.hypervisors;
  const bound = ask.all.flatMap(({ servers, hypervisors }) => {
    const isWithin = hypervisors.isSubsetOf(set);
    return servers.filter((server) => set.has(server.hypervisor) && (isWithin || !canMove(server)));
  });
  const needs = ({ vcpus, ramMb, diskGb, extra }: FleetServer) => [vcpus, ramMb, diskGb, ...extra];
  return [0, 1, 2, ...fleet.extraResources.map((_, r) => r + 3)].map((resource) => {
    const used = new Map<string, number>();
    for (const server of bound)
      used.set(server.hypervisor, (used.get(server.hypervisor) ?? 0) + needs(server)[resource]!);
    const room = new Map(
      ask.serving
        .filter(({ name }) => set.has(name))
        .map((one) => [one.name, Math.max(allocatableCapacity(one)[resource]!, used.get(one.name) ?? 0)]),
    );
    const scale = Math.max(1, ...room.values());
    // No server may end on a hypervisor that was empty, so its capacity does not count.
    const has = new Set(fleet.servers.map(({ hypervisor }) => hypervisor));
    const total = sum([...room].map(([name, amount]) => (has.has(name) ? amount : 0)));
    return {
      weights: ask.candidates.map((name) => (room.get(name) ?? 0) / scale),
      limit: (total - sum([...used.values()])) / scale,
    };
  });
}

function entriesOf(weights: readonly number[]): Entries {
  const entries = new Entries();
  for (const [column, weight] of weights.entries()) entries.add(column, weight);
  return entries;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, number) => all + number, 0);
}
