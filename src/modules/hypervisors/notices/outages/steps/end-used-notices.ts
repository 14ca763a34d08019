/** Ends the other notices of the servers that a maintenance has stopped. For use inside a step. */

import type { StepScope } from '../../../../../core/context.ts';
import { listMaintainedServers, type Maintenance } from '../../../tables/maintenances.ts';
import { newsKey, OWNER_NEWS, OWNER_NOTICES, type ServerNotice } from '../../../tables/owner-notices.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import type { EntryToMail } from '../../mails/steps/entry-to-mail.ts';
import { afterOutcome } from '../../notice-records.ts';
import { isCertainRestart } from '../../outcomes/judge-outcome.ts';
import { trackNotice } from '../../steps/read-notices.ts';

/** The stop has used them up. Returns the news for the owners who would otherwise go on expecting a restart. */
export async function endUsedNotices(scope: StepScope, row: Maintenance): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const { id, off } of listMaintainedServers(row)) {
    const notice = off?.kind === 'stopped' ? await scope.table(OWNER_NOTICES).get(id) : undefined;
    if (notice === undefined || notice.at > off!.at) continue;
    scope.table(OWNER_NOTICES).delete(id);
    news.push(...(await withdrawRestart(scope, row, id, notice)));
  }
  return news;
}

async function withdrawRestart(
  scope: StepScope,
  { run }: Maintenance,
  id: string,
  notice: ServerNotice,
): Promise<EntryToMail[]> {
  const { email, by, entry, work } = notice;
  if (email === null || entry === undefined || work === undefined || !isCertainRestart(entry)) return [];
  const restart = afterOutcome(notice, await scope.table(OWNER_NEWS).get(newsKey('outcome', id)))?.restart;
  if (restart === undefined || restart.until <= scope.now().getTime()) return [];
  const hasHappened = (await scope.table(SERVER_MOVES).get(id))?.some(
    (move) => move.run !== run && (move.how === 'stop' || move.how === 'cold') && move.endedAt > notice.at,
  );
  if (hasHappened || (await trackNotice(scope, notice)).delivery.kind === 'undelivered') return [];
  return [
    {
      entry: { kind: 'called-off', server: entry.server, announced: { from: restart.from } },
      owner: { email, by: by ?? 'user' },
      work,
      follows: notice,
    },
  ];
}
