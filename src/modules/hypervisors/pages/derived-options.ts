/** The values that a job's form shows in place of the defaults: limits that grow with the fleet, and inherited rules. */

import type { Visit } from '../../../core/console/visit.ts';
import { CAMPAIGN_JOB, DEFRAGMENT_JOB, REBOOT_JOB } from '../names/jobs.ts';
import { inheritedRules } from '../options/inherited-rules.ts';
import { parseStopRules } from '../options/stop-rules.ts';

const INHERITING_JOBS: readonly string[] = [REBOOT_JOB, DEFRAGMENT_JOB];

export function derivedOptions({ config, overview }: Visit, job: string): Readonly<Record<string, unknown>> {
  const ofCampaign = config.jobs[CAMPAIGN_JOB]?.options ?? {};
  if (job === CAMPAIGN_JOB) {
    const { maxFailed, breaker } = parseStopRules(ofCampaign, overview.hypervisors.length);
    return { maxFailed, breaker };
  }
  return INHERITING_JOBS.includes(job)
    ? inheritedRules(ofCampaign, Object.keys(ofCampaign), config.jobs[job]?.options)
    : {};
}
