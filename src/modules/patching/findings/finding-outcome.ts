/** Decides whether a finding that is missing from a poll can be closed, and with which outcome. */

import { PENDING_UPDATES, REBOOT_REQUIRED } from '../policy/policy.ts';
import { type CompiledRule, type RuleSubject, severityOf } from '../policy/policy-rules.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';
import type { FeedTraits, PatchEvidence } from '../polls/read-poll.ts';
import type { FindingOutcome, TrackedFinding } from './finding-history.ts';

interface OutcomeContext extends FeedTraits {
  readonly rules: readonly CompiledRule[];
  /** The server has not reported for longer than the policy allows. */
  readonly isSilent: boolean;
}

/** For an open finding that the poll lacks, or that no rule matches. Undefined if the poll proves nothing. */
export function outcomeOf(
  known: TrackedFinding,
  evidence: PatchEvidence,
  context: OutcomeContext,
): FindingOutcome | undefined {
  const { poll, rules } = context;
  if (!poll.complete || evidence.doubtful) return undefined;
  const listed = evidence.subjects.find(({ finding }) => finding.id === known.id);
  if (listed !== undefined) return hasLostRating(known, listed, rules) ? undefined : 'withdrawn';
  if (known.adopted || poll.withdrawn?.includes(known.id)) return 'withdrawn';
  const { host, heard } = evidence;
  if (poll.countsOnly && !known.counted) return undefined;
  if (host?.scanFailed) return undefined;
  if (host === undefined || host.unexamined) return poll.listsClean ? undefined : 'unlisted';
  if (heard !== 'yes') return undefined;
  const isNewer = hasReportedSince(known, host, context);
  // Without a new report, a silence ends only because the server was stopped or the rule has changed.
  if (known.kind === 'silence' && !isNewer && host.lastReport !== undefined) return 'withdrawn';
  return isNewer && !context.isSilent ? outcomeInReport(known, host, context) : undefined;
}

function outcomeInReport(
  { id, counted }: TrackedFinding,
  host: ReportedHost,
  { poll }: FeedTraits,
): FindingOutcome | undefined {
  if (counted && id === REBOOT_REQUIRED) return host.rebootRequired === false ? 'fixed' : undefined;
  if (counted && id === PENDING_UPDATES) return host.securityUpdates === 0 ? 'fixed' : undefined;
  // A list that breaks off between two rows leaves its last host with only some of its findings.
  const mayBeCut = !counted && !poll.endVerified && host === poll.hosts.at(-1) && host.findings.length > 0;
  return mayBeCut ? 'unlisted' : 'fixed';
}

/** In a feed without report times, each list counts as a new report. */
function hasReportedSince(
  { since, reopenedAt = since }: TrackedFinding,
  { lastReport }: ReportedHost,
  { tellsLastReport }: FeedTraits,
): boolean {
  return lastReport === undefined ? !tellsLastReport : Date.parse(lastReport) > Date.parse(reopenedAt);
}

/** Its rule asks for tags or a score, which the list no longer has in a form that is understood. The risk is the same. */
function hasLostRating(
  known: TrackedFinding,
  { finding }: RuleSubject,
  rules: readonly CompiledRule[],
): boolean {
  const { tags, severity, scoreMin } = rules.find(({ key }) => key === known.rule)?.rule.match ?? {};
  const [isUntagged, isUnscored] = [finding.tags.length === 0, finding.score === undefined];
  return (
    (tags !== undefined && isUntagged) ||
    (scoreMin !== undefined && isUnscored) ||
    (severity?.includes('unknown') === false && severityOf(finding) === 'unknown')
  );
}
