/** The settings under which a campaign is projected: those of the site, or a change to them that the forecast tries. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { instantOf, wallClockAt } from '../../../../common/time/local-time.ts';
import type { SiteWindow } from '../../../../common/time/window.ts';
import type { ParallelLimits } from '../../drain/parallel-limits.ts';
import type { ParallelEmpty } from '../../options/reboot-options.ts';
import type { Ring } from '../../options/start-limit-options.ts';
import type { Budget } from '../../planner/budgets.ts';

/** A forecast looks this far ahead. */
export const HORIZON_DAYS = 180;

/** When a campaign runs, and what else is known about it besides its options. */
export interface CampaignRuns {
  /** The start times of its coming runs, the earliest first. */
  readonly starts: readonly EpochMs[];
  /** When missing notices are sent. Default: in the first run. */
  readonly notifiesAt?: EpochMs | undefined;
  /** The schedule and `engine.concurrency`, for advice. */
  readonly cron?: string;
  readonly concurrency?: number;
  /** If set, advice leaves the schedule, the window, the budgets and the rings as they are. */
  readonly keepsCalendar?: boolean;
  /** The end of the customers' notice period. Earlier runs do nothing. */
  readonly notBefore?: EpochMs;
}

/** Adds the window, and those options of the campaign that decide how fast it is. */
export interface Scenario extends CampaignRuns {
  readonly window: SiteWindow | undefined;
  readonly limit: number;
  readonly makeRoom: number;
  readonly budgets: readonly Budget[];
  /** Default: the site's. */
  readonly rings?: readonly Ring[];
  readonly ringDays: number;
  readonly parallel: ParallelLimits;
  readonly parallelEmpty: ParallelEmpty;
}

/** One start a day, at the same time of day as `atTimeOf`. */
export function dailyStarts(days: { atTimeOf: EpochMs; after: EpochMs; zone: string }): EpochMs[] {
  const { atTimeOf, after, zone } = days;
  const midnight = Math.floor(wallClockAt(after, zone) / DAY_MS) * DAY_MS;
  const timeOfDay = wallClockAt(atTimeOf, zone) % DAY_MS;
  const first = midnight + timeOfDay;
  return Array.from({ length: HORIZON_DAYS }, (_, day) => instantOf(first + day * DAY_MS, zone)).filter(
    (start) => start > after,
  );
}
