/** How many runs of each job are kept, and whether a schedule will outgrow Redis. */
import { DAY_MS } from '../../common/time/duration.ts';
import { listSchedules } from '../config/job-schedules.ts';
import type { Config } from '../config/read-config.ts';
import { dueInstants } from '../engine/schedule.ts';

type Settings = Pick<Config, 'jobs' | 'keep'>;

/** Measured for a job with one step. */
const BYTES_PER_TARGET = 1400;
const WARN_ABOVE_MB = 500;

export function successfulRunsByJob({ jobs, keep }: Settings): Record<string, number | undefined> {
  return Object.fromEntries(
    Object.entries(jobs).map(([name, job]) => [name, job.keepSuccessfulRuns ?? keep.successfulRuns]),
  );
}

/** A warning if the runs of a job on that many targets will take too much of Redis. */
export function whyOutgrowsRedis(
  config: Settings,
  job: string,
  targets: number,
  now: Date,
): string | undefined {
  const perDay = listSchedules(config.jobs[job]).reduce((sum, { cron }) => sum + runsPerDay(cron, now), 0);
  const { runsDays, failedRuns = Infinity } = config.keep;
  const successfulRuns = successfulRunsByJob(config)[job] ?? Infinity;
  // One host that is down makes every run fail, so either limit can be the one that is reached.
  const kept = Math.min(perDay * runsDays, Math.max(successfulRuns, failedRuns, perDay));
  const mb = (kept * targets * BYTES_PER_TARGET) / 1e6;
  if (mb <= WARN_ABOVE_MB) return undefined;
  const growth = `grow to about ${(mb / 1000).toFixed(1)} GB of Redis`;
  const start = `On ${targets} hosts, the stored runs of ${job} will ${growth}`;
  const isTooHigh = (limit: number) => limit * targets * BYTES_PER_TARGET > WARN_ABOVE_MB * 1e6;
  if (isTooHigh(perDay)) return `${start}. Run it less often.`;
  if (!isTooHigh(successfulRuns))
    return `${start} if they keep failing, such as while one host is down. Limit them with keep.failedRuns.`;
  const alsoFailed = isTooHigh(failedRuns) ? ' and keep.failedRuns' : '';
  return `${start}. Limit them with jobs.${job}.keepSuccessfulRuns${alsoFailed}.`;
}

function runsPerDay(cron: string, now: Date): number {
  const inAWeek = new Date(now.getTime() + 7 * DAY_MS);
  return dueInstants({ cron, zone: 'UTC' }, { after: now, upTo: inAWeek, most: Infinity }).length / 7;
}
