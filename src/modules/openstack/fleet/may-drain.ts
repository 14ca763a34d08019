/** Whether the configuration lets a job disable hypervisors and move servers. */
import { rootJobOf } from '../../../common/run-names.ts';
import type { Config } from '../../../core/config/read-config.ts';

export const DRAINING_JOBS = [
  'reboot-hypervisors',
  'reboot-hypervisor',
  'drain-hypervisor',
  'defragment-hypervisors',
];

export function mayDrain({ dryRun, jobs }: Pick<Config, 'dryRun' | 'jobs'>): boolean {
  return !dryRun && DRAINING_JOBS.some((job) => jobs[job]?.armed);
}

/** If one of these jobs is armed, the daemon may disable a hypervisor or write to owners because of this run's work. */
export function listEntitlingJobs(run: string): string[] {
  return [rootJobOf(run), ...DRAINING_JOBS];
}
