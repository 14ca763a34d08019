/** Tells owners the outcome of the work on one hypervisor, once their restarted servers have had time to boot. */

import type { Context } from '../../../../core/context.ts';
import type { WatchSettings } from '../../harm/lost-servers/judge-servers.ts';
import { awaitSigns } from '../../harm/signs/steps/check-signs.ts';
import { listShutdowns } from '../../notices/outcomes/shutdowns.ts';
import { findOutcomes } from '../../notices/outcomes/steps/find-outcomes.ts';
import { sendOwnerNews } from '../../notices/outcomes/steps/send-outcomes.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';

/** A campaign tells each owner about its whole night, so its runs write only about servers that stay down. */
export function sendOutcomesOn(
  ctx: Context<OwnerSettings & WatchSettings>,
  hypervisor: string,
): Promise<void> {
  return sendOwnerNews(ctx, `tell owners the outcome on ${hypervisor}`, async (scope) => {
    const { kind, by: parentRun = '' } = ctx.trigger;
    const isInRunningCampaign = kind === 'run' && !(await scope.hasEnded(parentRun));
    if (!isInRunningCampaign)
      await awaitSigns(ctx, scope, ctx.options, [...listShutdowns(scope.journal()).keys()]);
    const news = await findOutcomes(ctx, scope, { hypervisor });
    if (!isInRunningCampaign) return news;
    // News that follows no notice would not be found again by the campaign.
    return news.filter(
      ({ entry, follows }) =>
        entry.kind === 'still-down' || entry.kind === 'left-down' || follows === undefined,
    );
  });
}
