/** What has become of a notice whose server has not been interrupted. Mails and the owner's page both ask here. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RepliesOf } from '../../../openstack/owners/replies.ts';
import type { OutcomeEntry } from '../../names/list-entry.ts';
import { Verdict } from '../../names/verdict.ts';
import type { TrackedNotice } from '../../state/notice-delivery.ts';
import { findRestartTime, type RestartTerms } from '../../state/restart-time.ts';
import { SAME_RUN_MS } from '../../state/timetable.ts';
import type { Claim } from '../../tables/claims.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { ServerNotice } from '../../tables/owner-notices.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { ServerMove } from '../../tables/servers.ts';
import { hasExpired } from '../owner-notices.ts';
import { deliveredRevisedDate, SAME_NIGHT_MS } from './revised-dates.ts';

export type AnnouncedWork = NonNullable<ServerNotice['work']>;

/** The state of the hypervisor that a notice is about. */
export interface WorkFacts {
  readonly reboot?: Pick<RebootRecord, 'verdict' | 'at'>;
  readonly seen?: Pick<SeenHypervisor, 'answer'>;
  /** An operator's claim that is in force. */
  readonly claim?: Pick<Claim, 'until'>;
  /** The run that sent the notice has ended, or is about to. */
  readonly isRunOver: boolean;
  /** The server is on another hypervisor now, or its own has turned out to need no reboot. */
  readonly isUnneeded?: boolean;
}

/** The latest time that Nightshift took the running server down. */
export function lastInterruption(moves: readonly ServerMove[] = []): ServerMove | undefined {
  return moves.findLast(({ how, isStopped }) => (how === 'stop' || how === 'cold') && !isStopped);
}

/** When the server was running again after the interruption. Undefined if it has not been seen running. */
export function endOfInterruption({ how, endedAt, runningAt }: ServerMove): EpochMs | undefined {
  return how === 'cold' ? endedAt : runningAt;
}

export function isRebootedSince({ reboot }: Pick<WorkFacts, 'reboot'>, at: EpochMs): boolean {
  return reboot?.verdict === Verdict.rebooted && reboot.at > at;
}

/** Returns undefined while the notice stands. */
export function judgeUnusedNotice(
  notice: ServerNotice,
  { kind }: AnnouncedWork,
  facts: WorkFacts,
  now: EpochMs,
): Extract<OutcomeEntry['kind'], 'postponed' | 'called-off'> | undefined {
  if (kind === 'wait' && !facts.isRunOver) return undefined;
  const answer = facts.seen?.answer;
  const isUpToDate = kind !== 'maintenance' && answer?.need === 'no' && answer.at > notice.at;
  if (facts.isUnneeded || isUpToDate || isRebootedSince(facts, notice.at)) return 'called-off';
  if (kind === 'wait' || hasExpired(notice, now)) return 'postponed';

  const claimedUntil = kind === 'reboot' && facts.claim !== undefined ? facts.claim.until : 0;
  if (notice.restart !== undefined)
    return notice.restart.until <= Math.max(now, claimedUntil) ? 'postponed' : undefined;
  const hasDateCome = notice.entry !== undefined && 'from' in notice.entry && notice.entry.from <= now;
  return hasDateCome && claimedUntil > now ? 'postponed' : undefined;
}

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
  const isCertain = entry?.kind === 'restart' && entry.cause !== 'spare';
  const isLate = delivery.kind === 'delivered' && delivery.at - notice.at > SAME_RUN_MS;
  if (!isCertain || !isLate || restart === undefined || terms === undefined || email === null)
    return undefined;
  if (repliesOf(entry.server.id, { email }).some(({ at }) => at > notice.at)) return undefined;
  const dateOnArrival = findRestartTime(restart.from, notice, { ...terms, now: delivery.at });
  if (dateOnArrival - restart.from < SAME_NIGHT_MS) return undefined;
  const from = findRestartTime(restart.from, notice, terms);
  return from < restart.until
    ? { kind: 'delayed', from, until: restart.until, isCorrection: true }
    : { kind: 'postponed' };
}

/** Whether the owner has already read this outcome, in the revision of a notice that was delayed. */
export function isInDeliveredRevision(outcome: OutcomeEntry, { restart, delivery }: TrackedNotice): boolean {
  const revised = restart && deliveredRevisedDate(restart, delivery);
  if (restart === undefined || revised === undefined) return false;
  if (outcome.kind === 'postponed') return revised >= restart.until;
  return outcome.kind === 'delayed' && outcome.from - revised < SAME_NIGHT_MS;
}
