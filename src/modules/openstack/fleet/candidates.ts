/**
 * Adds what only Placement knows about room: the largest allocation that a hypervisor accepts (`max_unit`), forbidden
 * traits, and further resource classes.
 */
import type { Cloud, Fleet, RequestShape, Server } from './cloud.ts';
import { fits, freeOn } from './resources.ts';

/**
 * The fleet with `rejectedBy` on the servers that `mayMove` selects; the same object if nothing is rejected. Placement
 * is asked once for each distinct shape. For use inside a step.
 */
export async function withCandidates(
  cloud: Pick<Cloud, 'candidates'>,
  fleet: Fleet,
  mayMove: (server: Server) => boolean,
): Promise<Fleet> {
  const groups = [...Map.groupBy(fleet.servers.filter(mayMove), shapeKey).values()];
  if (groups.length === 0) return fleet;
  const answers = await cloud.candidates(groups.map(([server]) => server!));
  const rejected = new Map<Server, readonly string[]>();
  for (const [index, servers] of groups.entries()) {
    const names = notOffered(fleet, servers[0]!, answers[index]);
    if (names.length > 0) for (const server of servers) rejected.set(server, names);
  }
  if (rejected.size === 0) return fleet;
  const servers = fleet.servers.map((server) => {
    const rejectedBy = rejected.get(server);
    return rejectedBy === undefined ? server : { ...server, rejectedBy };
  });
  return { ...fleet, servers };
}

function shapeKey({ size: { vcpus, pcpus, ramMb, diskGb }, extraRequest }: RequestShape): string {
  return JSON.stringify([vcpus, pcpus, ramMb, diskGb, extraRequest]);
}

/** A hypervisor that is merely full does not count, because plans and forecasts expect it to be emptied. */
function notOffered(
  { hypervisors }: Fleet,
  { size }: RequestShape,
  candidates: readonly string[] | undefined,
): string[] {
  if (candidates === undefined) return [];
  const offered = new Set(candidates);
  return hypervisors
    .filter((one) => !offered.has(one.name) && fits(size, freeOn(one)))
    .map(({ name }) => name);
}
