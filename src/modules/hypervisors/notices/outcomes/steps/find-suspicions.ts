/** Finds what owners have yet to hear about the missing signs of life of their servers. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { newsKey, OWNER_NEWS, type OwnerNews } from '../../../tables/owner-notices.ts';
import type { Suspicion } from '../../../tables/signs-of-life.ts';
import { WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { type EntryToMail, listServer } from '../../mails/steps/entry-to-mail.ts';

export async function findSuspicions(ctx: Context<unknown>, scope: StepScope): Promise<EntryToMail[]> {
  const news: EntryToMail[] = [];
  for (const { id, hypervisor, suspicion } of (await scope.table(WATCHED_SERVERS).all()).values()) {
    if (suspicion === undefined) continue;
    const entry = findUnmailed(suspicion, await scope.table(OWNER_NEWS).get(newsKey('harm', id)));
    const server = entry && (await ctx.cloud.server(id));
    if (entry === undefined || server === undefined) continue;
    const owner = (await responsibleOwners(ctx, scope, [server]))[id];
    news.push({
      entry: { ...entry, server: listServer(server) },
      owner,
      work: { kind: 'reboot', hypervisor },
    });
  }
  return news;
}

function findUnmailed(
  { kind, missing, noticedAt, told, end }: Suspicion,
  lastMailed: OwnerNews | undefined,
): OutcomeEntry | undefined {
  if (end !== undefined) {
    const wasTold = lastMailed?.entry.kind === 'suspected' || lastMailed?.entry.kind === 'not-booted';
    if (!wasTold) return undefined;
    return { kind: end === 'returned' ? 'alive-again' : 'no-longer-suspected' };
  }
  if (told !== 'owners' || (lastMailed?.at ?? 0) >= noticedAt) return undefined;
  return kind === 'not-booted'
    ? { kind }
    : { kind: 'suspected', noticedAt, seemsToHang: missing.includes('heartbeat') };
}
