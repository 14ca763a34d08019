/** What arming means for the daemon's own work. Stored work decides what it watches, and arming what it may change. */
import type { Config } from '../../../core/config/read-config.ts';
import { listEntitlingJobs } from '../../openstack/fleet/may-drain.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';

/** Whether the daemon may disable a hypervisor or write to owners because of what this run has done. */
export function mayFollowUp({ dryRun, jobs }: Pick<Config, 'dryRun' | 'jobs'>, run: string): boolean {
  return !dryRun && listEntitlingJobs(run).some((job) => jobs[job]?.armed);
}

/** Other sites do not rely on Nightshift to check their machines by itself. */
export function isCampaignScheduled({ dryRun, jobs }: Pick<Config, 'dryRun' | 'jobs'>): boolean {
  const { armed = false, schedule } = jobs[CAMPAIGN_JOB] ?? {};
  return !dryRun && armed && schedule !== undefined;
}
