/** The time at which every story begins. */
import { HOUR_MS } from '../../../../src/common/time/duration.ts';

/** Monday 11 January 2027, at noon. */
export const START = Date.UTC(2027, 0, 11, 12);
/** Operators read their mails at 08:00. */
export const FIRST_MORNING = START + 20 * HOUR_MS;

export function timeAt(hours: number): number {
  return START + Math.round(hours * HOUR_MS);
}
