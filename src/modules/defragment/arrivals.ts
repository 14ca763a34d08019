/** What the moves of a defragmentation cost besides their own time: second moves, and overcommitted memory. */

import { sum } from '../../common/totals.ts';
import type { Fleet } from '../openstack/fleet/cloud.ts';
import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import type { DefragmentPlan } from './defragment-plan.ts';

export type Move = {
  readonly server: string;
  readonly from: string;
  readonly to: string;
  readonly ramMb: number;
};

/** Only the hypervisors that may overcommit their memory, by name. */
export type MemoryByHost = Readonly<Record<string, { readonly usedMb: number; readonly physicalMb: number }>>;

export type Arrivals = {
  /** The number of servers that end up on a hypervisor that still needs a reboot. */
  readonly movingAgain: number;
  /** The targets that end up beyond their physical memory, the fullest first. */
  readonly overfilled: readonly { readonly name: string; readonly percent: number }[];
};

export function listOvercommitting({ hypervisors }: Fleet): MemoryByHost {
  return Object.fromEntries(
    hypervisors.flatMap(({ name, used, physicalRamMb }) =>
      physicalRamMb === undefined ? [] : [[name, { usedMb: used.ramMb, physicalMb: physicalRamMb }]],
    ),
  );
}

export function listMoves({ servers }: FleetFile, { waves }: DefragmentPlan): Move[] {
  const sizes = new Map(servers.map(({ id, ramMb }) => [id, ramMb]));
  return waves.flat().map(({ server, from, to }) => ({ server, from, to, ramMb: sizes.get(server)! }));
}

/** `moves` are in their order, and `memory` is from before them. */
export function describeArrivals(
  moves: readonly Move[],
  {
    pending = [],
    memory = {},
  }: { readonly pending: readonly string[] | undefined; readonly memory: MemoryByHost | undefined },
): Arrivals {
  const targets = [...new Map(moves.map(({ server, to }) => [server, to])).values()];
  const overfilled = [...new Set(targets)].flatMap((name) => {
    const before = memory[name];
    if (before === undefined) return [];
    const gainedMb = sum(
      moves.map(({ from, to, ramMb }) => (Number(to === name) - Number(from === name)) * ramMb),
    );
    const load = (before.usedMb + gainedMb) / before.physicalMb;
    return load > 1 ? [{ name, percent: Math.ceil(100 * load) }] : [];
  });
  return {
    movingAgain: targets.filter((to) => pending.includes(to)).length,
    overfilled: overfilled.toSorted((a, b) => b.percent - a.percent),
  };
}
