/** The nights among which an owner can choose for a restart, and the dates that follow from her choice. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { dueInstants } from '../../../../core/engine/schedule.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import type { OpenRestart } from '../../../openstack/owners/owner-list.ts';
import { asksForException, type RepliesOf } from '../../../openstack/owners/replies.ts';
import type { ListEntry } from '../../names/list-entry.ts';
import { findChosenReply } from '../current-entry.ts';
import type { TrackedNotice } from '../notice-delivery.ts';
import { type NoticeRecords, nightPutOffTo } from '../notice-records.ts';
import { isCertainRestart } from '../outcomes/judge-outcome.ts';
import { comingNights, periodFrom, type RestartNight } from './restart-nights.ts';
import { findCommonRestartTime, type RestartTerms } from './restart-time.ts';
import { SAME_NIGHT_MS } from './revised-dates.ts';

interface NightFacts {
  readonly terms: RestartTerms;
  readonly repliesOf: RepliesOf;
  /** The notices of restarts on the same hypervisor. */
  readonly notices: readonly TrackedNotice[];
  /** Those of all hypervisors, and how many hypervisors a campaign may reboot. */
  readonly restartNotices: NoticeRecords['restartNotices'];
  readonly limit: number;
  /** No campaign reboots the hypervisor in these periods, because of a claim, a pause or an outage. */
  readonly closed: readonly { readonly from: EpochMs; readonly until: EpochMs }[];
}

/** Covers the nights that a notice names after its first one, even with a weekly window. */
const RESERVE_MS = 22 * DAY_MS;

/** `entry` is what has become of the notice. Without `facts`, the configuration is unknown, and no night is offered. */
export function findOpenRestart(
  entry: ListEntry,
  notice: TrackedNotice,
  facts: NightFacts | undefined,
): OpenRestart | undefined {
  if (entry.kind === 'question')
    return { nights: facts ? [entry.from, ...listLaterNights(entry.from, entry.deadline, facts)] : [] };
  if ((entry.kind !== 'restart' && entry.kind !== 'delayed') || notice.entry?.kind !== 'restart')
    return undefined;
  const { from, lastChoice = from } = notice.entry;
  return {
    nights: facts ? listNightsOfRestart(notice, lastChoice, facts) : [],
    announced: { restartAt: toIso(from), deadline: toIso(lastChoice) },
  };
}

/** The first is the time that holds if she chooses none. All servers of a hypervisor stop together. */
function listNightsOfRestart(notice: TrackedNotice, lastChoice: EpochMs, facts: NightFacts): EpochMs[] {
  const together = listNoticesOfSameReboot(notice, facts);
  const chosenByOthers = together
    .filter(({ email }) => mailKey(email ?? '') !== mailKey(notice.email ?? ''))
    .flatMap((other) => findChosenNight(other, facts) ?? []);
  const promised = together.map((one) => Math.max(one.restart!.from, nightPutOffTo(one) ?? 0));
  const intended = Math.max(...promised, ...chosenByOthers);
  const earliest = findCommonRestartTime(intended, together, facts.terms);
  // After the nights of the notices, only those are possible that leave time for a new one.
  const isInTime = (start: EpochMs): boolean =>
    findCommonRestartTime(start, together, facts.terms) - start < SAME_NIGHT_MS;
  const others = listOtherReboots(notice, facts);
  const hasTurn = (start: EpochMs): boolean =>
    others.filter((at) => Math.abs(at - start) < SAME_NIGHT_MS).length < countTurns(start, facts);
  return [earliest, ...listLaterNights(earliest, lastChoice, facts).filter(isInTime).filter(hasTurn)];
}

/** When each of the other hypervisors with announced restarts is to be rebooted. */
function listOtherReboots({ restart }: TrackedNotice, facts: NightFacts): EpochMs[] {
  return [...facts.restartNotices].flatMap(([hypervisor, notices]) => {
    const starts = notices
      .filter(({ entry }) => isCertainRestart(entry))
      .map((one) => Math.max(one.restart!.from, findChosenNight(one, facts) ?? 0));
    return hypervisor === undefined || hypervisor === restart?.hypervisor || starts.length === 0
      ? []
      : Math.max(...starts);
  });
}

/** The limit applies to each run, and a night can have several. */
function countTurns(start: EpochMs, { limit, terms }: NightFacts): number {
  const { cron, zone = 'UTC' } = terms.schedule ?? {};
  const period = {
    after: new Date(start - SAME_NIGHT_MS),
    upTo: new Date(start + SAME_NIGHT_MS - 1),
    most: Infinity,
  };
  return limit * (cron === undefined ? 1 : dueInstants({ cron, zone }, period).length);
}

/**
 * Returns the restart in the night that its owner has chosen, if that lies after the nights of her notice. The next
 * campaign announces it anew.
 */
export function findRenewedRestart(
  entry: ListEntry,
  notice: TrackedNotice,
  facts: NightFacts,
): ListEntry | undefined {
  if (entry.kind !== 'restart' && entry.kind !== 'delayed') return undefined;
  const chosen = findChosenNight(notice, facts);
  if (chosen === undefined || chosen < entry.until) return undefined;
  const from = findCommonRestartTime(chosen, listNoticesOfSameReboot(notice, facts), facts.terms);
  const { until } = periodFrom(listNights(from, from + RESERVE_MS, facts.terms), from);
  return entry.kind === 'restart' ? { ...entry, from, until } : { ...entry, from, until, reason: undefined };
}

/** A notice that has lapsed counts if it was written with hers or later, because it has to be renewed first. */
function listNoticesOfSameReboot(own: TrackedNotice, { notices, terms }: NightFacts): TrackedNotice[] {
  const others = notices.filter(
    ({ entry, restart, at }) => isCertainRestart(entry) && (restart!.until > terms.now || at >= own.at),
  );
  return [own, ...others];
}

/** A request for an exception names no night. */
function findChosenNight(
  { entry, email }: TrackedNotice,
  { repliesOf, terms }: NightFacts,
): EpochMs | undefined {
  const reply = entry && findChosenReply(entry, email, repliesOf);
  return reply === undefined || asksForException(reply, terms.now) ? undefined : reply.time;
}

function listLaterNights(earliest: EpochMs, last: EpochMs, { terms, closed }: NightFacts): EpochMs[] {
  return listNights(earliest, last, terms)
    .map(({ start }) => start)
    .filter((start) => start - earliest >= SAME_NIGHT_MS && start > terms.now && start <= last)
    .filter((start) => !closed.some(({ from, until }) => from <= start && start < until));
}

function listNights(
  from: EpochMs,
  last: EpochMs,
  { schedule = { armed: false } }: RestartTerms,
): RestartNight[] {
  const { cron, zone = 'UTC', window } = schedule;
  const period = { after: new Date(from - 1), upTo: new Date(last), most: Infinity };
  const starts =
    cron === undefined ? [] : dueInstants({ cron, zone }, period).map((start) => start.getTime());
  return cron !== undefined && starts.length === 0 ? [] : comingNights(starts, window, from);
}
