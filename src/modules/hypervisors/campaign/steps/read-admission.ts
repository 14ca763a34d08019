/** Reads the site's rules for admission, together with the time at which tonight's campaign was scheduled to start. */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { CampaignSite } from '../../options/campaign-options.ts';
import type { AdmissionSettings } from '../../reboot/plan/admission-rules.ts';
import { admissionOf } from '../campaign-rules.ts';

export async function readAdmission(
  ctx: Context<unknown>,
  scope: StepScope,
  site: CampaignSite,
): Promise<AdmissionSettings> {
  const admission = admissionOf(site);
  if (admission.window === undefined) return admission;
  // `startsWithin` looks ahead, so a clock that is set back by a day gives the starts of the last 24 hours.
  const dayAgo = new Date(scope.now().getTime() - DAY_MS);
  const starts = await ctx.scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(DAY_MS, { ...scope, now: () => dayAgo });
  return { ...admission, window: { ...admission.window, starts } };
}
