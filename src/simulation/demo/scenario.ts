/**
 * The timetable of the demo: two days that end at the present moment. They are played in simulated time, and then the
 * daemon continues on the real clock, so that the console and commands in other processes agree with it.
 *
 * It is always the morning after the second night, because the cloud is placed in a time zone where that is so.
 */
import { DAY_MS, HOUR_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';

/** The local hour in which the demo is started. */
const PRESENT_HOUR = 10;

export interface DemoTimes {
  readonly zone: string;
  /** Two days ago at 08:30. */
  readonly start: EpochMs;
  /** When the vendor's mail arrives on that day. */
  readonly announcement: EpochMs;
  /** When the mirror gets a new kernel, shortly before the first campaign. */
  readonly kernel: EpochMs;
  /** When the window of the second night opens. */
  readonly lastNight: EpochMs;
  /** Today at 09:00. */
  readonly morning: EpochMs;
}

/** The timetable of a demo that is started at `at`. */
export function demoTimes(at: EpochMs): DemoTimes {
  const midnight = new Date(at).setUTCMinutes(0, 0, 0) - PRESENT_HOUR * HOUR_MS;
  const local = (daysAgo: number, hours: number): EpochMs => midnight - daysAgo * DAY_MS + hours * HOUR_MS;
  return {
    zone: zoneWithHour(PRESENT_HOUR, at),
    start: local(2, 8.5),
    announcement: local(2, 13.5),
    kernel: local(2, 22.25),
    lastNight: local(1, 22),
    morning: local(0, 9),
  };
}

/** The time zone in which `at` falls into this hour of the day. */
export function zoneWithHour(hour: number, at: EpochMs): string {
  const ahead = (hour - new Date(at).getUTCHours() + 24) % 24;
  const offset = ahead > 12 ? ahead - 24 : ahead;
  // The names of these zones have the opposite sign.
  return offset === 0 ? 'UTC' : `Etc/GMT${offset > 0 ? '-' : '+'}${Math.abs(offset)}`;
}
