/** Counts of hypervisors in words, for the reports and the forecast of a reboot campaign. */
import { formatList } from '../../../../common/format.ts';

/** A number of hypervisors, and what is said about one and about several of them. */
export type StateCount = readonly [count: number, singular: string, plural?: string];

/** `2 were rebooted and 1 is blocked`. Counts of zero are omitted. */
export function countStates(states: readonly StateCount[]): string {
  return formatList(
    states
      .filter(([count]) => count > 0)
      .map(([count, singular, plural = singular]) => `${count} ${count === 1 ? singular : plural}`),
  );
}
