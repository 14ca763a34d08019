/** Tells owners that the servers which a lost or killed run had stopped are running again. */

import type { Context } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { awaitSigns } from '../../../harm/signs/steps/check-signs.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import { findOutcomes } from '../../../notices/outcomes/steps/find-outcomes.ts';
import { sendOwnerNews } from '../../../notices/outcomes/steps/send-outcomes.ts';
import type { HypervisorRules } from '../../../options/site-rules.ts';
import type { OrphanedChange } from '../../../tables/hand-back.ts';
import { newsKey, OWNER_NEWS } from '../../../tables/owner-notices.ts';
import { isSuspect, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';

/** After a restore, Redis knows nothing of these stops. Their hand-back files then say since when the servers were off. */
export async function tellOfStarts(
  ctx: Context<HypervisorRules>,
  hypervisor: string,
  orphans: readonly OrphanedChange[],
): Promise<void> {
  const stoppedAt = new Map(
    orphans.flatMap(({ hold, since }) =>
      hold.kind === 'stopped server' ? [[hold.id, Date.parse(since)] as const] : [],
    ),
  );
  if (stoppedAt.size === 0) return;
  await sendOwnerNews(ctx, `tell owners of the starts on ${hypervisor}`, async (scope) => {
    await awaitSigns(ctx, scope, ctx.options, [...stoppedAt.keys()]);
    const known = await findOutcomes(ctx, scope, { hypervisor });
    const started: Server[] = [];
    for (const [id, at] of stoppedAt) {
      const told = await scope.table(OWNER_NEWS).get(newsKey('outcome', id));
      const isTold = told?.entry.kind === 'running-again' && told.at >= at;
      const isInDoubt = isSuspect(await scope.table(WATCHED_SERVERS).get(id));
      const isCovered = known.some(({ entry }) => entry.server.id === id && 'downFrom' in entry);
      const server = isTold || isInDoubt || isCovered ? undefined : await ctx.cloud.server(id);
      if (server?.status === 'ACTIVE') started.push(server);
    }
    const owners = await responsibleOwners(ctx, scope, started);
    return [
      ...known.filter(({ entry }) => !started.some(({ id }) => id === entry.server.id)),
      ...started.map(
        (server): EntryToMail => ({
          entry: { kind: 'running-again', server: listServer(server), downFrom: stoppedAt.get(server.id)! },
          owner: owners[server.id],
          work: { kind: 'reboot', hypervisor },
          follows: known.find(({ entry }) => entry.server.id === server.id)?.follows,
        }),
      ),
    ];
  });
}
