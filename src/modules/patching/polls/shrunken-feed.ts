/** Detects a patch feed whose list shrank suspiciously, so that missing findings do not count as resolved. */

import { formatCount, formatDuration } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { BreakerRecord } from '../../../core/breakers/breakers.ts';
import type {
  EvaluationInput,
  FeedBaseline,
  FeedShrinkage,
  Histories,
  ShrinkageRule,
  TrackedFinding,
} from '../findings/finding-history.ts';
import { latestTime } from '../reports/report-times.ts';
import { hostName, type MatchedHosts } from './feed-match.ts';
import type { Poll } from './patch-feed.ts';

/** A list that loses this many hosts at its end may be cut off. Losing one is what patching looks like. */
const TAIL_HOSTS = 2;

/** Name of the breaker that stops findings from being resolved because a feed no longer lists them. */
export function feedBreaker(feed: string): string {
  return `feed ${feed}`;
}

/** What the next list is compared with. */
export function baselineOf(
  poll: Poll,
  { nobody }: MatchedHosts,
  renamed: FeedBaseline['renamed'],
): FeedBaseline {
  const { hosts, checkpoint } = poll;
  const newestReport = newestReportIn(poll);
  return {
    hosts: hosts.length,
    listsClean: poll.listsClean,
    tail: hosts.slice(-TAIL_HOSTS).map((host) => hostName(host).toLowerCase()),
    newestReport,
    unmatched: nobody.map((host) => hostName(host).toLowerCase()),
    renamed,
    checkpoint,
  };
}

/** Why a list that claims to be complete is not trusted; undefined if it is. */
export function detectShrinkage(
  previous: Histories,
  input: EvaluationInput,
  { hosts }: MatchedHosts,
): FeedShrinkage | undefined {
  const { poll, servers, doubt: rule, baseline } = input;
  if (rule === undefined || rule.vanishedPercent === 100 || !poll.complete) return undefined;
  const storedFindings = (id: string) => previous.get(id)?.cases ?? [];
  const listedBefore = servers.filter(({ id }) =>
    storedFindings(id).some((finding) => wasListed(finding, poll.feed)),
  );
  const shrinkage = {
    before: listedBefore.length,
    still: listedBefore.filter(({ id }) => hosts.has(id)).length,
  };
  // A feed that has lost its data cannot be told from one whose last servers were all patched on the same day.
  const hasEmptiedAtOnce = poll.hosts.length === 0 && shrinkage.before > 1 && baseline?.hosts !== 0;
  if (poll.leavesWhenPatched) return hasEmptiedAtOnce ? shrinkage : undefined;
  // A single server may leave a list that still has other hosts.
  const tolerated = poll.hosts.length === 0 ? 0 : 1;
  const areAllGone = shrinkage.still === 0 && shrinkage.before > tolerated;
  // A missing server stays in `listedBefore` while it is stopped or ambiguous, so only a list that has changed counts.
  const isListShorter = poll.hosts.length < (baseline?.hosts ?? Infinity);
  if (isSuspicious(shrinkage, rule) || (areAllGone && isListShorter)) return shrinkage;

  if (baseline === undefined) return undefined;
  const isStillShown = (id: string, stored: TrackedFinding) =>
    hosts
      .get(id)
      ?.some(({ findings }) => stored.counted || findings.some((finding) => finding.id === stored.id));
  // The list as a whole is questioned only if trusting it would close a finding.
  const wouldCloseFindings = servers.some(({ id }) =>
    storedFindings(id).some((stored) => stored.seenBy.includes(poll.feed) && !isStillShown(id, stored)),
  );
  return wouldCloseFindings ? compareLists(poll, withoutDeleted(baseline, previous, input), rule) : undefined;
}

function compareLists(poll: Poll, baseline: FeedBaseline, rule: ShrinkageRule): FeedShrinkage | undefined {
  const sizes = { before: baseline.hosts, still: poll.hosts.length };
  if (sizes.still === 0 && sizes.before > 0) return { ...sizes, symptom: 'empty' };
  if (isSuspicious(sizes, rule)) return { ...sizes, symptom: 'short' };
  const hasLostTail =
    baseline.tail.length === TAIL_HOSTS &&
    !poll.hosts.some((host) => baseline.tail.includes(hostName(host).toLowerCase()));
  if (hasLostTail && !poll.endVerified) return { ...sizes, symptom: 'cut off' };
  const olderByMs = Date.parse(baseline.newestReport ?? '') - Date.parse(newestReportIn(poll) ?? '');
  return olderByMs >= DAY_MS ? { ...sizes, symptom: 'older' } : undefined;
}

/** Servers that were deleted from the cloud are expected to leave the list. */
function withoutDeleted(
  baseline: FeedBaseline,
  previous: Histories,
  { poll, servers }: EvaluationInput,
): FeedBaseline {
  const existing = new Set(servers.map(({ id }) => id));
  const deleted = [...previous].flatMap(([id, { listedAs }]) =>
    existing.has(id) ? [] : (listedAs?.[poll.feed] ?? []),
  );
  return {
    ...baseline,
    hosts: baseline.hosts - deleted.length,
    tail: baseline.tail.filter((name) => !deleted.includes(name)),
  };
}

/** Ignores reports from the future, which would make every later list look older. */
export function newestReportIn({ hosts, takenAt }: Poll): string | undefined {
  return latestTime(
    hosts
      .values()
      .map(({ lastReport }) => lastReport)
      .filter((time = '') => time <= takenAt),
  );
}

export function isSuspicious(
  { before, still }: FeedShrinkage,
  { servers, vanishedPercent }: ShrinkageRule,
): boolean {
  return before >= servers && (before - still) * 100 > before * vanishedPercent;
}

/** The breaker to open while the list is suspicious. An operator closes it to confirm the list. */
export function breakerFor(feed: string, shrinkage: FeedShrinkage, now: Date): BreakerRecord {
  return { state: 'open', since: now.toISOString(), why: describeShrinkage(feed, shrinkage) };
}

function describeShrinkage(feed: string, { before, still, silentMs, symptom }: FeedShrinkage): string {
  const sizes = `${plainName(feed)} lists ${formatCount(still, 'host')}, compared with ${before} before`;
  if (symptom === 'cut off') return `${sizes}; the last hosts are missing, so the list may be cut off`;
  if (symptom === 'older')
    return `${plainName(feed)} contains only reports that are older than those in the previous list, so the list may be an old copy`;
  if (symptom !== undefined) return sizes;
  if (silentMs !== undefined)
    return `${plainName(feed)} has had no report from ${before - still} of ${formatCount(before, 'server')} for ${formatDuration(silentMs)}`;
  return `${plainName(feed)} lists ${still} of the ${formatCount(before, 'server')} that it listed before`;
}

/** Findings of kind `silence` do not come from the list. */
function wasListed({ kind, seenBy, missed }: TrackedFinding, feed: string): boolean {
  return kind !== 'silence' && seenBy.includes(feed) && !missed?.[feed]?.polls;
}
