/** What a mail to an owner may still say after it has waited in the outbox. */
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { isPlannedEntry, type ListEntry } from '../../names/list-entry.ts';

/** A date that is this close when the mail is written means "now". */
const USUAL_DELAY_MS = HOUR_MS;

/** Something waits until the relay has accepted the mail with this entry, and writes another if it has not. */
export function dependsOnDelivery(entry: ListEntry): boolean {
  return isPlannedEntry(entry) || ['live-move', 'request', 'outage'].includes(entry.kind);
}

/** When a date that the entry names as still to come has passed. A restart has revised dates instead. */
export function lapsesAt(entry: ListEntry, writtenAt: EpochMs): EpochMs | undefined {
  return datesOf(entry).find((date) => date !== undefined && date > writtenAt + USUAL_DELAY_MS);
}

/** The earliest first. */
function datesOf(entry: ListEntry): readonly (EpochMs | undefined)[] {
  if (entry.kind === 'question') return [entry.deadline];
  if (entry.kind === 'request') return [entry.by];
  if (entry.kind === 'restart') return [];
  return ['from' in entry ? entry.from : undefined, 'until' in entry ? entry.until : undefined];
}

/**
 * The entries of a mail that is sent at `sentAt`. The notices in a mail share one receipt, so they lapse together, and
 * `isRemainder` then says that they have to be written again.
 */
export function stillTrue<News extends { readonly entry: ListEntry }>(
  news: readonly News[],
  { writtenAt, sentAt }: { readonly writtenAt: EpochMs; readonly sentAt: EpochMs },
): { readonly news: readonly News[]; readonly isRemainder: boolean } {
  const hasLapsed = ({ entry }: News): boolean => (lapsesAt(entry, writtenAt) ?? Infinity) <= sentAt;
  const isRemainder = news.some((one) => dependsOnDelivery(one.entry) && hasLapsed(one));
  const kept = news.filter((one) => (dependsOnDelivery(one.entry) ? !isRemainder : !hasLapsed(one)));
  return { news: kept, isRemainder };
}
