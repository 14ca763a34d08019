/** Computes the stored row of a server after a poll. */

import { compareText } from '../../../common/text/compare-text.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { ExemptNames, GrantLookup } from '../policy/exemptions.ts';
import type { PatchEvidence } from '../polls/read-poll.ts';
import { latestTime } from '../reports/report-times.ts';
import {
  awaitsNotice,
  type FindingOutcome,
  type ServerHistory,
  type TrackedFinding,
} from './finding-history.ts';
import {
  becomesUrgent,
  type MatchedFinding,
  onMissing,
  onSeen,
  onUnconfirmed,
  type PollContext,
  toIsoSeconds,
} from './finding-lifecycle.ts';
import { overdueTimesOf } from './overdue-times.ts';
import { withWaitForNotice } from './owner-periods.ts';
import { keepTimeForReboot, pauseDeadlines } from './postponed-deadlines.ts';
import { renewalFactsOf, standsForNewUpdate } from './renewed-findings.ts';

/** How long resolved findings are kept, so that their owners can be notified. */
const KEPT_MS = 7 * DAY_MS;

/** What a poll says about one server. */
interface PolledServer {
  readonly server: Server;
  readonly isStopped: boolean;
  /** Whether the list would close an open finding that is not in `shown`, but is not trusted yet. */
  readonly isUnconfirmed: (known: TrackedFinding) => boolean;
  readonly evidence: PatchEvidence;
  /** By id: findings that a rule matches. */
  readonly shown: ReadonlyMap<string, MatchedFinding>;
  /** What the poll proves about an open finding that is not in `shown`. */
  readonly outcomeOf: (known: TrackedFinding) => FindingOutcome | undefined;
  readonly exemptAs: ExemptNames | undefined;
  readonly grantOf: GrantLookup;
}

/** Returns `before` itself if nothing is new, and undefined if nothing is left to store. */
export function nextHistory(
  before: ServerHistory | undefined,
  polled: PolledServer,
  pollContext: PollContext,
): ServerHistory | undefined {
  const { cases: oldFindings = [], ...oldFacts } = before ?? {};
  const { evidence, exemptAs, isStopped } = polled;
  const { takenAt } = pollContext;
  const reports = { before, host: evidence.host };
  const renewed = oldFindings.filter(
    (old) => polled.shown.has(old.id) && standsForNewUpdate(old, takenAt, reports),
  );
  const continued = oldFindings.filter((old) => !renewed.includes(old));
  const updated = keepTimeForReboot(updateFindings(continued, polled, pollContext), continued).map(
    (finding) =>
      renewed.some(({ id }) => id === finding.id)
        ? { ...finding, renewedAt: toIsoSeconds(pollContext.now) }
        : finding,
  );
  const pause = { pausedAt: before?.pausedAt, takenAt, lastReport: evidence.host?.lastReport };
  const postponed = isStopped ? pauseDeadlines(updated, pause) : updated;
  const cases = postponed.map((finding) =>
    withMissedDue(withWaitForNotice(finding, pollContext), polled, pollContext),
  );
  const hasOpenFindings = cases.some(({ resolvedAt }) => resolvedAt === undefined);
  const name = evidence.host?.hostname?.toLowerCase() ?? before?.listedAs?.[pollContext.feed];
  const silentSince = updateSilence(before?.silentSince, evidence, pollContext);
  const listedAs = hasOpenFindings ? withFeed(before?.listedAs, pollContext.feed, name) : undefined;
  const superseded = withFeed(before?.superseded, pollContext.feed, evidence.superseded);
  if (cases.length === 0 && silentSince === undefined && superseded === undefined) return undefined;
  const facts = {
    silentSince,
    listedAs,
    superseded,
    exemptAs,
    pausedAt: isStopped && hasOpenFindings ? latestTime([pause.pausedAt, takenAt]) : undefined,
    ...renewalFactsOf(cases, reports),
  };
  const hasSameFindings =
    cases.length === oldFindings.length && cases.every((finding, i) => finding === oldFindings[i]);
  return hasSameFindings && JSON.stringify(facts) === JSON.stringify(oldFacts) ? before : { cases, ...facts };
}

function updateFindings(
  old: readonly TrackedFinding[],
  polled: PolledServer,
  pollContext: PollContext,
): TrackedFinding[] {
  const { server, shown, outcomeOf } = polled;
  const createdMs = Date.parse(server.createdAt);
  const earliestStartMs = Number.isNaN(createdMs) ? 0 : createdMs + pollContext.minAgeMs;
  const kept = old.map((stored) => {
    const shownAgain = shown.get(stored.id);
    if (shownAgain !== undefined)
      return onSeen(
        keepGrantedTime(stored, shownAgain, polled, pollContext),
        shownAgain,
        pollContext,
        earliestStartMs,
      );
    if (stored.resolvedAt !== undefined) return stored;
    if (polled.isUnconfirmed(stored)) return onUnconfirmed(stored, pollContext);
    const outcome = outcomeOf(stored);
    return outcome === undefined ? stored : onMissing(stored, outcome, pollContext);
  });
  const opened: TrackedFinding[] = [];
  for (const matched of shown.values())
    if (!old.some(({ id }) => id === matched.finding.id))
      opened.push(onSeen(undefined, matched, pollContext, earliestStartMs));
  const findings =
    opened.length === 0 ? kept : [...kept, ...opened].toSorted((a, b) => compareText(a.id, b.id));
  return findings.filter((finding) => !isForgotten(finding, pollContext));
}

/** A finding that becomes urgent loses the time that its owner was granted, but was not overdue until then. */
function keepGrantedTime(
  known: TrackedFinding,
  { compiledRule }: MatchedFinding,
  { grantOf }: PolledServer,
  pollContext: PollContext,
): TrackedFinding {
  if (!becomesUrgent(known, compiledRule, pollContext)) return known;
  const grant = grantOf(known, { isUrgent: false });
  const kept = grantOf({ ...known, urgentAt: toIsoSeconds(pollContext.now) }, { isUrgent: true });
  if (grant === undefined || grant.exemption === kept?.exemption) return known;
  return { ...known, due: latestTime([known.due, toIsoSeconds(grant.endsAt)])! };
}

/** Records once that a scan from after the due date shows the finding. Without that, it may have been fixed in time. */
function withMissedDue(
  known: TrackedFinding,
  { evidence: { host }, shown, grantOf }: PolledServer,
  { takenAt }: PollContext,
): TrackedFinding {
  if (known.due > takenAt || awaitsNotice(known) || !shown.has(known.id) || host?.scanFailed) return known;
  const { due: missedDue } = overdueTimesOf(known, { history: { cases: [] }, grantOf });
  const isProven = missedDue <= takenAt && Date.parse(host?.lastReport ?? takenAt) >= Date.parse(missedDue);
  return isProven && known.missedDue !== missedDue ? { ...known, missedDue } : known;
}

function isForgotten({ resolvedAt }: TrackedFinding, { now, reopenMs }: PollContext): boolean {
  return resolvedAt !== undefined && now.getTime() - Date.parse(resolvedAt) > Math.max(reopenMs, KEPT_MS);
}

function updateSilence(
  before: ServerHistory['silentSince'],
  { heard }: PatchEvidence,
  { feed, takenAt, mindsSilence }: PollContext,
): ServerHistory['silentSince'] {
  if (heard === 'unknown') return before;
  return withFeed(before, feed, heard === 'no' && mindsSilence ? (before?.[feed] ?? takenAt) : undefined);
}

type ByFeed = Readonly<Record<string, string>> | undefined;

/** Sets or removes the value of one feed. Undefined if none is left. */
function withFeed(before: ByFeed, feed: string, value: string | undefined): ByFeed {
  if (before?.[feed] === value) return before;
  if (value !== undefined) return { ...before, [feed]: value };
  const { [feed]: _, ...others } = before ?? {};
  return Object.keys(others).length === 0 ? undefined : others;
}
