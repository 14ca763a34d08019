/** Finds what owners have yet to hear about the work on their servers, from Nova's present state. For use inside a step. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import { isDisowned } from '../../../../openstack/owners/replies.ts';
import { isFormerOwner } from '../../../../openstack/owners/steps/departures.ts';
import { readReplies } from '../../../../openstack/owners/steps/read-replies.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { needsShutdown } from '../../../obstacles/servers/owner-requests.ts';
import { newsKey, OWNER_NEWS, OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { isOurHarm, LOST_SERVERS, type LostServer } from '../../../tables/watched-servers.ts';
import { type EntryToMail, listServer, toReader } from '../../mails/steps/entry-to-mail.ts';
import { unexpiredRefusal } from '../../owner-notices.ts';
import { isInDeliveredRevision } from '../../restart-dates/late-notices.ts';
import { SAME_NIGHT_MS } from '../../restart-dates/revised-dates.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { isRebootedSince } from '../judge-outcome.ts';
import { findSuspicions } from './find-suspicions.ts';
import { judgeInterruption } from './judge-interruption.ts';
import { judgeOpenNotice } from './judge-open-notice.ts';
import { isInterrupted, type Occasion, readOpenRecords, type ServerRecords } from './read-server-records.ts';

export async function findOutcomes(
  ctx: Context<unknown>,
  scope: StepScope,
  occasion: Occasion = {},
): Promise<EntryToMail[]> {
  const open = await readOpenRecords(scope, occasion);
  const servers = await readServers(
    ctx,
    open.map(({ id }) => id),
    occasion,
  );
  const notices = open.flatMap(({ notice }) => notice ?? []);
  const news: EntryToMail[] = [];
  for (const records of open) {
    const server = servers.get(records.id);
    if (server === undefined) continue;
    const outcome = isInterrupted(records)
      ? await judgeInterruption(ctx, scope, records, server)
      : await judgeOpenNotice(ctx, scope, { records, server, occasion, notices });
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

/** The owners of servers that were lost through Nightshift's work, or may have been. */
export async function findHarm(ctx: Context<unknown>, scope: StepScope): Promise<EntryToMail[]> {
  return [
    ...(await findLosses(ctx, scope)),
    ...(await findSuspicions(ctx, scope)),
    ...(await findLongSilences(ctx, scope)),
    ...(await findEndedSilences(scope)),
  ];
}

async function findLongSilences(ctx: Context<unknown>, scope: StepScope): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const [hypervisor, { silence }] of await scope.table(WATCHED_MACHINES).all()) {
    if (silence?.told !== 'owners' || silence.endedAt !== undefined) continue;
    const { guests, noticedAt } = silence;
    const servers: Server[] = [];
    for (const { id } of guests) {
      const lastMailed = await scope.table(OWNER_NEWS).get(newsKey('silence', id));
      const server = (lastMailed?.at ?? 0) < noticedAt ? await ctx.cloud.server(id) : undefined;
      if (server !== undefined) servers.push(server);
    }
    const owners = await responsibleOwners(ctx, scope, servers);
    for (const server of servers) {
      const entry = { kind: 'unreachable', server: listServer(server), noticedAt } as const;
      news.push({ entry, owner: owners[server.id], work: { kind: 'reboot', hypervisor } });
    }
  }
  return news;
}

/** Whoever was told of a silence hears of its end. After a crash, the news of the loss takes its place. */
async function findEndedSilences({ table }: StepScope): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const [key, { entry, email, isContact, hypervisor }] of await table(OWNER_NEWS).all()) {
    if (entry.kind !== 'unreachable') continue;
    const silence = (await table(WATCHED_MACHINES).get(hypervisor))?.silence;
    if (silence === undefined || silence.hasCrashed) table(OWNER_NEWS).delete(key);
    else if (silence.endedAt !== undefined) {
      const owner = email === null ? undefined : toReader(email, isContact);
      const { wasRebooted } = silence;
      news.push({
        entry: { ...entry, kind: 'reachable', wasRebooted },
        owner,
        work: { kind: 'reboot', hypervisor },
      });
    }
  }
  return news;
}

async function findLosses(ctx: Context<unknown>, scope: StepScope): Promise<EntryToMail[]> {
  const unmailed: { loss: LostServer; server: Server }[] = [];
  for (const loss of (await scope.table(LOST_SERVERS).all()).values()) {
    const lastMailed = await scope.table(OWNER_NEWS).get(newsKey('harm', loss.id));
    const isKnownToRecur =
      loss.isRecurring && lastMailed?.entry.kind === 'harmed' && lastMailed.entry.isRecurring;
    const quietUntil = (lastMailed?.at ?? 0) + (isKnownToRecur ? DAY_MS : 0);
    const isNew = isOurHarm(loss) && quietUntil < loss.noticedAt;
    const server = isNew ? await ctx.cloud.server(loss.id) : undefined;
    // A server that has kept running, and is no longer in ERROR, leaves nothing to tell.
    const isOver = loss.stillRuns && server?.status !== 'ERROR';
    if (server !== undefined && !isOver) unmailed.push({ loss, server });
  }
  const owners = await responsibleOwners(
    ctx,
    scope,
    unmailed.map(({ server }) => server),
  );
  return unmailed.map(({ loss: { noticedAt, hypervisor, isRecurring, stillRuns, isUntouched }, server }) => ({
    entry: {
      kind: 'harmed',
      server: listServer(server),
      noticedAt,
      isRecurring,
      stillRuns: stillRuns && true,
      isUntouched,
    },
    owner: owners[server.id],
    work: { kind: 'reboot', hypervisor },
  }));
}

/** An owner who has shut a server down on request hears when she can start it again. */
async function findEndedShutdowns({ cloud }: Context<unknown>, { table }: StepScope): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const [key, { entry, email, isContact, at, hypervisor, isUnsent }] of await table(OWNER_NEWS).all()) {
    if (entry.kind !== 'request' || !isRebootedSince({ reboot: await table(REBOOTS).get(hypervisor) }, at))
      continue;
    table(OWNER_NEWS).delete(key);
    if (email === null || isUnsent || !needsShutdown(entry.cause)) continue;
    if ((await cloud.server(entry.server.id))?.status !== 'SHUTOFF') continue;
    const owner = toReader(email, isContact);
    news.push({
      entry: { kind: 'called-off', server: entry.server, isOff: true },
      owner,
      work: { kind: 'reboot', hypervisor },
    });
  }
  return news;
}

/** One run asks about its few servers, and a campaign only about what has changed in the cloud. */
async function readServers(
  { cloud }: Context<unknown>,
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

function wasAlreadyMailed(outcome: OutcomeEntry, { lastMailed, notice }: ServerRecords): boolean {
  if (outcome.kind === 'still-down') return lastMailed?.entry.kind === 'still-down';
  if (outcome.kind !== 'delayed' || lastMailed?.entry.kind !== 'delayed') return false;
  return lastMailed.noticeAt === notice?.at && outcome.from - lastMailed.entry.from < SAME_NIGHT_MS;
}

/** The outcome goes to whoever has read the notice. An interruption is also reported if nobody has. */
async function findRecipient(
  ctx: Context<unknown>,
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
  const isReader =
    reader !== undefined &&
    isDelivered &&
    !isDisowned((await readReplies(scope))(id, reader)) &&
    !(await hasLeft(ctx, scope, server, reader));
  const isInterruption = 'downFrom' in outcome;
  if (isInterruption)
    return { owner: isReader ? reader : (await responsibleOwners(ctx, scope, [server]))[id] };
  // An owner who has refused expects nothing to happen.
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const hasRefused =
    server.status !== 'SHUTOFF' && unexpiredRefusal(refusals, id, scope.now().getTime()) !== undefined;
  return { owner: reader, isUnsent: !isReader || hasRefused || isInDeliveredRevision(outcome, tracked) };
}

/** If Keystone is away, its last answer stands. */
async function hasLeft(
  ctx: Context<unknown>,
  scope: StepScope,
  server: Server,
  { email, by }: Owner,
): Promise<boolean> {
  if (by === 'user') await responsibleOwners(ctx, scope, [server]).catch(() => undefined);
  return isFormerOwner(scope, server.id, email);
}
