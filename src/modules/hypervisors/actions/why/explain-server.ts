/** Answers `why` for a server: where it is, what is in its way, and what Nightshift has done to it. */

import { plainName } from '../../../../common/names.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import { formatReply } from '../../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../../openstack/owners/tables.ts';
import { datedLossItem } from '../../harm/lost-servers/describe-losses.ts';
import { suspectItem } from '../../harm/signs/describe-signs.ts';
import { readLists } from '../../notices/clients/read-lists.ts';
import { describeList } from '../../notices/mails/describe-list.ts';
import { describePatchDelay } from '../../outlook/deadlines/describe-delays.ts';
import { isPending } from '../../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { readServerHistories } from '../../outlook/history/clients/read-history.ts';
import { describeServerEvent } from '../../outlook/history/describe-server-event.ts';
import { toHistory } from '../../outlook/history/event.ts';
import { describeServerInMaintenance } from '../../outlook/maintenances/describe-maintenance.ts';
import { SERVER_LISTS, SERVER_MOVES, SHELVED, type StoredServer } from '../../tables/servers.ts';
import { isSuspect, LOST_SERVERS, WATCHED_SERVERS } from '../../tables/watched-servers.ts';
import { describePlanFor, type KnownServer } from '../servers.ts';
import { findLatestReply } from './owner-answers.ts';

function sourceOfNote({
  moves,
  seenAt,
}: Pick<KnownServer, 'moves' | 'seenAt'>): Pick<SubjectNote, 'run' | 'at'> {
  return { run: moves.at(-1)?.run ?? '', at: toIso(seenAt) ?? '' };
}

export async function whyServer(
  engine: ExplainEngine,
  server: KnownServer,
  view: FleetView,
): Promise<SubjectNote> {
  const { control, runs } = engine;
  const name = plainName(server.name);
  const latestNote = await runs.why(`server ${server.name}`);
  const status = view.hypervisors.find((host) => host.name === server.hypervisor);
  const obstacles = (status?.obstacles ?? [])
    .filter((obstacle) => obstacle.server?.id === server.id)
    .map(({ code, cause, nextStep, actions }) => ({ code, text: joinSentences([cause, nextStep]), actions }));
  const isInTheWay = obstacles.length > 0;
  const why = `${name} was last seen on ${server.hypervisor}${isInTheWay ? ', where it is in the way of a reboot' : ''}.`;
  // A reply about any server of the hypervisor may change the date of all of them.
  const renewal = isInTheWay ? undefined : status?.obstacles.find(({ code }) => code === 'new-reply');
  const watched = await control.row(WATCHED_SERVERS, server.id);
  const outage = await control.row(LOST_SERVERS, server.id);
  const sections = [
    ...(isSuspect(watched) ? [{ key: 'suspected', items: [suspectItem(watched)] }] : []),
    ...(outage ? [{ key: 'lost', items: [datedLossItem(outage)] }] : []),
    { key: 'obstacles', items: obstacles },
    { key: 'reply', text: await describeLatestReply(engine, server.id, view) },
    { key: 'renewal', text: renewal ? joinSentences([renewal.cause, renewal.nextStep]) : '' },
    { key: 'delay', text: describeDelay(status, view) },
    { key: 'maintenance', text: describeServerInMaintenance(server.id, view.now, view.maintenances) },
    { key: 'planned', text: describePlanFor(server, view)?.text ?? '' },
    { key: 'place', text: joinSentences(listRemarks(server, { isInTheWay })) },
    ...(await describeWhatOwnerSees(engine, server.id, view)),
  ];
  const baseNote =
    latestNote ?? noteOf(sourceOfNote(server), { subject: `server ${name}`, verdict: 'found', why });
  return {
    ...withReport(baseNote, { headline: why, sections }, view.zone),
    history: await readHistory(engine, server, view.zone),
  };
}

/** A shelved server is on no hypervisor, so no reboot concerns it. */
export async function whyShelvedServer(
  engine: ExplainEngine,
  serverId: string,
  { zone }: FleetView,
): Promise<SubjectNote | undefined> {
  const { control, runs } = engine;
  const server = (await control.row(SERVER_LISTS, SHELVED))?.find(({ id }) => id === serverId);
  if (server === undefined) return undefined;
  const name = plainName(server.name);
  const moves = (await control.row(SERVER_MOVES, serverId)) ?? [];
  const latestNote = await runs.why(`server ${server.name}`);
  const why = `${name} was shelved when Nightshift last saw it, so it is on no hypervisor.`;
  const source = sourceOfNote({ moves, seenAt: moves.at(-1)?.endedAt });
  const baseNote = latestNote ?? noteOf(source, { subject: `server ${name}`, verdict: 'found', why });
  return {
    ...withReport(baseNote, { headline: why, sections: [] }, zone),
    history: await readHistory(engine, server, zone),
  };
}

/** The owner's notice keeps its date during a pause or a freeze, although nothing will happen then. */
function describeDelay(status: HypervisorStatus | undefined, { tonight }: FleetView): ReportText {
  if (status === undefined || !isPending(status) || tonight.kind !== 'delayed') return '';
  return joinSentences([
    `${status.name} will not be rebooted until campaigns continue.`,
    describePatchDelay(tonight.delay),
  ]);
}

async function describeLatestReply(
  { control }: ExplainEngine,
  serverId: string,
  { zone }: FleetView,
): Promise<ReportText> {
  const reply = findLatestReply([...(await control.rows(OWNER_REPLIES)).values()], serverId);
  if (reply === undefined) return '';
  const decision = reply.decision === undefined ? '' : ` An operator has ${reply.decision.verdict} that.`;
  return reportText`On ${{ at: reply.at }}, its owner answered: "${formatReply(reply, zone)}."${decision}`;
}

function listRemarks(
  { pinned: device, moves, seenAt }: KnownServer,
  { isInTheWay }: { isInTheWay: boolean },
): ReportText[] {
  return [
    device === undefined || isInTheWay ? '' : `It cannot be live-migrated (${nameDevice(device)}).`,
    moves.length === 0 ? 'Nightshift has no record of moving or stopping this server.' : '',
    seenAt === undefined ? '' : reportText`Its place was last checked on ${{ at: seenAt }}.`,
  ];
}

async function readHistory(
  engine: ExplainEngine,
  server: StoredServer,
  zone: string,
): Promise<SubjectNote['history']> {
  const [events = []] = await readServerHistories(engine, [server]);
  return toHistory(events.map(describeServerEvent), zone);
}

/** What the page behind its owner's links says about the server. */
async function describeWhatOwnerSees(
  engine: Pick<ExplainEngine, 'control' | 'runs'>,
  serverId: string,
  { now, zone, site }: FleetView,
): Promise<ReportSection[]> {
  const list = await readLists(engine, (_, id) => id === serverId, now, site);
  const items = describeList(
    list.map(({ entry }) => entry),
    zone,
  ).map(({ kind, heading, servers }) => ({
    code: kind,
    text: joinSentences([`${heading}.`, servers[0]?.text ?? '']),
  }));
  return items.length === 0 ? [] : [{ key: 'owner', title: 'What its owner sees', items }];
}
