/**
 * A notice period begins when the relay accepts the mail, so a delay can make the date of a restart untrue. The mail
 * therefore has a revision for each later night, and the outbox sends the one that is true at the time.
 */
import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ListEntry } from '../../names/list-entry.ts';
import type { RevisedDate } from '../../tables/owner-notices.ts';
import type { Delivery } from '../notice-delivery.ts';
import { findRestartTime, type RestartTerms } from './restart-time.ts';

/** A restart that comes later than announced by less than this is still in its night. */
export const SAME_NIGHT_MS = 12 * HOUR_MS;

interface Period {
  readonly from: EpochMs;
  readonly until: EpochMs;
}

/** Returns the dates in their order. The last one is too late for the period. */
export function listRevisedDates({ from, until }: Period, terms: RestartTerms): RevisedDate[] {
  if (from >= until) return [];
  const next = findNextDate(from, terms);
  return [next, ...listRevisedDates({ from: next.from, until }, terms)];
}

/** Bisects for the first minute of delivery that moves the restart out of the night of `from`. */
function findNextDate(from: EpochMs, terms: RestartTerms): RevisedDate {
  const dateIfDeliveredAt = (at: EpochMs): EpochMs =>
    findRestartTime(from, { delivery: { kind: 'delivered', at } }, { ...terms, now: at });
  let inTime = from - terms.noticeHours * HOUR_MS;
  let tooLate = inTime + SAME_NIGHT_MS;
  while (tooLate - inTime > MINUTE_MS) {
    const middle = inTime + Math.floor((tooLate - inTime) / 2 / MINUTE_MS) * MINUTE_MS;
    if (dateIfDeliveredAt(middle) - from < SAME_NIGHT_MS) inTime = middle;
    else tooLate = middle;
  }
  return { ifSentFrom: tooLate, from: dateIfDeliveredAt(tooLate) };
}

/** Returns the date that a mail sent at that time gives, or undefined if that is the original one. */
function revisedDateAt(dates: readonly RevisedDate[], sentAt: EpochMs): EpochMs | undefined {
  return dates.findLast(({ ifSentFrom }) => ifSentFrom <= sentAt)?.from;
}

/** Returns the entry as a mail sent at that time has it. */
export function reviseEntry(entry: ListEntry, dates: readonly RevisedDate[], sentAt: EpochMs): ListEntry {
  const from = revisedDateAt(dates, sentAt);
  if (entry.kind !== 'restart' || from === undefined) return entry;
  if (from >= entry.until) return { kind: 'postponed', server: entry.server, missedDate: entry.from };
  const hasLaterChoice = entry.lastChoice !== undefined && entry.lastChoice > from;
  return { ...entry, from, lastChoice: hasLaterChoice ? entry.lastChoice : undefined };
}

/** Returns the date that the owner has read in a revision of her notice, if she got one. */
export function deliveredRevisedDate(
  { revisedDates = [] }: { readonly revisedDates?: readonly RevisedDate[] },
  delivery: Delivery,
): EpochMs | undefined {
  return delivery.kind === 'delivered' ? revisedDateAt(revisedDates, delivery.at) : undefined;
}
