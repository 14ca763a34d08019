/** Finds what owners have yet to hear about the work on their servers, from Nova's present state. For use inside a step. */

import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import { toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import { isDisowned } from '../../../../openstack/owners/replies.ts';
import { readReplies } from '../../../../openstack/owners/steps/read-replies.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { needsShutdown } from '../../../state/owner-requests.ts';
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
import { isHostFailure } from '../../harm/judge-servers.ts';
import { unexpiredRefusal } from '../../owner-notices.ts';
import type { RestartNight } from '../../restart-nights.ts';
import { mayRestartNow, restartStatus } from '../../restart-notices.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { readRestartFacts } from '../../steps/read-restarts.ts';
import {
  type AnnouncedWork,
  isRebootedSince,
  judgeUnusedNotice,
  lastInterruption,
  workOf,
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
interface Records {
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
      : await judgeNotice(ctx, scope, { records, server, occasion });
    if (outcome === undefined || isKnown(outcome, records)) continue;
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
    const isNew = isOurHarm(loss) && (lastMailed?.at ?? '') < toIso(loss.noticedAt);
    const server = isNew ? await ctx.cloud.server(loss.id) : undefined;
    if (server !== undefined) unmailed.push({ loss, server });
  }
  const owners = await responsibleOwners(
    ctx,
    scope,
    unmailed.map(({ server }) => server),
  );
  return unmailed.map(({ loss: { noticedAt, hypervisor }, server }) => ({
    entry: { kind: 'harmed', server: listServer(server), noticedAt: toIso(noticedAt) },
    owner: owners[server.id],
    work: { kind: 'reboot', hypervisor },
  }));
}

/** Other losses may be the owner's own doing, such as `poweroff` in the guest. */
export function isOurHarm(loss: LostServer): boolean {
  return loss.isBlamed || isHostFailure(loss);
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
async function readOpenRecords({ runId }: Ctx, scope: StepScope, occasion: Occasion): Promise<Records[]> {
  const notices = await scope.table(OWNER_NOTICES).all();
  const news = await scope.table(OWNER_NEWS).all();
  const shutdowns =
    occasion.hypervisor === undefined ? new Map<string, Shutdown>() : listShutdowns(scope.journal());
  const readers = new Set([...notices.values()].flatMap(({ run, email }) => (run === runId ? [email] : [])));
  const stillDown = [...news.values()].flatMap(({ entry }) =>
    entry.kind === 'still-down' ? [entry.server.id] : [],
  );
  const all = [...new Set([...notices.keys(), ...shutdowns.keys(), ...stillDown])]
    .toSorted()
    .map(async (id): Promise<Records[]> => {
      const [stored, lastMailed, shutdown] = [
        notices.get(id),
        news.get(newsKey('outcome', id)),
        shutdowns.get(id),
      ];
      const move = lastInterruption(await scope.table(SERVER_MOVES).get(id));
      // Earlier releases left their notices behind without an outcome, so only those that are still in use count.
      const isInUse =
        (occasion.hypervisor !== undefined && stored?.run === runId) ||
        Date.parse(stored?.restart?.until ?? '') > scope.now().getTime() - DAY_MS;
      const notice = stored?.entry !== undefined || isInUse ? stored : undefined;
      const ownWork = {
        kind: notice?.run === runId ? 'wait' : 'reboot',
        hypervisor: occasion.hypervisor ?? lastMailed?.hypervisor ?? '',
      } as const;
      const work = (notice && workOf(notice)) ?? ownWork;
      const records = {
        id,
        notice,
        work,
        lastMailed,
        harm: news.get(newsKey('harm', id)),
        move,
        shutdown,
      };
      const isElsewhere =
        occasion.hypervisor !== undefined &&
        occasion.hypervisor !== work.hypervisor &&
        shutdown === undefined &&
        !(work.kind === 'wait' && readers.has(notice?.email ?? ''));
      return !isElsewhere && (isInterrupted(records) || isNoticeOpen(records)) ? [records] : [];
    });
  return (await Promise.all(all)).flat();
}

/** Whether the server was taken down, and its owner has not heard the end of that. */
function isInterrupted({ notice, lastMailed, harm, move, shutdown }: Records): boolean {
  if (lastMailed?.entry.kind === 'still-down') return true;
  const isAfterNotice = move !== undefined && notice !== undefined && move.endedAt > notice.at;
  const at = shutdown?.at ?? (isAfterNotice ? move.startedAt : undefined);
  if (at === undefined) return false;
  const isEnd = lastMailed?.entry.kind === 'running-again' || lastMailed?.entry.kind === 'left-down';
  return !(isEnd && lastMailed.at >= at) && (harm?.at ?? '') < at;
}

function isNoticeOpen({ notice, lastMailed, move }: Records): boolean {
  if (notice === undefined || notice.email === null || (move?.endedAt ?? '') > notice.at) return false;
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
  { cloud, runId }: Ctx,
  { table, now, hasEnded }: StepScope,
  { id, notice, work, lastMailed, move, shutdown }: Records,
  { status }: Server,
): Promise<OutcomeEntry | undefined> {
  const mailedDownFrom = lastMailed?.entry.kind === 'still-down' ? lastMailed.entry.downFrom : undefined;
  const downFrom = mailedDownFrom ?? shutdown?.at ?? move!.startedAt;
  const thisMove = move !== undefined && move.endedAt >= downFrom ? move : undefined;
  // Servers are meant to stay down until a maintenance ends.
  const isExpected =
    work.kind === 'maintenance' || now().getTime() - Date.parse(downFrom) < LONGEST_REBOOT_MS;
  if (thisMove && thisMove.run !== runId && isExpected && !(await hasEnded(thisMove.run))) return undefined;
  // Nova may show a lost server as running.
  const loss = await table(LOST_SERVERS).get(id);
  if (loss !== undefined && isOurHarm(loss) && loss.noticedAt >= Date.parse(downFrom)) return undefined;

  const [lastAction] = status === 'ACTIVE' ? [] : await cloud.actions(id);
  const fate = judgeServer(
    { status, isLastActionOurs: lastAction?.ours ?? true },
    shutdown ?? { at: downFrom, isConfirmed: true },
  );
  if (fate === 'still-down' || fate === 'left-down') return { kind: fate, downFrom };
  // A site without a notice period announces nothing, so its owners hear only of failures and of their end.
  if (fate !== 'restarted' || (notice === undefined && mailedDownFrom === undefined)) return undefined;
  return {
    kind: 'running-again',
    downFrom,
    downUntil: thisMove?.how === 'cold' ? thisMove.endedAt : thisMove?.runningAt,
  };
}

async function judgeNotice(
  ctx: Ctx,
  scope: StepScope,
  {
    records,
    server,
    occasion,
  }: { readonly records: Records; readonly server: Server; readonly occasion: Occasion },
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

  const { campaign } = occasion;
  const { restart, entry } = notice;
  const wasCertain = entry?.kind === 'restart' && entry.cause !== 'spare' && server.status !== 'SHUTOFF';
  if (restart === undefined || !wasCertain || !campaign?.hypervisors.includes(hypervisor)) return undefined;
  if (notice.run === ctx.runId || Date.parse(restart.from) > now) return undefined;
  // The owner may have chosen a later night herself.
  const known = (await readRestartFacts(ctx, scope, [server])).get(server.id)!;
  if (!mayRestartNow(restartStatus(known, campaign.noticeHours, now), now)) return undefined;
  const next = campaign.nights.find(({ start }) => start > now && start < Date.parse(restart.until));
  return next === undefined
    ? { kind: 'postponed' }
    : { kind: 'delayed', from: toIso(next.start), until: restart.until };
}

function isKnown(outcome: OutcomeEntry, { lastMailed, notice }: Records): boolean {
  if (outcome.kind === 'still-down') return lastMailed?.entry.kind === 'still-down';
  if (
    outcome.kind !== 'delayed' ||
    lastMailed?.entry.kind !== 'delayed' ||
    lastMailed.noticeAt !== notice?.at
  )
    return false;
  return Date.parse(outcome.from) - Date.parse(lastMailed.entry.from) < DAY_MS / 2;
}

/** The outcome goes to whoever has read the notice. An interruption is also reported if nobody has. */
async function findRecipient(
  ctx: Ctx,
  scope: StepScope,
  {
    records,
    server,
    outcome,
  }: { readonly records: Records; readonly server: Server; readonly outcome: OutcomeEntry },
): Promise<{ owner: Owner | undefined; isUnsent?: boolean }> {
  const { id, notice } = records;
  const reader = notice?.email ? { email: notice.email, by: notice.by ?? 'user' } : undefined;
  const isDelivered =
    notice !== undefined && (await trackNotice(scope, notice)).delivery.kind !== 'undelivered';
  const isReader = reader !== undefined && isDelivered && !isDisowned((await readReplies(scope))(id, reader));
  if ('downFrom' in outcome)
    return { owner: isReader ? reader : (await responsibleOwners(ctx, scope, [server]))[id] };
  // An owner who has refused expects nothing to happen.
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const hasRefused =
    server.status !== 'SHUTOFF' && unexpiredRefusal(refusals, id, scope.now().getTime()) !== undefined;
  return { owner: reader, isUnsent: !isReader || hasRefused };
}
