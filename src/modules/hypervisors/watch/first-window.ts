/**
 * Some machines become ready between two runs of their job, such as a hypervisor whose owners have agreed to a restart.
 * They get a run in the first maintenance window, also if the site has no schedule for that night.
 */
import { DAY_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { whyNotNow, windowAt } from '../../../common/time/window.ts';
import type { JobSchedule } from '../../../core/context.ts';
import type { Json } from '../../../core/engine/job.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import { dueInstants } from '../../../core/engine/schedule.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import type { DueRun } from './watch-loop.ts';

export interface ReadyMachines {
  readonly job: string;
  /** The options that limit the run to these machines. They are put on top of those that the site has configured. */
  readonly only: Readonly<Record<string, Json>>;
  /** When the latest of them became ready. */
  readonly since: EpochMs;
  /** How much of the window must be left. */
  readonly needMs: number;
}

/** Dry runs and runs by hand lie between the scheduled ones. */
const RUNS_READ = 8;

/**
 * Returns the run to start now, if any. It counts as a scheduled run, and so it obeys arming, freezes and the pause of
 * the schedule. The machines get one try in each opening of the window, or one a day if the job has no window.
 */
export async function findRunInFirstWindow(
  { clientsOf, engine }: Pick<BackgroundContext, 'clientsOf' | 'engine'>,
  { job, only, since, needMs }: ReadyMachines,
  now: EpochMs,
): Promise<DueRun | undefined> {
  const clients = clientsOf(job);
  const { armed, isDryRun, window, cron, zone = 'UTC' }: JobSchedule = clients.scheduleOf?.(job) ?? clients;
  if (!armed || isDryRun || now < since) return undefined;
  if (window !== undefined && whyNotNow(window, now, needMs) !== undefined) return undefined;

  const opening = window && windowAt(window.times, window.zone, now).current;
  // The schedule may not have created a run that has just become due.
  const restOfOpening = opening && { after: new Date(now - MINUTE_MS), upTo: opening.startBy };
  if (cron !== undefined && restOfOpening && dueInstants({ cron, zone }, restOfOpening).length > 0)
    return undefined;

  const { isRunning, stoppedBy } = await readActivity(engine(), job, new Date(now));
  if (isRunning || stoppedBy.some(({ kind }) => kind === 'freeze' || kind === 'pause')) return undefined;

  const from = Math.max(since, opening?.opensAt.getTime() ?? now - DAY_MS);
  const hasHadItsTry = (await engine().runs.latest(job, RUNS_READ)).some(
    ({ acting, trigger: { instant } }) => acting && instant !== undefined && Date.parse(instant) >= from,
  );
  if (hasHadItsTry) return undefined;
  const options = { ...(clients.optionsOf?.(job) as Record<string, Json> | undefined), ...only };
  const trigger = { kind: 'cron', instant: toIso(now) } as const;
  return { kind: 'new-run', job, key: 'first window', repeatAfterMs: 5 * MINUTE_MS, options, trigger };
}
