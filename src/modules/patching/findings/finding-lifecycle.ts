/** State transitions of a stored finding when a poll shows it and when one does not. */
import { durationMs } from '../../../common/time/duration.ts';
import type { WorkingTime } from '../../../common/time/working-time.ts';
import { longestSilence } from '../policy/policy.ts';
import { type CompiledRule, cachedDueDates, type RuleSubject } from '../policy/policy-rules.ts';
import type { Finding } from '../polls/patch-feed.ts';
import {
  type EvaluationInput,
  type FindingOutcome,
  isUrgent,
  type TrackedFinding,
} from './finding-history.ts';
import { packageToUpdate } from './kernel-packages.ts';
import { isFlagOrCount } from './renewed-findings.ts';

/**
 * Equal findings share one object to save memory. The search for an equal one is limited, because each young server
 * has its own start of the grace period, and so its own variant.
 */
const MAX_SHARED_VARIANTS = 16;

/** A finding in a poll, with the rule that matches it. */
export interface MatchedFinding extends Pick<RuleSubject, 'finding' | 'kind'> {
  readonly compiledRule: CompiledRule;
  /** See `TrackedFinding.counted`. */
  readonly counted: boolean;
}

/** Values shared by all servers at one poll. */
export interface PollContext {
  readonly feed: string;
  /** Only `feed`, as a shared array. */
  readonly seenBy: readonly string[];
  /** ISO 8601 in UTC. */
  readonly takenAt: string;
  readonly complete: boolean;
  readonly now: Date;
  /** Younger servers are skipped. */
  readonly minAgeMs: number;
  /** The policy has a rule about servers that do not report. */
  readonly mindsSilence: boolean;
  readonly resolveAfter: number;
  /** The keys of the rules whose findings are not urgent. */
  readonly usualRules: ReadonlySet<string>;
  /** By the key of a rule: whether its due dates wait for the first notice. A run cannot loosen the site's rule. */
  readonly waitsForNotice: ReadonlyMap<string, boolean>;
  /** A resolved finding that returns within this time keeps its due date. */
  readonly reopenMs: number;
  /** The due date for a start and a rule; cached. */
  readonly dueOf: (start: string, compiledRule: CompiledRule) => string;
  /** The findings that this poll has opened, by id, so that equal ones share one object. */
  readonly opened: Map<string, OpenedFinding[]>;
}

interface OpenedFinding {
  readonly tracked: TrackedFinding;
  readonly lastDay: string | undefined;
}

export function createPollContext(
  { poll, policy, now }: Pick<EvaluationInput, 'poll' | 'policy' | 'now'>,
  time: WorkingTime,
  rules: readonly CompiledRule[],
): PollContext {
  const byKey = Map.groupBy(rules, ({ key }) => key);
  return {
    opened: new Map(),
    feed: poll.feed,
    seenBy: [poll.feed],
    takenAt: toIsoSeconds(new Date(poll.takenAt)),
    complete: poll.complete,
    now,
    minAgeMs: durationMs(policy.minServerAge),
    mindsSilence: longestSilence(policy) !== undefined,
    usualRules: new Set(rules.filter((rule) => !isUrgent(rule)).map(({ key }) => key)),
    resolveAfter: policy.resolve.afterCompletePolls,
    reopenMs: durationMs(policy.reopenKeepsClock),
    waitsForNotice: new Map(
      byKey
        .entries()
        .map(([key, alike]) => [key, alike.every(({ clockStart }) => clockStart === 'firstNotice')]),
    ),
    dueOf: cachedDueDates(time),
  };
}

/**
 * Returns the finding after a poll that shows it, or `before` itself if nothing is new. Its grace period starts no
 * sooner than `earliestStartMs`. Applying the same poll again changes nothing.
 */
export function onSeen(
  before: TrackedFinding | undefined,
  shown: MatchedFinding,
  pollContext: PollContext,
  earliestStartMs: number,
): TrackedFinding {
  if (before === undefined || isClosedForGood(before, pollContext))
    return openFinding(shown, pollContext, earliestStartMs);
  const updated = withUrgency(
    withRule(withPackage(withoutAdoption(before), shown.finding), shown, pollContext),
    shown,
  );
  if (updated.resolvedAt !== undefined) {
    const { resolvedAt: _, outcome: _outcome, ...open } = updated;
    return { ...open, reopenedAt: pollContext.takenAt, seenBy: pollContext.seenBy };
  }
  const seen = withoutMissed(updated, pollContext);
  return seen.seenBy.includes(pollContext.feed)
    ? seen
    : { ...seen, seenBy: [...seen.seenBy, pollContext.feed] };
}

/**
 * The finding after a complete poll that does not show it although it would. Several such polls in a row close it,
 * once no other feed shows it; the same poll counts once. Returns `before` itself if nothing is new.
 */
export function onMissing(
  before: TrackedFinding,
  outcome: FindingOutcome,
  pollContext: PollContext,
): TrackedFinding {
  const { feed, takenAt, resolveAfter } = pollContext;
  const missed = before.missed?.[feed];
  const lastCountedAt = missed?.at ?? before.reopenedAt ?? before.since;
  // A list that has been confirmed may be the very one that was in doubt.
  const isNew = takenAt > lastCountedAt || (missed?.polls === 0 && takenAt === lastCountedAt);
  if (!before.seenBy.includes(feed) || !isNew) return before;
  const polls = (missed?.polls ?? 0) + 1;
  const since = missed?.since ?? missed?.at;
  const isFixed = isFlagOrCount(before) && outcome === 'fixed' ? true : missed?.isFixed;
  if (polls < resolveAfter)
    return { ...before, missed: { ...before.missed, [feed]: { polls, at: takenAt, since, isFixed } } };
  const otherFeeds = before.seenBy.filter((name) => name !== feed);
  const withoutThisFeed = { ...withoutMissed(before, pollContext), seenBy: otherFeeds };
  return otherFeeds.length > 0 ? withoutThisFeed : { ...withoutThisFeed, resolvedAt: takenAt, outcome };
}

/** Notes when a list that awaits confirmation first lacked the finding, because a later closure dates from then. */
export function onUnconfirmed(before: TrackedFinding, { feed, takenAt }: PollContext): TrackedFinding {
  if (!before.seenBy.includes(feed) || before.missed?.[feed] !== undefined) return before;
  // An old copy of the list says nothing about a later finding.
  if (takenAt <= (before.reopenedAt ?? before.since)) return before;
  return { ...before, missed: { ...before.missed, [feed]: { polls: 0, at: takenAt } } };
}

/** A rule that the site has edited has a new key, which does not show that a finding has changed. */
export function becomesUrgent(
  known: TrackedFinding,
  rule: CompiledRule,
  { usualRules }: PollContext,
): boolean {
  return isUrgent(rule) && usualRules.has(known.rule);
}

/** ISO 8601 without milliseconds, as stored in rows. */
export function toIsoSeconds(instant: Date): string {
  return `${instant.toISOString().slice(0, 19)}Z`;
}

function withoutAdoption(known: TrackedFinding): TrackedFinding {
  if (known.adopted === undefined) return known;
  const { adopted: _, ...rest } = known;
  return rest;
}

function withUrgency(known: TrackedFinding, { compiledRule }: MatchedFinding): TrackedFinding {
  const hasUrgentRule = isUrgent(compiledRule) ? true : undefined;
  return hasUrgentRule === known.hasUrgentRule ? known : { ...known, hasUrgentRule };
}

/** A poll that names no package leaves the known one, because Pakiti's lookup of packages may fail. */
function withPackage(known: TrackedFinding, finding: Finding): TrackedFinding {
  const name = packageToUpdate(finding) ?? known.package;
  return name === known.package ? known : { ...known, package: name };
}

/** Whether the finding was closed too long ago to reopen with its old due date. */
function isClosedForGood({ resolvedAt }: TrackedFinding, { takenAt, reopenMs }: PollContext): boolean {
  return resolvedAt !== undefined && Date.parse(takenAt) - Date.parse(resolvedAt) > reopenMs;
}

function openFinding(
  { finding, kind, compiledRule, counted }: MatchedFinding,
  pollContext: PollContext,
  earliestStartMs: number,
): TrackedFinding {
  const since = pollContext.takenAt;
  const start = findGraceStart(finding, compiledRule, since, earliestStartMs);
  const name = packageToUpdate(finding);
  const variants = pollContext.opened.get(finding.id) ?? [];
  const equalVariant = variants.find(
    ({ tracked, lastDay }) =>
      tracked.rule === compiledRule.key &&
      tracked.kind === kind &&
      tracked.package === name &&
      (tracked.start ?? since) === start &&
      (tracked.counted ?? false) === counted &&
      lastDay === compiledRule.lastDay,
  );
  if (equalVariant !== undefined) return equalVariant.tracked;
  const tracked: TrackedFinding = {
    id: finding.id,
    kind,
    package: name,
    since,
    start: start === since ? undefined : start,
    rule: compiledRule.key,
    due: pollContext.dueOf(start, compiledRule),
    unnotified: pollContext.waitsForNotice.get(compiledRule.key) ? { from: since } : undefined,
    hasUrgentRule: isUrgent(compiledRule) ? true : undefined,
    seenBy: pollContext.seenBy,
    counted: counted ? true : undefined,
  };
  if (variants.length < MAX_SHARED_VARIANTS)
    pollContext.opened.set(finding.id, [...variants, { tracked, lastDay: compiledRule.lastDay }]);
  return tracked;
}

/** The rule that would give a new finding the earlier deadline, or else `own`. */
export function stricterRule(
  finding: Finding,
  own: CompiledRule,
  other: CompiledRule,
  { dueOf, takenAt }: PollContext,
): CompiledRule {
  const dueUnder = (rule: CompiledRule): string => dueOf(findGraceStart(finding, rule, takenAt, 0), rule);
  const waitsLess = own.clockStart === 'firstNotice' && other.clockStart !== 'firstNotice';
  return dueUnder(other) < dueUnder(own) || (waitsLess && dueUnder(other) === dueUnder(own)) ? other : own;
}

/** An advisory's grace period does not start before the server existed long enough, nor in the future. */
function findGraceStart(
  { advisedAt }: Finding,
  { clockStart }: CompiledRule,
  since: string,
  earliestStartMs: number,
): string {
  const advised = Date.parse(clockStart === 'advisory' ? (advisedAt ?? '') : '');
  if (Number.isNaN(advised)) return since;
  const start = Math.max(advised, earliestStartMs);
  return start < Date.parse(since) ? toIsoSeconds(new Date(start)) : since;
}

/**
 * Applies a changed rule. A longer grace period counts from the start that the rule sets. A shorter one counts from
 * now, so that nothing becomes due in the past: the poll of a file may be days older than the change of risk.
 * Installing the fix never shortens the time.
 */
function withRule(
  before: TrackedFinding,
  { kind, compiledRule }: MatchedFinding,
  pollContext: PollContext,
): TrackedFinding {
  if (before.rule === compiledRule.key) return before.kind === kind ? before : { ...before, kind };
  const now = toIsoSeconds(pollContext.now);
  const ruled = {
    ...before,
    kind,
    rule: compiledRule.key,
    ...(becomesUrgent(before, compiledRule, pollContext) && { urgentAt: now }),
  };
  const starts = { advisory: before.start, firstSeen: before.since, firstNotice: before.periodStart };
  const dueFromStart = pollContext.dueOf(starts[compiledRule.clockStart] ?? before.since, compiledRule);
  if (dueFromStart >= before.due) return { ...ruled, due: dueFromStart };
  const dueFromNow = pollContext.dueOf(now, compiledRule);
  const hasInstalledFix = before.kind !== 'reboot' && compiledRule.rule.match.rebootRequired === true;
  if (dueFromNow >= before.due || hasInstalledFix) return ruled;
  return { ...ruled, due: dueFromNow, worseAt: now };
}

/** Returns the finding itself if the feed has not missed it. */
function withoutMissed(before: TrackedFinding, { feed }: PollContext): TrackedFinding {
  if (before.missed?.[feed] === undefined) return before;
  const { missed, ...rest } = before;
  const { [feed]: _, ...others } = missed;
  return Object.keys(others).length === 0 ? rest : { ...rest, missed: others };
}
