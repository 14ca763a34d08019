/** Decides when operators hear of hypervisors that stay unpatched: once when that begins, and then every week. */

import { DAY_MS } from '../../../../common/time/duration.ts';

const REMINDER_DAYS = 7;

type MailReason =
  /** There is an unpatched machine that no mail has named yet. */
  | 'news'
  /** A week has passed since a mail last named one of them. */
  | 'reminder';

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
