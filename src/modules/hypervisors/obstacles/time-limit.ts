/** By when an act on a host or a server must be over. */

import { formatInstant } from '../../../common/format.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { type SiteWindow, whyNotBack } from '../../../common/time/window.ts';

export interface TimeLimit {
  /** Undefined if the work may be done at any time. */
  readonly window: SiteWindow | undefined;
  /** The time that must be left in the window after the act, as for the reboot that follows a drain. */
  readonly reserveMs?: number;
  /** When the maintenance ends for which the act is done, or when the shutdown for its outage begins. */
  readonly end?: { readonly kind: 'maintenance' | 'outage'; readonly at: EpochMs } | undefined;
}

export function timeLimitOf({
  window,
  options,
}: {
  readonly window?: SiteWindow | undefined;
  readonly options: unknown;
}): TimeLimit {
  const { outsideWindow } = (options ?? {}) as { readonly outsideWindow?: unknown };
  return { window: outsideWindow === true ? undefined : window };
}

/** Undefined if an act that begins at `now`, and takes `takesMs`, ends in time. */
export function whyOverTime(
  { window, reserveMs = 0, end }: TimeLimit,
  now: EpochMs,
  {
    takesMs = 0,
    zone = 'UTC',
  }: { readonly takesMs?: number | undefined; readonly zone?: string | undefined } = {},
): string | undefined {
  if (end === undefined || now + takesMs < end.at)
    return window && whyNotBack(window, now, takesMs + reserveMs);
  return end.kind === 'outage'
    ? 'the outage is about to begin'
    : `the maintenance was scheduled to end on ${formatInstant(end.at, zone)}`;
}
