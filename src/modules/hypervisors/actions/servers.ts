/** Finds servers in the stored lists, each with its hypervisor, its moves and what is planned for it. */

import { byName } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { campaignWork, WORDS } from '../names/work.ts';
import { describeDateCondition } from '../outlook/fleet/date-condition.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import {
  SERVER_LISTS,
  SERVER_MOVES,
  type ServerMove,
  SHELVED,
  type StoredServer,
} from '../tables/servers.ts';
import { readListTime } from './list-age.ts';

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
  const servers = found.slice(0, limit).map(async ({ server, hypervisor }) => ({
    ...server,
    hypervisor,
    seenAt: await readListTime(control, hypervisor),
    moves: (await control.row(SERVER_MOVES, server.id)) ?? [],
  }));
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
