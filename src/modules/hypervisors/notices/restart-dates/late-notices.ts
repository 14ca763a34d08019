/** Decides whether the date in a notice has to be corrected, because the relay has accepted the mail late. */

import type { RepliesOf } from '../../../openstack/owners/replies.ts';
import type { OutcomeEntry } from '../../names/list-entry.ts';
import { SAME_RUN_MS } from '../../options/timetable.ts';
import type { TrackedNotice } from '../notice-delivery.ts';
import { isCertainRestart } from '../outcomes/judge-outcome.ts';
import { findRestartTime, type RestartTerms } from './restart-time.ts';
import { deliveredRevisedDate, SAME_NIGHT_MS } from './revised-dates.ts';

/**
 * Returns the correction of a notice that the relay has accepted too late for the night that it names. An owner who has
 * answered it has seen the right date on her page.
 */
export function judgeLateNotice(
  notice: TrackedNotice,
  terms: RestartTerms | undefined,
  repliesOf: RepliesOf,
): OutcomeEntry | undefined {
  const { entry, restart, delivery, email } = notice;
  if (entry === undefined || restart === undefined || email === null) return undefined;
  if (!isCertainRestart(entry) || terms === undefined) return undefined;
  const wasDelayed = delivery.kind === 'delivered' && delivery.at - notice.at > SAME_RUN_MS;
  if (!wasDelayed) return undefined;
  const hasOwnerAnswered = repliesOf(entry.server.id, { email }).some(({ at }) => at > notice.at);
  if (hasOwnerAnswered) return undefined;
  const dateOnArrival = findRestartTime(restart.from, notice, { ...terms, now: delivery.at });
  if (dateOnArrival - restart.from < SAME_NIGHT_MS) return undefined;
  const from = findRestartTime(restart.from, notice, terms);
  const reason = 'late-notice';
  return from < restart.until
    ? { kind: 'delayed', from, until: restart.until, reason }
    : { kind: 'postponed', reason };
}

/** Whether the owner has already read this outcome, in the revision of a notice that was delayed. */
export function isInDeliveredRevision(outcome: OutcomeEntry, { restart, delivery }: TrackedNotice): boolean {
  const revised = restart && deliveredRevisedDate(restart, delivery);
  if (restart === undefined || revised === undefined) return false;
  if (outcome.kind === 'postponed') return revised >= restart.until;
  return outcome.kind === 'delayed' && outcome.from - revised < SAME_NIGHT_MS;
}
