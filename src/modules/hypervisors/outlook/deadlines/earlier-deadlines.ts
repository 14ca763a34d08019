/** Gives the deadlines that earlier releases have stored today's shape. */

import type { SiteSettings } from '../../options/site.ts';
import type { WatchedDeadline } from '../../tables/deadlines.ts';

/**
 * Those releases did not list the hypervisors of a deadline, so it covers all of them. They also stored the deadlines of
 * fixes in this table. The result is undefined for those, because they follow from the configuration.
 */
export function convertEarlierDeadline(
  row: WatchedDeadline,
  { fixes }: SiteSettings,
  hypervisors: readonly string[],
): Required<WatchedDeadline> | undefined {
  return Object.hasOwn(fixes, row.by) ? undefined : { ...row, due: row.due ?? hypervisors };
}
