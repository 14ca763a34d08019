/** Finds servers in the stored lists, each with its hypervisor, its moves and what is planned for it. */

import { byName } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { campaignWork, WORDS } from '../names/work.ts';
import { describeDateCondition } from '../outlook/fleet/date-condition.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import {
  HYPERVISOR_LOADS,
  type HypervisorLoad,
  locateServer,
  SERVER_LISTS,
  SERVER_MOVES,
  type ServerMove,
  type ServerPlace,
  SHELVED,
  type StoredServer,
} from '../tables/servers.ts';

export interface KnownServer extends StoredServer {
  readonly hypervisor: string;
  /** When it was last seen there, if that is known. */
  readonly seenAt: EpochMs | undefined;
  /** Oldest first. */
  readonly moves: readonly ServerMove[];
}

/** Returns `limit` of the servers that match, starting with the shortest names, and how many match in all. */
export async function findServers(
  control: RunControl,
  matches: (server: StoredServer) => boolean,
  limit: number,
): Promise<{ servers: KnownServer[]; total: number }> {
  const found = [...(await control.rows(SERVER_LISTS))]
    .filter(([hypervisor]) => hypervisor !== SHELVED)
    .flatMap(([hypervisor, list]) => list.filter(matches).map((server) => ({ server, hypervisor })))
    .toSorted(({ server: a }, { server: b }) => a.name.length - b.name.length || byName(a.name, b.name));
  const servers = found.slice(0, limit).map(async ({ server, hypervisor }) => {
    const load = await control.row(HYPERVISOR_LOADS, hypervisor);
    return withMoves(control, server, { hypervisor, at: load?.at });
  });
  return { servers: await Promise.all(servers), total: found.length };
}

/** What the next reboot of its hypervisor means for a server. Undefined if that reboot has no date. */
export function describePlanFor(
  { id, name, hypervisor, status, pinned }: KnownServer,
  view: FleetView,
): { readonly at: EpochMs; readonly text: ReportText } | undefined {
  const { hypervisors, restarts, expectedRestarts } = view;
  const { plannedFor: at, newSystem } = hypervisors.find((host) => host.name === hypervisor) ?? {};
  if (at === undefined) return undefined;
  const reboot = reportText`${hypervisor} should be ${WORDS[campaignWork(newSystem)].done} by ${{ at }}.`;
  const isAnnounced = restarts.some(({ servers }) => servers.some((server) => server.id === id));
  const plan = (effect: string) => ({
    at,
    text: joinSentences([reboot, effect, describeDateCondition(view)]),
  });
  if (isAnnounced || expectedRestarts?.[hypervisor]?.includes(name))
    return plan('A restart is planned for that.');
  if (newSystem !== undefined && status === 'SHUTOFF')
    return plan('The server will be moved before that, and stays off.');
  const mayMove = status === 'ACTIVE' && pinned === undefined;
  return plan(mayMove ? 'A live migration is planned before that.' : '');
}

/** The servers that were on a hypervisor at the time of `load`, or have been moved there. Some may have left since. */
export async function serversListedOn(
  control: RunControl,
  hypervisor: string,
  { at, moved = [] }: HypervisorLoad,
): Promise<KnownServer[]> {
  const list = (await control.row(SERVER_LISTS, hypervisor)) ?? [];
  const arrivals = moved.filter(({ kind }) => kind === 'arrived');
  const arrived = await Promise.all(
    Array.from(
      Map.groupBy(arrivals, ({ listedOn }) => listedOn),
      async ([source, changes]) =>
        ((await control.row(SERVER_LISTS, source)) ?? []).filter(({ id }) =>
          changes.some((change) => change.id === id),
        ),
    ),
  );
  return Promise.all(
    [...list, ...arrived.flat()].map((server) => withMoves(control, server, { hypervisor, at })),
  );
}

async function withMoves(
  control: RunControl,
  server: StoredServer,
  listedPlace: ServerPlace,
): Promise<KnownServer> {
  const moves = (await control.row(SERVER_MOVES, server.id)) ?? [];
  const { hypervisor, at } = locateServer(listedPlace, moves);
  return { ...server, hypervisor, seenAt: at, moves };
}
