/**
 * When a hypervisor may go down after its wait, if its job has no window. An owner may agree at any hour, so the reboot
 * keeps to the times at which the site has scheduled such work.
 */

import { rootJobOf } from '../../../../common/run-names.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Clients, JobSchedule } from '../../../../core/context.ts';
import { CAMPAIGN_JOB, REBOOT_JOB } from '../../names/jobs.ts';
import { firstStartFrom } from '../../options/timetable.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';

type Site = Pick<Clients, 'scheduleOf'>;
type Wait = Pick<WaitingHypervisor, 'run' | 'rebootedBy'>;

/** For so long after a scheduled time, a reboot may still begin. */
export const TURN_MS = HOUR_MS;

/** The first scheduled time from `from` on. Undefined if a window decides instead, or nothing is scheduled. */
export function nextScheduledTurn(site: Site, { run, rebootedBy }: Wait, from: EpochMs): EpochMs | undefined {
  const job = { campaign: CAMPAIGN_JOB, 'new run': REBOOT_JOB, 'same run': rootJobOf(run) }[rebootedBy];
  const own: JobSchedule | undefined = site.scheduleOf?.(job);
  if (own?.window !== undefined) return undefined;
  // Hardly any site schedules the reboot of one hypervisor, so that keeps to the times of the campaigns.
  const schedule = job === REBOOT_JOB && own?.cron === undefined ? site.scheduleOf?.(CAMPAIGN_JOB) : own;
  return schedule?.cron === undefined ? undefined : firstStartFrom(schedule, from);
}

export function isBetweenTurns(site: Site, wait: Wait, now: EpochMs): boolean {
  return (nextScheduledTurn(site, wait, now - TURN_MS) ?? now) > now;
}

/** Whether the daemon must start no run now. A scheduled campaign needs no help, because it takes every ready hypervisor. */
export function isLeftToSchedule(site: Site, wait: Wait, now: EpochMs): boolean {
  return wait.rebootedBy === 'campaign'
    ? nextScheduledTurn(site, wait, now) !== undefined
    : isBetweenTurns(site, wait, now);
}
