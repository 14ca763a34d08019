/** Finds servers in the stored lists, and says where each is and what Nightshift has done to it. */

import { byName, plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport } from '../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../core/engine/runs/records.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { ReportSection } from '../../../core/reports/report.ts';
import { readColumn } from '../../../core/reports/sheet.ts';
import { joinSentences, reportText } from '../../../core/reports/text.ts';
import { describeVerdict } from '../../../core/reports/verdicts.ts';
import { nameDevice } from '../../openstack/fleet/pinned.ts';
import { datedLossItem } from '../drain/harm/describe-harm.ts';
import { readLists } from '../drain/owners/clients/read-lists.ts';
import { describeList } from '../drain/owners/describe-list.ts';
import type { FleetView } from '../state/fleet-view.ts';
import {
  describeMove,
  type HypervisorLoad,
  LOADS,
  SERVER_LISTS,
  SERVER_MOVES,
  type ServerMove,
  type StoredServer,
  whereIs,
} from '../tables/servers.ts';
import { LOST_SERVERS } from '../tables/watched-servers.ts';

export interface KnownServer extends StoredServer {
  readonly hypervisor: string;
  /** When it was last seen there. */
  readonly at: string;
  /** Oldest first. */
  readonly moves: readonly ServerMove[];
}

const MAX_NAMESAKES = 10;
/** The start of an id, as tables print it: `server b318…`. */
const SHORT_ID = /^server\s+([\w-]{4,})…?$/;

/** The first `limit` servers that match, by name, and how many match in all. */
export async function findServers(
  control: RunControl,
  matches: (server: StoredServer) => boolean,
  limit: number,
): Promise<{ servers: KnownServer[]; total: number }> {
  const found = [...(await control.rows(SERVER_LISTS))]
    .flatMap(([hypervisor, list]) => list.filter(matches).map((server) => ({ server, hypervisor })))
    .toSorted(({ server: a }, { server: b }) => a.name.length - b.name.length || byName(a.name, b.name));
  const servers = found.slice(0, limit).map(async ({ server, hypervisor }) => {
    const load = await control.row(LOADS, hypervisor);
    return withMoves(control, server, { hypervisor, at: toIso(load?.at) ?? '' });
  });
  return { servers: await Promise.all(servers), total: found.length };
}

/** The servers that were on a hypervisor at the time of `load`. Some may have been moved away since. */
export async function serversListedOn(
  control: RunControl,
  hypervisor: string,
  { at }: HypervisorLoad,
): Promise<KnownServer[]> {
  const list = (await control.row(SERVER_LISTS, hypervisor)) ?? [];
  return Promise.all(list.map((server) => withMoves(control, server, { hypervisor, at: toIso(at) })));
}

async function withMoves(
  control: RunControl,
  server: StoredServer,
  listed: Pick<KnownServer, 'hypervisor' | 'at'>,
): Promise<KnownServer> {
  const moves = (await control.row(SERVER_MOVES, server.id)) ?? [];
  return { ...server, ...whereIs(listed, moves), moves };
}

/** Answers `why` for the name, the id or the short id of a server. Several servers can have the same name. */
export async function whyServer(
  { control, runs }: ExplainEngine,
  words: string,
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const nameOrId = words.trim().replace(/^server\s+/, '');
  const isExactMatch = ({ id, name }: StoredServer): boolean => id === nameOrId || name === nameOrId;
  const exact = await findServers(control, isExactMatch, MAX_NAMESAKES);
  const idPrefix = exact.total === 0 ? SHORT_ID.exec(words.trim())?.[1] : undefined;
  const { servers, total } =
    idPrefix === undefined
      ? exact
      : await findServers(control, ({ id }) => id.startsWith(idPrefix), MAX_NAMESAKES);
  const [server] = servers;
  if (server === undefined) return undefined;
  const { hypervisor, at, pinned, moves } = server;
  const name = plainName(server.name);
  const subject = `server ${total > 1 ? (idPrefix ?? name) : name}`;
  const source = { run: moves.at(-1)?.run ?? '', at };
  if (total > 1) {
    const shared = idPrefix === undefined ? `are called ${name}` : `have an ID that starts with ${idPrefix}`;
    const why = `${total} servers ${shared}. To ask about one of them, use its ID:`;
    const locations = servers.map(
      (namesake) =>
        `${namesake.id} is in project ${plainName(namesake.project ?? namesake.projectId)}, on ${namesake.hypervisor}.`,
    );
    return { ...noteOf(source, { subject, verdict: 'ambiguous', why }), present: [why, ...locations] };
  }
  const latestNote = await runs.why(`server ${server.name}`);
  const history = [
    ...moves.map((move) => ({ at: move.endedAt, text: describeMove(move), run: move.run })),
    ...(latestNote
      ? [{ at: latestNote.at, text: describeVerdict(latestNote.note), run: latestNote.run }]
      : []),
  ];
  const status = view.hypervisors.find((host) => host.name === hypervisor);
  const obstacles = status?.obstacles.filter((obstacle) => obstacle.server?.id === server.id) ?? [];
  const obstacleItems = obstacles.map(({ code, cause, nextStep, actions }) => ({
    code,
    text: joinSentences([cause, nextStep]),
    actions,
  }));
  const isInTheWay = obstacleItems.length > 0;
  const remarks = joinSentences([
    await describeAnswer(runs, server, isInTheWay ? status?.run : undefined),
    pinned === undefined || isInTheWay ? '' : `It cannot be live-migrated (${nameDevice(pinned)}).`,
    moves.length === 0 ? 'Nightshift has no record of moving or stopping this server.' : '',
    at === '' ? '' : reportText`Its place was last checked on ${{ at }}.`,
  ]);
  const why = `${name} was last seen on ${hypervisor}${isInTheWay ? ', where it is in the way of a reboot' : ''}.`;
  const loss = await control.row(LOST_SERVERS, server.id);
  const sections = [
    ...(loss ? [{ key: 'lost', items: [datedLossItem(loss)] }] : []),
    { key: 'obstacles', items: obstacleItems },
    { key: 'place', text: remarks },
    ...(await describeOwnersList({ control, runs }, server.id, view)),
  ];
  const baseNote = latestNote ?? noteOf(source, { subject, verdict: 'found', why });
  return {
    ...withReport(baseNote, { headline: why, sections }, view.zone),
    history: history.toSorted((a, b) => compareText(b.at, a.at)),
  };
}

/** What the page behind its owner's links says about the server. */
async function describeOwnersList(
  engine: Pick<ExplainEngine, 'control' | 'runs'>,
  serverId: string,
  { now, zone }: FleetView,
): Promise<ReportSection[]> {
  const list = await readLists(engine, (_, id) => id === serverId, now);
  const items = describeList(
    list.map(({ entry }) => entry),
    zone,
  ).map(({ kind, heading, servers }) => ({
    code: kind,
    text: joinSentences([`${heading}.`, servers[0]?.text ?? '']),
  }));
  return items.length === 0 ? [] : [{ key: 'owner', title: 'What its owner sees', items }];
}

/**
 * Reads the owner's answer from the table in the note of the run that is waiting for the server. That table has only the
 * names of servers, so the result is empty if the name occurs twice.
 */
async function describeAnswer(
  runs: ExplainEngine['runs'],
  { name, hypervisor }: KnownServer,
  waitingRunId: string | undefined,
): Promise<string> {
  const run = waitingRunId === undefined ? undefined : await runs.getWithoutChildren(waitingRunId);
  const sheet = run?.notes.find(({ subject }) => subject === `hypervisor ${hypervisor}`)?.sheet;
  if (sheet === undefined) return '';
  const row = readColumn(sheet, 'server').indexOf(name);
  const isNameUnique = row === readColumn(sheet, 'server').lastIndexOf(name);
  const answer = readColumn(sheet, 'answer')[row];
  return isNameUnique && typeof answer === 'string' ? asSentence(answer) : '';
}
