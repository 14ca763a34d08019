/** Tells jobs when their schedule will next start them. */
import type { JobSchedule } from '../context.ts';
import { dueInstants } from '../engine/schedule.ts';
import { PAUSED_SCHEDULES } from '../engine/schedule-pauses.ts';

export function scheduledStarts(
  job: string,
  cron: string | undefined,
  zone: string,
): Pick<JobSchedule, 'cron' | 'startsWithin'> {
  if (cron === undefined) return {};
  return {
    cron,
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
