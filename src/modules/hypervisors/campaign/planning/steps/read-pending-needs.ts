/** Gives the later plans of a night what hypervisors have answered since its first plan, which a freeze can make days old. */
import type { StepScope } from '../../../../../core/context.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { readOpenNeeds } from '../../../outlook/fleet/steps/read-needs.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { type CampaignProgress, listPendingReboots } from '../../campaign-progress.ts';

/**
 * Returns why each hypervisor that is still pending needs a reboot. A newer answer counts only if it asks for one. The run
 * of a hypervisor finds out by itself that its reboot has become needless or impossible.
 */
export async function readPendingNeeds(
  ctx: CampaignContext,
  scope: StepScope,
  night: CampaignProgress,
): Promise<RebootPlanInput['needs']> {
  const pending = new Set(listPendingReboots(night));
  // Stored answers were given under the site's options.
  const stored = overridesSiteOptions(ctx, ctx.options, 'need')
    ? {}
    : await readOpenNeeds(scope, ctx.options.hosts);
  return Object.fromEntries(
    Object.entries(night.plan.needs ?? {})
      .filter(([name]) => pending.has(name))
      .map(([name, need]) => [name, stored[name]?.need === 'yes' ? stored[name] : need]),
  );
}
