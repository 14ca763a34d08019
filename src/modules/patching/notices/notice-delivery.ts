/** Applies delivery results to the notice log. A recipient counts as notified once the relay has accepted the mail. */
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { MailReceipt } from '../../../core/engine/job.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import type { NoticeClock } from './notice-clock.ts';
import {
  contactRow,
  findNoticeTimes,
  keptOf,
  type NoticeLog,
  type NoticeRow,
  type NoticeTimes,
} from './notice-log.ts';
import type { DeliveredLog, PatchNotice, UndeliveredNotice } from './notice-types.ts';

/** A notice that has waited this long is out of date, so a new one is written. */
const LONGEST_WAIT_MS = 7 * DAY_MS;
/** A mail that is accepted within this time counts from when it was written, as the dates in it do. */
const USUAL_DELAY_MS = HOUR_MS;

/**
 * When a notice that is still in the outbox has to be written again: at the first deadline that it names as still to
 * come, and on the next day if it sets one, because that counts from the day of the notice.
 */
export function noticeOutdatedAt(
  { servers }: PatchNotice,
  { at, now, endOfDay }: NoticeClock,
): string | undefined {
  const nextDay = toIsoSeconds(new Date(Math.max(endOfDay, now.getTime() + USUAL_DELAY_MS)));
  let earliest: string | undefined;
  for (const { askedBy, notifiedAt } of servers.values().flatMap(({ open }) => open)) {
    const lapse = notifiedAt === at && nextDay < askedBy ? nextDay : askedBy;
    if (lapse > at && (earliest === undefined || lapse < earliest)) earliest = lapse;
  }
  return earliest;
}

/** Applying it to its own result changes nothing. A notice without a receipt counts as delivered. */
export function afterDelivery(
  stored: NoticeLog,
  receipts: ReadonlyMap<string, MailReceipt>,
  now: Date,
): DeliveredLog {
  const log = new Map(stored);
  const undelivered = new Map<string, UndeliveredNotice>();
  for (const [key, { state, postedAt, at, why, lacksRelay, isOutdated, outdatedAt }] of receipts) {
    const row = stored.get(key);
    if (row === undefined) continue;
    if (state === 'accepted') {
      const isLate = Date.parse(at) - Date.parse(postedAt) > USUAL_DELAY_MS;
      if (isLate) log.set(key, acceptedLate(row, postedAt, toIsoSeconds(new Date(at))));
      continue;
    }
    const period = Object.values(row.sent).toSorted().at(-1) ?? '';
    const failure = lacksRelay || isOutdated ? 'was not sent' : 'was rejected';
    const what = state === 'waiting' ? 'is still waiting in the outbox' : failure;
    log.set(key, withoutNotice(row, postedAt));
    // The same mail may have told its reader about the servers of others.
    const contactKey = contactRow({ email: key });
    const asContact = log.get(contactKey);
    if (asContact !== undefined) log.set(contactKey, withoutNotice(asContact, postedAt));
    const lapsesAt = Math.min(
      Date.parse(postedAt) + LONGEST_WAIT_MS,
      outdatedAt ? Date.parse(outdatedAt) : Infinity,
    );
    undelivered.set(key, {
      isWaiting: state === 'waiting' && now.getTime() < lapsesAt,
      period,
      why: joinClauses(`the latest notice ${what}`, why),
    });
  }
  return { log, undelivered };
}

/**
 * Moves the times from which deadlines and escalation count to when the relay accepted the mail. The time of the latest
 * notice (`at`) stays, because the mail says nothing about what happened after it was written.
 */
function acceptedLate(row: NoticeRow, postedAt: string, acceptedAt: string): NoticeRow {
  const moved = (time: string) => (time === postedAt ? acceptedAt : time);
  return withTimes(row, ({ first, again, ...rest }) => ({
    first: moved(first),
    ...rest,
    ...(again !== undefined && { again: moved(again) }),
  }));
}

/**
 * Takes a notice that has not arrived out of the row. Findings that only this notice named count as never notified. The
 * others fall back to the latest earlier notice whose time is stored: `again` if there is one, and otherwise `first`.
 */
function withoutNotice(row: NoticeRow, postedAt: string): NoticeRow {
  const earlier = keptOf(row, (server, id) => findNoticeTimes(row, server, { id })?.first !== postedAt);
  return withTimes(earlier, (times) => {
    if (times.at !== postedAt) return times;
    const { first, again, ...rest } = times;
    return again === undefined || again === postedAt
      ? { ...rest, first, at: first }
      : { ...rest, first, at: again, again };
  });
}

function withTimes(row: NoticeRow, change: (times: NoticeTimes) => NoticeTimes): NoticeRow {
  const told = Object.entries(row.told).map(([server, findings]) => [
    server,
    Object.fromEntries(Object.entries(findings).map(([id, times]) => [id, change(times)])),
  ]);
  return { ...row, told: Object.fromEntries(told) };
}
