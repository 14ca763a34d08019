/** Finds what owners have yet to hear about the work on their servers, from Nova's present state. For use inside a step. */

import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import { isDisowned } from '../../../../openstack/owners/replies.ts';
import { readReplies } from '../../../../openstack/owners/steps/read-replies.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { needsShutdown } from '../../../state/owner-requests.ts';
import { restartTermsOf } from '../../../state/restart-time.ts';
import { readConfiguredSite } from '../../../state/site.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import {
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  OWNER_REFUSALS,
  type OwnerNews,
  type ServerNotice,
} from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { SERVER_MOVES, type ServerMove } from '../../../tables/servers.ts';
import { LOST_SERVERS, type LostServer } from '../../../tables/watched-servers.ts';
import { isOurHarm } from '../../harm/blame-losses.ts';
import { unexpiredRefusal } from '../../owner-notices.ts';
import type { RestartNight } from '../../restart-nights.ts';
import { mayRestartNow, restartStatus } from '../../restart-notices.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { readRestartFacts } from '../../steps/read-restarts.ts';
import {
  type AnnouncedWork,
  endOfInterruption,
  isInDeliveredRevision,
  isRebootedSince,
  judgeLateNotice,
  judgeUnusedNotice,
  lastInterruption,
} from '../judge-outcome.ts';
import { judgeServer, listShutdowns, type Shutdown } from '../shutdowns.ts';
import { type EntryToMail, listServer } from './write-to-owners.ts';

type Ctx = Context<unknown>;

export interface Occasion {
  /** The run has finished its work on this hypervisor. Others are left to their own runs, except for ended waits of the same owners. */
  readonly hypervisor?: string;
  /** That hypervisor has turned out to need no reboot. */
  readonly isUnneeded?: boolean;
  /** A campaign has finished its night. */
  readonly campaign?: {
    readonly hypervisors: readonly string[];
    readonly nights: readonly RestartNight[];
    readonly noticeHours: number;
  };
}

/** What is stored about one server. */
interface ServerRecords {
  readonly id: string;
  readonly notice?: ServerNotice;
  readonly work: AnnouncedWork;
  /** The latest outcome and harm that its owner was told of. */
  readonly lastMailed?: OwnerNews;
  readonly harm?: OwnerNews;
  readonly move?: ServerMove;
  /** By this run. A request that has failed is in no table, but may have worked. */
  readonly shutdown?: Shutdown;
}

/** A server that another run has stopped this long ago is reported as down, even if that run is still working. */
const LONGEST_REBOOT_MS = 3 * HOUR_MS;

export async function findOutcomes(
  ctx: Ctx,
  scope: StepScope,
  occasion: Occasion = {},
): Promise<EntryToMail[]> {
  const open = await readOpenRecords(ctx, scope, occasion);
  const servers = await readServers(
    ctx,
    open.map(({ id }) => id),
    occasion,
  );
  const news: EntryToMail[] = [];
  for (const records of open) {
    const server = servers.get(records.id);
    if (server === undefined) continue;
    const outcome = isInterrupted(records)
      ? await judgeInterruption(ctx, scope, records, server)
      : await judgeOpenNotice(ctx, scope, { records, server, occasion });
    if (outcome === undefined || wasAlreadyMailed(outcome, records)) continue;
    const recipient = await findRecipient(ctx, scope, { records, server, outcome });
    news.push({
      entry: { ...outcome, server: listServer(server) },
      work: records.work,
      follows: records.notice,
      ...recipient,
    });
  }
  return [...news, ...(await findEndedShutdowns(ctx, scope)), ...(await findHarm(ctx, scope))];
}

/** The owners of servers that were lost through Nightshift's work. */
export async function findHarm(ctx: Ctx, scope: StepScope): Promise<EntryToMail[]> {
  const unmailed: { loss: LostServer; server: Server }[] = [];
  for (const loss of (await scope.table(LOST_SERVERS).all()).values()) {
    const lastMailed = await scope.table(OWNER_NEWS).get(newsKey('harm', loss.id));
    const isNew = isOurHarm(loss) && (lastMailed?.at ?? 0) < loss.noticedAt;
    const server = isNew ? await ctx.cloud.server(loss.id) : undefined;
    if (server !== undefined) unmailed.push({ loss, server });
  }
  const owners = await responsibleOwners(
    ctx,
    scope,
    unmailed.map(({ server }) => server),
  );
  return unmailed.map(({ loss: { noticedAt, hypervisor }, server }) => ({
    entry: { kind: 'harmed', server: listServer(server), noticedAt },
    owner: owners[server.id],
    work: { kind: 'reboot', hypervisor },
  }));
}

/** An owner who has shut a server down on request hears when she can start it again. */
async function findEndedShutdowns({ cloud }: Ctx, { table }: StepScope): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const [key, { entry, email, at, hypervisor, isUnsent }] of await table(OWNER_NEWS).all()) {
    if (entry.kind !== 'request' || !isRebootedSince({ reboot: await table(REBOOTS).get(hypervisor) }, at))
      continue;
    table(OWNER_NEWS).delete(key);
    if (email === null || isUnsent || !needsShutdown(entry.cause)) continue;
    if ((await cloud.server(entry.server.id))?.status !== 'SHUTOFF') continue;
    const owner = { email, by: 'user' } as const;
    news.push({
      entry: { kind: 'called-off', server: entry.server, isOff: true },
      owner,
      work: { kind: 'reboot', hypervisor },
    });
  }
  return news;
}

/** The servers with a notice that has not ended, or with an interruption whose end their owners have not heard. */
async function readOpenRecords(
  { runId }: Ctx,
  scope: StepScope,
  occasion: Occasion,
): Promise<ServerRecords[]> {
  const notices = await scope.table(OWNER_NOTICES).all();
  const news = await scope.table(OWNER_NEWS).all();
  const shutdowns =
    occasion.hypervisor === undefined ? new Map<string, Shutdown>() : listShutdowns(scope.journal());
  const ownersAskedByRun = new Set(
    [...notices.values()].flatMap(({ run, email }) => (run === runId ? [email] : [])),
  );
  const stillDown = [...news.values()].flatMap(({ entry }) =>
    entry.kind === 'still-down' ? [entry.server.id] : [],
  );
  const run = { runId, hypervisor: occasion.hypervisor, now: scope.now().getTime(), ownersAskedByRun };

  const readRecords = async (id: string): Promise<ServerRecords> => {
    const stored = notices.get(id);
    const notice = stored !== undefined && deservesOutcome(stored, run) ? stored : undefined;
    const lastMailed = news.get(newsKey('outcome', id));
    const work = notice?.work ?? {
      kind: notice?.run === runId ? 'wait' : 'reboot',
      hypervisor: occasion.hypervisor ?? lastMailed?.hypervisor ?? '',
    };
    const move = lastInterruption(await scope.table(SERVER_MOVES).get(id));
    return {
      id,
      notice,
      work,
      lastMailed,
      harm: news.get(newsKey('harm', id)),
      move,
      shutdown: shutdowns.get(id),
    };
  };

  const ids = [...new Set([...notices.keys(), ...shutdowns.keys(), ...stillDown])].toSorted();
  return (await Promise.all(ids.map(readRecords))).filter(
    (records) => concernsRun(records, run) && (isInterrupted(records) || isNoticeOpen(records)),
  );
}

/** The run that is about to write to owners. */
interface ReportingRun extends Pick<Occasion, 'hypervisor'> {
  readonly runId: string;
  readonly now: EpochMs;
  readonly ownersAskedByRun: ReadonlySet<string | null>;
}

/** A notice without an entry may have been left behind long ago, so it counts only while it is in use. */
function deservesOutcome(
  { entry, run, restart }: ServerNotice,
  { runId, hypervisor, now }: ReportingRun,
): boolean {
  const isOwnNotice = hypervisor !== undefined && run === runId;
  const isRecentRestart = restart !== undefined && restart.until > now - DAY_MS;
  return entry !== undefined || isOwnNotice || isRecentRestart;
}

/** The run of one hypervisor reports on its own servers, and on other waits for the owners whom it has asked. */
function concernsRun(
  { work, notice, shutdown }: ServerRecords,
  { hypervisor, ownersAskedByRun }: ReportingRun,
): boolean {
  if (hypervisor === undefined || hypervisor === work.hypervisor || shutdown !== undefined) return true;
  return work.kind === 'wait' && ownersAskedByRun.has(notice?.email ?? '');
}

/** Whether the server was taken down, and its owner has not heard the end of that. */
function isInterrupted({ notice, lastMailed, harm, move, shutdown }: ServerRecords): boolean {
  if (lastMailed?.entry.kind === 'still-down') return true;
  const isAfterNotice = move !== undefined && notice !== undefined && move.endedAt > notice.at;
  const downSince = shutdown?.at ?? (isAfterNotice ? move.startedAt : undefined);
  if (downSince === undefined) return false;
  const isEnd = lastMailed?.entry.kind === 'running-again' || lastMailed?.entry.kind === 'left-down';
  const hasHeardOfEnd = isEnd && lastMailed.at >= downSince;
  const hasHeardOfHarm = harm !== undefined && harm.at >= downSince;
  return !hasHeardOfEnd && !hasHeardOfHarm;
}

function isNoticeOpen({ notice, lastMailed, move }: ServerRecords): boolean {
  if (notice === undefined || notice.email === null || (move?.endedAt ?? 0) > notice.at) return false;
  return lastMailed?.noticeAt !== notice.at || lastMailed.entry.kind === 'delayed';
}

/** One run asks about its few servers, and a campaign only about what has changed in the cloud. */
async function readServers(
  { cloud }: Ctx,
  ids: readonly string[],
  { hypervisor }: Occasion,
): Promise<Map<string, Server>> {
  if (ids.length === 0) return new Map();
  const servers =
    hypervisor === undefined
      ? (await cloud.trackedFleet()).servers
      : await Promise.all(ids.map((id) => cloud.server(id)));
  return new Map(
    servers.flatMap((server) => (server && !server.status.endsWith('DELETED') ? [[server.id, server]] : [])),
  );
}

async function judgeInterruption(
  ctx: Ctx,
  scope: StepScope,
  records: ServerRecords,
  { status }: Server,
): Promise<OutcomeEntry | undefined> {
  const { id, notice, shutdown } = records;
  const downtime = findDowntime(records);
  if (await isLeftToOtherRun(ctx, scope, records, downtime)) return undefined;
  if (await isLostSince(scope, id, downtime.since)) return undefined;

  const [lastAction] = status === 'ACTIVE' ? [] : await ctx.cloud.actions(id);
  const fate = judgeServer(
    { status, isLastActionOurs: lastAction?.ours ?? true },
    shutdown ?? { at: downtime.since, isConfirmed: true },
  );
  const downFrom = downtime.since;
  if (fate === 'still-down' || fate === 'left-down') return { kind: fate, downFrom };
  // A site without a notice period announces nothing, so its owners hear only of failures and of their end.
  const expectsNews = notice !== undefined || downtime.wasReportedDown;
  if (fate !== 'restarted' || !expectsNews) return undefined;
  return {
    kind: 'running-again',
    downFrom,
    downUntil: downtime.move && endOfInterruption(downtime.move),
  };
}

interface ServerDowntime {
  readonly since: EpochMs;
  /** Its owner has read that the server is still down. */
  readonly wasReportedDown: boolean;
  /** Absent if the request to shut it down has failed. */
  readonly move?: ServerMove;
}

function findDowntime({ lastMailed, move, shutdown }: ServerRecords): ServerDowntime {
  const reportedSince = lastMailed?.entry.kind === 'still-down' ? lastMailed.entry.downFrom : undefined;
  const since = reportedSince ?? shutdown?.at ?? move!.startedAt;
  return {
    since,
    wasReportedDown: reportedSince !== undefined,
    move: move !== undefined && move.endedAt >= since ? move : undefined,
  };
}

/** Whether the run that took the server down is still working, and may be expected to start it again. */
async function isLeftToOtherRun(
  { runId }: Ctx,
  { now, hasEnded }: StepScope,
  { work }: ServerRecords,
  { since, move }: ServerDowntime,
): Promise<boolean> {
  // Servers are meant to stay down until a maintenance ends.
  const isExpectedDown = work.kind === 'maintenance' || now().getTime() - since < LONGEST_REBOOT_MS;
  return move !== undefined && move.run !== runId && isExpectedDown && !(await hasEnded(move.run));
}

/** Nova may show a lost server as running. Its owner hears of the loss instead. */
async function isLostSince({ table }: StepScope, id: string, since: EpochMs): Promise<boolean> {
  const loss = await table(LOST_SERVERS).get(id);
  return loss !== undefined && isOurHarm(loss) && loss.noticedAt >= since;
}

async function judgeOpenNotice(
  ctx: Ctx,
  scope: StepScope,
  {
    records,
    server,
    occasion,
  }: { readonly records: ServerRecords; readonly server: Server; readonly occasion: Occasion },
): Promise<OutcomeEntry | undefined> {
  const { table } = scope;
  const [notice, work, now] = [records.notice!, records.work, scope.now().getTime()];
  const { hypervisor } = work;
  const facts = {
    reboot: await table(REBOOTS).get(hypervisor),
    seen: await table(LAST_SEEN).get(hypervisor),
    claim: currentClaim(Object.fromEntries(await table(CLAIMS).all()), hypervisor, now),
    isRunOver: notice.run === ctx.runId || (work.kind === 'wait' && (await scope.hasEnded(notice.run))),
    isUnneeded:
      (occasion.isUnneeded && occasion.hypervisor === hypervisor) || server.hypervisor !== hypervisor,
  };
  const kind = judgeUnusedNotice(notice, work, facts, now);
  if (kind !== undefined) return { kind, isOff: server.status === 'SHUTOFF' || undefined };

  const correction = await findCorrection(ctx, scope, records);
  if (correction !== undefined) return correction;
  const { campaign } = occasion;
  return campaign?.hypervisors.includes(hypervisor)
    ? judgeMissedRestart(ctx, scope, { notice, server, campaign })
    : undefined;
}

/** A notice that has arrived late is corrected once. */
async function findCorrection(
  ctx: Ctx,
  scope: StepScope,
  { notice, lastMailed }: ServerRecords,
): Promise<OutcomeEntry | undefined> {
  if (notice?.restart === undefined || lastMailed?.noticeAt === notice.at) return undefined;
  const terms = restartTermsOf(readConfiguredSite(ctx), scope.now().getTime());
  return judgeLateNotice(await trackNotice(scope, notice), terms, await readReplies(scope));
}

/** Returns the new date of a restart that was announced for a night which the campaign has finished without it. */
async function judgeMissedRestart(
  ctx: Ctx,
  scope: StepScope,
  {
    notice,
    server,
    campaign,
  }: {
    readonly notice: ServerNotice;
    readonly server: Server;
    readonly campaign: NonNullable<Occasion['campaign']>;
  },
): Promise<OutcomeEntry | undefined> {
  const { restart, entry } = notice;
  const now = scope.now().getTime();
  const wasCertain = entry?.kind === 'restart' && entry.cause !== 'spare' && server.status !== 'SHUTOFF';
  if (restart === undefined || !wasCertain) return undefined;
  if (notice.run === ctx.runId || restart.from > now) return undefined;
  // The owner may have chosen a later night herself.
  const known = (await readRestartFacts(ctx, scope, [server])).get(server.id)!;
  if (!mayRestartNow(restartStatus(known, campaign.noticeHours, now), now)) return undefined;
  const next = campaign.nights.find(({ start }) => start > now && start < restart.until);
  return next === undefined
    ? { kind: 'postponed' }
    : { kind: 'delayed', from: next.start, until: restart.until };
}

function wasAlreadyMailed(outcome: OutcomeEntry, { lastMailed, notice }: ServerRecords): boolean {
  if (outcome.kind === 'still-down') return lastMailed?.entry.kind === 'still-down';
  if (
    outcome.kind !== 'delayed' ||
    lastMailed?.entry.kind !== 'delayed' ||
    lastMailed.noticeAt !== notice?.at
  )
    return false;
  return outcome.from - lastMailed.entry.from < DAY_MS / 2;
}

/** The outcome goes to whoever has read the notice. An interruption is also reported if nobody has. */
async function findRecipient(
  ctx: Ctx,
  scope: StepScope,
  {
    records,
    server,
    outcome,
  }: { readonly records: ServerRecords; readonly server: Server; readonly outcome: OutcomeEntry },
): Promise<{ owner: Owner | undefined; isUnsent?: boolean }> {
  const { id, notice } = records;
  const reader = notice?.email ? { email: notice.email, by: notice.by ?? 'user' } : undefined;
  const tracked = notice && (await trackNotice(scope, notice));
  const isDelivered = tracked !== undefined && tracked.delivery.kind !== 'undelivered';
  const isReader = reader !== undefined && isDelivered && !isDisowned((await readReplies(scope))(id, reader));
  if ('downFrom' in outcome)
    return { owner: isReader ? reader : (await responsibleOwners(ctx, scope, [server]))[id] };
  // An owner who has refused expects nothing to happen.
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const hasRefused =
    server.status !== 'SHUTOFF' && unexpiredRefusal(refusals, id, scope.now().getTime()) !== undefined;
  return { owner: reader, isUnsent: !isReader || hasRefused || isInDeliveredRevision(outcome, tracked) };
}
