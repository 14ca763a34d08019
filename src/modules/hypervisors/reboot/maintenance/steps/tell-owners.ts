/** Tells the owners what has changed in a maintenance since their last mail. A failure is noted, and changes no result. */

import type { StepScope } from '../../../../../core/context.ts';
import { awaitSigns } from '../../../harm/signs/steps/check-signs.ts';
import type { EntryToMail } from '../../../notices/mails/steps/entry-to-mail.ts';
import { endUsedNotices } from '../../../notices/outages/steps/end-used-notices.ts';
import { findOutageNews, lookUpReaders } from '../../../notices/outages/steps/find-outage-news.ts';
import { findHarm } from '../../../notices/outcomes/steps/find-outcomes.ts';
import { sendOwnerNews } from '../../../notices/outcomes/steps/send-outcomes.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { MAINTENANCES, withServerUpdates } from '../../../tables/maintenances.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import { hasNotBooted, isSuspect, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { writeChanges } from './stored-row.ts';

export function tellOwners(ctx: Ctx, run: string, key = 'tell the owners'): Promise<void> {
  return sendOwnerNews(ctx, key, async (scope) => {
    const stored = await scope.table(MAINTENANCES).get(run);
    if (stored === undefined) return [];
    const readers = await lookUpReaders(ctx, scope, stored);
    const row = withServerUpdates(
      stored,
      Array.from(readers, ([id, { email }]) => [id, { owner: email ?? undefined }]),
    );
    if (readers.size > 0) await writeChanges(scope, stored, row);
    const news = await findOutageNews(scope, row, readers);
    return withBootResults(ctx, scope, [...news, ...(await endUsedNotices(scope, row))]);
  });
}

/** A server is said to run again only once it has had time to boot. One that has not is reported as harmed instead. */
async function withBootResults(
  ctx: Ctx,
  scope: StepScope,
  news: readonly EntryToMail[],
): Promise<EntryToMail[]> {
  const started = news.flatMap(({ entry }) => (entry.kind === 'running-again' ? entry.server.id : []));
  if (started.length === 0) return [...news];
  const harm = await awaitSigns(ctx, scope, ctx.options, started)
    .then(() => findHarm(ctx, scope))
    .catch(() => {
      scope.signal.throwIfAborted();
      return undefined;
    });
  const judged = news.map(async (one): Promise<EntryToMail> => {
    const { entry } = one;
    if (entry.kind !== 'running-again') return one;
    const watched = await scope.table(WATCHED_SERVERS).get(entry.server.id);
    const move = (await scope.table(SERVER_MOVES).get(entry.server.id))?.at(-1);
    const hasBooted = !isSuspect(watched) && move?.hasBooted === true && move.run === ctx.runId;
    const isUnsent = one.isUnsent || (harm !== undefined && hasNotBooted(watched));
    return { ...one, entry: { ...entry, isUnconfirmed: hasBooted ? undefined : true }, isUnsent };
  });
  return [...(await Promise.all(judged)), ...(harm ?? [])];
}
