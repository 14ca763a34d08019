/** Warnings about settings that are valid, but that may not do what the site expects. */
import { needsBothDays } from '../../common/time/cron.ts';
import type { Config } from './read-config.ts';

type Settings = Pick<Config, 'dryRun' | 'jobs' | 'heartbeat' | 'prometheus' | 'alertmanager'>;

export function configWarnings(config: Settings): string[] {
  return [...unmonitored(config), ...correctedSchedules(config)];
}

/** A site with Prometheus or Alertmanager is assumed to monitor the daemon with them. */
export function unmonitored({ dryRun, jobs, heartbeat, prometheus, alertmanager }: Settings): string[] {
  const isArmed = !dryRun && Object.values(jobs).some(({ armed }) => armed !== false);
  if (!isArmed || (heartbeat ?? prometheus ?? alertmanager) !== undefined) return [];
  return [
    'Jobs are armed, but neither `heartbeat` nor `prometheus` is configured, so nobody may notice if the daemon dies. See docs/guides/monitoring.md.',
  ];
}

function correctedSchedules({ jobs }: Settings): string[] {
  return Object.entries(jobs).flatMap(([name, { schedule }]) =>
    schedule !== undefined && needsBothDays(schedule)
      ? `jobs.${name}.schedule: "${schedule}" is due only on days that match both its day of the month and its weekday, as in cron. ` +
        'In version 0.1.0, matching either field was enough. To restore that behaviour, replace the * with a range, such as 1-31/2.'
      : [],
  );
}
