/** Finds the moves that put members of a soft anti-affinity group together without need. It uses nothing of the planner. */
import { isDeepStrictEqual } from 'node:util';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { chooseHost, sizesOf } from '../../../src/simulation/cloud/scheduler.ts';
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import type { Cost } from './costs-count.ts';

/**
 * For a move that has just ended. The pair is needless if Nova would accept the server on a host without a member that
 * has the physical memory for it, and the CPU and the aggregates of the source or of the target.
 */
export function findNeedlessPair(world: World, move: LoggedEvent & { what: 'moved' }): Cost | undefined {
  const server = world.server(move.server);
  const group = world.findGroup(server?.group);
  if (server === undefined || group?.policy !== 'soft-anti-affinity') return undefined;
  const others = world.membersOf(group.id).filter(({ id }) => id !== server.id);
  const hasMember = ({ host }: SimulatedHypervisor): boolean => others.some((other) => other.host === host);
  const [from, to] = [world.named(move.from), world.named(move.to)];
  if (!hasMember(to)) return undefined;

  const sortOf = ({ host, cpuInfo }: SimulatedHypervisor) => [
    cpuInfo?.model,
    world.state.aggregates.filter(({ hosts }) => hosts.includes(host)).map(({ name }) => name),
  ];
  const { ramMb } = sizesOf(world.flavorOf(server));
  const better = Object.values(world.state.hypervisors).find(
    (one) =>
      one !== from &&
      !hasMember(one) &&
      [from, to].some((like) => isDeepStrictEqual(sortOf(one), sortOf(like))) &&
      world.used(one.host).ramMb + ramMb <= one.stock.ramMb - one.stock.reservedRamMb &&
      chooseHost(world, server, { wanted: one.host }) !== undefined,
  );
  const cause = `${server.name} joined a member of ${group.name} on ${to.name}`;
  return better && { at: move.at, cause: `${cause}, although ${better.name} had room` };
}
