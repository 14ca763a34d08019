/** Gives the later plans of a night, and its review, the versions that its reboots have really brought. */
import type { StepScope } from '../../../../../core/context.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { withLearnedUpdates } from '../../../planner/rings/learned-updates.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { namesWithVerdict } from '../../campaign-progress.ts';
import type { CampaignResult } from '../../campaign-result.ts';

export async function learnFromReboots(
  { table }: StepScope,
  { plan, outcomes }: Pick<CampaignResult, 'plan' | 'outcomes'>,
  needs: RebootPlanInput['needs'],
): Promise<RebootPlanInput['needs']> {
  const records = await table(REBOOTS).all();
  const reboots = namesWithVerdict(outcomes, Verdict.rebooted).flatMap((name) => {
    const got = records.get(name);
    return got === undefined ? [] : { expected: plan.needs?.[name], got };
  });
  return withLearnedUpdates(needs, reboots);
}
