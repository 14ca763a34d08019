/** Warnings about rules that the fleet violates before the plan; the planner works around them. */
import { formatCount, formatList } from '../../../common/format.ts';
import type { Model } from './model.ts';
import { Placement } from './placement.ts';

/** Maximum number of names per sentence. */
const NAMED = 5;

/** One sentence per kind of violation. Broken affinity is reported with the servers that stay because of it. */
export function existingViolations(model: Model): string[] {
  const placement = new Placement(model);
  const { fleet, hypervisorCount } = model;
  const name = (h: number) => fleet.hypervisors[h]!.name;
  const overcommitted = range(hypervisorCount).filter((h) => isOvercommitted(placement, h));
  const unknown = range(model.serverCount).filter(
    (s) => model.kinds.cells[model.kindOf[s]!]! > 0 && model.cellsAtHome[s] === 0,
  );
  const soft = new Set(fleet.groups.flatMap(({ id, policy }) => (policy === 'soft-anti-affinity' ? id : [])));
  const crowded = model.apart.filter(
    ({ id, members, maxPerHost }) => !soft.has(id) && isCrowded(model, members, maxPerHost),
  );
  return [
    ...warn(
      overcommitted.map(name),
      (names, count) => `no servers are moved to ${formatCount(count, 'overcommitted hypervisor')}: ${names}`,
    ),
    ...warn(
      unknown.map((s) => fleet.servers[s]!.id),
      (names, count) =>
        `the NUMA placement of ${formatCount(count, 'server')} is unknown, so their hypervisors receive no servers that need NUMA cells: ${names}`,
    ),
    ...warn(
      crowded.map(({ id }) => id),
      (names, count) =>
        `anti-affinity is already violated in ${formatCount(count, 'server group')}, and the plan does not make this worse: ${names}`,
    ),
  ];
}

function warn(names: readonly string[], sentence: (names: string, count: number) => string): string[] {
  return names.length === 0 ? [] : [sentence(formatList(names, NAMED), names.length)];
}

function isOvercommitted({ model, free, cellFreeVcpus, cellFreeRamMb }: Placement, h: number): boolean {
  const { resourceCount, cellStart } = model;
  const isBelow = (from: Float64Array, start: number, end: number) =>
    from.subarray(start, end).some((amount) => amount < 0);
  const [first, last] = [cellStart[h]!, cellStart[h + 1]!];
  return (
    isBelow(free, h * resourceCount, (h + 1) * resourceCount) ||
    isBelow(cellFreeVcpus, first, last) ||
    isBelow(cellFreeRamMb, first, last)
  );
}

function isCrowded({ home }: Model, members: Int32Array, maxPerHost: number): boolean {
  const there = new Map<number, number>();
  for (const s of members) there.set(home[s]!, (there.get(home[s]!) ?? 0) + 1);
  return [...there.values()].some((count) => count > maxPerHost);
}

function range(count: number): number[] {
  return [...Array(count).keys()];
}
