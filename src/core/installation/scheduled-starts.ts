/** Tells jobs when and where the configuration lets them act. */

import type { Config } from '../config/read-config.ts';
import type { JobSchedule } from '../context.ts';
import { dueInstants } from '../engine/schedule.ts';
import { PAUSED_SCHEDULES } from '../engine/schedule-pauses.ts';

export function jobSchedule(
  {
    dryRun,
    jobs,
    windows,
    timezone,
  }: Pick<Config, 'jobs' | 'windows' | 'timezone'> & { readonly dryRun?: boolean },
  job: string,
): JobSchedule {
  const { armed = false, window: name, schedule, schedules, timezone: zone = timezone } = jobs[job] ?? {};
  const times = name === undefined ? undefined : windows[name];
  return {
    armed,
    ...(dryRun && { isDryRun: true }),
    ...(name !== undefined && times !== undefined && { window: { name, times, zone: timezone } }),
    ...scheduledStarts(job, schedule, zone),
    ...(schedules && { schedules }),
  };
}

export function scheduledStarts(
  job: string,
  cron: string | undefined,
  zone: string,
): Pick<JobSchedule, 'cron' | 'zone' | 'startsWithin'> {
  if (cron === undefined) return {};
  return {
    cron,
    zone,
    async startsWithin(ms, { now, table }) {
      const pause = await table(PAUSED_SCHEDULES).get(job);
      const pauseEnd = pause?.until === undefined ? Infinity : Date.parse(pause.until);
      const notBefore = pause === undefined ? 0 : pauseEnd;
      const due = dueInstants(
        { cron, zone },
        { after: now(), upTo: new Date(now().getTime() + ms), most: Infinity },
      );
      return due.map((instant) => instant.getTime()).filter((start) => start >= notBefore);
    },
  };
}
