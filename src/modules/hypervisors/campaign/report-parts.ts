/** The building blocks that the reports and the forecast of a reboot campaign share. */
import { formatList } from '../../../common/format.ts';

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

/** An empty line, a heading and indented lines. A section without lines is omitted. */
export function reportSection(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', heading, ...lines.map((line) => `  ${line}`)];
}
