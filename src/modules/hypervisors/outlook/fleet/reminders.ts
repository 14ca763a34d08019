/** Decides when operators hear of hypervisors that stay unpatched: once when that begins, and then every week. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { ObstacleAges } from '../../tables/plan-obstacles.ts';
import { needsSomebody } from './obstacles.ts';
import { namesIn, type Obstructed } from './obstructed.ts';

const REMINDER_DAYS = 7;

export type MailReason =
  /** There is an unpatched machine that no mail has named yet. */
  | 'news'
  /** A week has passed since a mail last named one of them. */
  | 'reminder';

/** The hypervisors that stay unpatched until a person acts. */
export function listNeedingSomebody(obstructed: readonly Obstructed[]): string[] {
  return namesIn(obstructed.filter(needsSomebody));
}

/** Why a mail is due even if the night has changed nothing; undefined if none is. `night` is a date: `2026-11-24`. */
export function whyObstaclesNeedMail(
  obstructed: readonly Obstructed[],
  ages: ReadonlyMap<string, ObstacleAges>,
  night: string,
): MailReason | undefined {
  const reported = listNeedingSomebody(obstructed).map((name) => ages.get(name)?.reportedOn);
  return whyMailIsDue(reported, night);
}

/** `reportedOn` has, for each machine that stays unpatched, the latest night whose mail named it, or else undefined. */
export function whyMailIsDue(
  reportedOn: readonly (string | undefined)[],
  night: string,
): MailReason | undefined {
  const dates = reportedOn.filter((date) => date !== undefined);
  if (dates.length < reportedOn.length) return 'news';
  return dates.some((date) => isReminderDue(date, night)) ? 'reminder' : undefined;
}

export function isReminderDue(reportedOn: string, night: string): boolean {
  return Date.parse(night) - Date.parse(reportedOn) >= REMINDER_DAYS * DAY_MS;
}
