/** Decides when operators hear of hypervisors that stay unpatched: once when that begins, and then every week. */

import { DAY_MS } from '../../../common/time/duration.ts';
import { needsSomebody } from '../state/obstacles.ts';
import { namesIn, type Obstructed } from '../state/obstructed.ts';
import type { ObstacleAges } from '../tables/plan-obstacles.ts';

const REMINDER_DAYS = 7;

/** news: no mail has named one of them yet · reminder: a week has passed since a mail named one of them. */
export type MailReason = 'news' | 'reminder';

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

/** `reported` has, for each machine that stays unpatched, the latest night whose mail named it. */
export function whyMailIsDue(
  reported: readonly (string | undefined)[],
  night: string,
): MailReason | undefined {
  if (reported.includes(undefined)) return 'news';
  return reported.some((date = night) => isReminderDue(date, night)) ? 'reminder' : undefined;
}

export function isReminderDue(reportedOn: string, night: string): boolean {
  return Date.parse(night) - Date.parse(reportedOn) >= REMINDER_DAYS * DAY_MS;
}
