/** Tells `check-config` why runs of patch-compliance would fail. These are warnings, because all other jobs still work. */
import { didYouMeanMessage } from '../../../common/validation-messages.ts';
import { listSchedules } from '../../../core/config/job-schedules.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { PolicySchema, whyPolicyIsRefused } from '../policy/policy.ts';
import { PatchOptions } from '../steps/patch-options.ts';

export default function checkJob(config: Config): string[] {
  return [...checkFeed(config), ...checkPolicies(config)].map(
    (reason) => `Runs of patch-compliance will fail, because ${reason}`,
  );
}

function checkFeed({ jobs, feeds }: Config): string[] {
  const feed = jobs['patch-compliance']?.options.feed;
  if (typeof feed !== 'string' || Object.hasOwn(feeds, feed)) return [];
  const hint = didYouMeanMessage('feed', feed, Object.keys(feeds));
  return [`the feed ${feed} is not configured under \`feeds\`: ${hint}`];
}

function checkPolicies({ jobs }: Config): string[] {
  const job = jobs['patch-compliance'];
  const reasons = [job, ...listSchedules(job, PatchOptions)].flatMap(
    (settings) => whyPolicyIsRefused(PolicySchema.parse(settings?.options.policy ?? {})) ?? [],
  );
  return [...new Set(reasons)];
}
