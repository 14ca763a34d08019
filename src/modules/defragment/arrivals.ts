/** What the moves of a defragmentation cost besides their own time: second moves. */

import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import type { DefragmentPlan } from './defragment-plan.ts';

export type Move = {
  readonly server: string;
  readonly from: string;
  readonly to: string;
  readonly ramMb: number;
};

export type Arrivals = {
  /** The number of servers that end up on a hypervisor that still needs a reboot. */
  readonly movingAgain: number;
};

export function listMoves({ servers }: FleetFile, { waves }: DefragmentPlan): Move[] {
  const sizes = new Map(servers.map(({ id, ramMb }) => [id, ramMb]));
  return waves.flat().map(({ server, from, to }) => ({ server, from, to, ramMb: sizes.get(server)! }));
}

/** `moves` are in their order. `pending` names the hypervisors that still need a reboot. */
export function describeArrivals(moves: readonly Move[], pending: readonly string[] = []): Arrivals {
  const targets = [...new Map(moves.map(({ server, to }) => [server, to])).values()];
  return { movingAgain: targets.filter((to) => pending.includes(to)).length };
}
