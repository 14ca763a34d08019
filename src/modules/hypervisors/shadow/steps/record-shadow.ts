/** Records what an unarmed campaign would have done tonight. */

import type { Context } from '../../../../core/context.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { SHADOW, type ShadowPlan, shadowNight } from '../shadow-night.ts';

const KEPT_NIGHTS = 120;

/**
 * Only for runs started by the schedule: one that a person starts at noon with other options does not represent a
 * night. Dry runs may write this, because it changes only Nightshift's own table.
 */
export async function recordShadow(
  ctx: Context<unknown>,
  plan: ShadowPlan,
  needs: Readonly<Record<string, RebootNeed>>,
): Promise<void> {
  if (ctx.acting || ctx.trigger.kind !== 'cron') return;
  const label = 'Record the plan for the shadow report';
  await ctx.step('record the night', { effect: 'read', label }, async ({ table, now }) => {
    const nights = table(SHADOW);
    nights.set(ctx.runId, shadowNight(plan, needs, { run: ctx.runId, at: now().toISOString() }));
    // Ids of scheduled runs sort by time.
    const runs = [...(await nights.all()).keys()].toSorted();
    for (const run of runs.slice(0, -KEPT_NIGHTS)) nights.delete(run);
  });
}
