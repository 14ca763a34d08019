/**
 * Decides whether the date in a notice has to be corrected, because the relay has accepted the mail late, or another owner
 * has chosen a later night. Mails and the owner's page both ask here.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RepliesOf } from '../../../openstack/owners/replies.ts';
import type { DelayReason, OutcomeEntry } from '../../names/list-entry.ts';
import { SAME_RUN_MS } from '../../options/timetable.ts';
import type { ServerNotice } from '../../tables/owner-notices.ts';
import { findChosenTime } from '../current-entry.ts';
import type { TrackedNotice } from '../notice-delivery.ts';
import { nightPutOffTo } from '../notice-records.ts';
import { isCertainRestart } from '../outcomes/judge-outcome.ts';
import { findRestartTime, type RestartTerms } from './restart-time.ts';
import { deliveredRevisedDate, SAME_NIGHT_MS } from './revised-dates.ts';

interface Surroundings {
  readonly terms: RestartTerms | undefined;
  readonly repliesOf: RepliesOf;
  /** The open notices, of which those for the same hypervisor count. */
  readonly notices: readonly ServerNotice[];
}

/** The new date holds even if its cause goes away: `keepShownDates` or the mail with the correction stores it. */
export function findCorrection(
  notice: TrackedNotice,
  { terms, repliesOf, notices }: Surroundings,
): OutcomeEntry | undefined {
  const { entry, restart, delivery, email } = notice;
  if (entry === undefined || restart === undefined || email === null) return undefined;
  if (!isCertainRestart(entry) || terms === undefined) return undefined;
  const dateFrom = (at: EpochMs, now = terms.now): EpochMs => findRestartTime(at, notice, { ...terms, now });
  const moveTo = (from: EpochMs, reason: DelayReason): OutcomeEntry =>
    from < restart.until
      ? { kind: 'delayed', from, until: restart.until, reason }
      : { kind: 'postponed', reason };

  const later = findNightOfNeighbours(notice, { terms, repliesOf, notices });
  if (later !== undefined) return moveTo(later, 'other-owner');

  // An owner who has answered a late notice has seen the right date on her page.
  const wasDelayed = delivery.kind === 'delivered' && delivery.at - notice.at > SAME_RUN_MS;
  if (!wasDelayed || repliesOf(entry.server.id, { email }).some(({ at }) => at > notice.at)) return undefined;
  const hasLostNight = dateFrom(restart.from, delivery.at) - restart.from >= SAME_NIGHT_MS;
  return hasLostNight ? moveTo(dateFrom(restart.from), 'late-notice') : undefined;
}

/** All servers of a hypervisor stop together. Returns their common night, if it is later than that of this notice. */
export function findNightOfNeighbours(
  notice: TrackedNotice,
  { terms, repliesOf, notices }: Surroundings,
): EpochMs | undefined {
  const { entry, restart, email } = notice;
  if (entry === undefined || restart === undefined) return undefined;
  if (!isCertainRestart(entry) || terms === undefined) return undefined;
  const dateFrom = (at: EpochMs): EpochMs => findRestartTime(at, notice, terms);
  // A notice has already allowed for the replies that came before it.
  const repliesSince: RepliesOf = (...asked) => repliesOf(...asked).filter(({ at }) => at > notice.at);
  const chosenTimes = notices
    .filter((other) => other.restart?.hypervisor === restart.hypervisor && other.restart.until > terms.now)
    .filter((other) => isCertainRestart(other.entry))
    .flatMap((other) => [
      findChosenTime(other.entry!, other.email, repliesSince),
      (other.restart!.putOff?.at ?? 0) > notice.at ? nightPutOffTo(other) : undefined,
    ]);
  const own = Math.max(restart.from, findChosenTime(entry, email, repliesOf) ?? restart.from);
  const common = Math.max(own, ...[...chosenTimes, restart.putOff?.to].filter((time) => time !== undefined));
  return common > own && dateFrom(common) - dateFrom(own) >= SAME_NIGHT_MS ? dateFrom(common) : undefined;
}

/** Whether the owner has already read this outcome, in the revision of a notice that was delayed. */
export function isInDeliveredRevision(outcome: OutcomeEntry, { restart, delivery }: TrackedNotice): boolean {
  const revised = restart && deliveredRevisedDate(restart, delivery);
  if (restart === undefined || revised === undefined) return false;
  if (outcome.kind === 'postponed') return revised >= restart.until;
  return outcome.kind === 'delayed' && outcome.from - revised < SAME_NIGHT_MS;
}
