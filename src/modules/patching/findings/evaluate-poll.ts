/** Evaluates every server against the patch policy after a poll of a feed, and computes the rows to store. */

import { type Cooperative } from '../../../common/cooperative.ts';
import { formatCount } from '../../../common/format.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { AT_REST } from '../../openstack/fleet/cloud.ts';
import { resolveExemptNames } from '../policy/exemption-names.ts';
import { grantsBy } from '../policy/exemptions.ts';
import { NOT_REPORTING, UNSUPPORTED_OS, workingTimeOf } from '../policy/policy.ts';
import {
  type CompiledRule,
  compileRules,
  isUnrated,
  type RuleSubject,
  ruleFor,
} from '../policy/policy-rules.ts';
import { hostName, type MatchedHosts, matchHosts } from '../polls/feed-match.ts';
import { detectOutage, withoutSilenced } from '../polls/feed-outage.ts';
import type { Poll, ReportedHost } from '../polls/patch-feed.ts';
import {
  evidenceOf,
  type FeedTraits,
  feedTraitsOf,
  type PatchEvidence,
  silenceOf,
} from '../polls/read-poll.ts';
import { findRenamed, withRenamed } from '../polls/renamed-hosts.ts';
import { baselineOf, detectShrinkage } from '../polls/shrunken-feed.ts';
import { cachedEvaluation, stateOf, tally } from '../reports/server-status.ts';
import type {
  EvaluatedServer,
  EvaluationInput,
  FeedBaseline,
  FeedShrinkage,
  Histories,
  PollEvaluation,
  ServerHistory,
  TrackedFinding,
} from './finding-history.ts';
import {
  createPollContext,
  type MatchedFinding,
  type PollContext,
  stricterRule,
} from './finding-lifecycle.ts';
import { outcomeOf } from './finding-outcome.ts';
import { nextHistory } from './update-history.ts';

/** Servers evaluated before yielding to the event loop. */
const BATCH_SIZE = 500;
const UNRATED = 'the server has a finding whose rating is missing or not recognized';

/**
 * Evaluates every server with one more poll of one feed. `next` holds only the rows that the poll changes; evaluating
 * the same poll again changes nothing. An incomplete poll adds findings and resolves none. It yields every few
 * milliseconds once hosts are matched to servers.
 */
export function* evaluatePoll(
  previous: Histories,
  evaluationInput: EvaluationInput,
): Cooperative<PollEvaluation> {
  const context = yield* prepareEvaluation(previous, evaluationInput);
  const { matched, ambiguous, nobody, doubted, baseline, exemptNames } = context;
  const next = new Map<string, ServerHistory | null>();
  const servers = new Map<string, EvaluatedServer>();
  for (const [n, server] of evaluationInput.servers.entries()) {
    if (n % BATCH_SIZE === 0) yield;
    const before = previous.get(server.id);
    const { row, evaluated } = evaluateServer(server, before, context);
    if (row !== before) next.set(server.id, row ?? null);
    servers.set(server.id, evaluated);
  }
  for (const id of previous.keys()) if (!servers.has(id)) next.set(id, null);
  const hosts = { matched, ambiguous: ambiguous.length, nobody: nobody.length };
  return {
    next,
    servers,
    counts: { ...tally(servers.values(), evaluationInput.now, evaluationInput.reportedAt), hosts },
    doubted,
    baseline,
    warnings: [...exemptNames.warnings, ...warnOfUnaskedFindings([...servers.values()])],
    ambiguous,
    nobody: nobody.map(hostName),
  };
}

interface EvaluationContext extends MatchedHosts {
  readonly evaluationInput: EvaluationInput;
  /** Set if the list has shrunk suspiciously. The poll then counts as incomplete. */
  readonly doubted: FeedShrinkage | undefined;
  readonly baseline: FeedBaseline | undefined;
  readonly exemptNames: ReturnType<typeof resolveExemptNames>;
  readonly pollContext: PollContext;
  /** Those of the policy, and then `siteRules`. */
  readonly compiledRules: readonly CompiledRule[];
  readonly siteRules: readonly CompiledRule[];
  readonly traits: FeedTraits;
  readonly evaluated: ReturnType<typeof cachedEvaluation>;
  readonly grantsOf: ReturnType<typeof grantsBy>;
}

function* prepareEvaluation(previous: Histories, input: EvaluationInput): Cooperative<EvaluationContext> {
  const { policy, exemptions = [], zone, now } = input;
  const matched = matchHosts(input.poll, input.servers, policy.hosts, previous);
  yield;
  const renamed = findRenamed(previous, input, matched);
  const afterRenames = withRenamed(matched, renamed, input.poll.feed);
  const outage = detectOutage(previous, input, afterRenames);
  const afterOutage =
    outage === undefined ? afterRenames : withoutSilenced(afterRenames, outage, input.poll.feed);
  yield;
  const doubted = outage?.shorter ?? detectShrinkage(previous, input, afterRenames);
  const poll = { ...input.poll, complete: input.poll.complete && doubted === undefined };
  const evaluationInput = { ...input, poll };
  const workingTime = workingTimeOf(policy, zone);
  const siteRules = input.siteRules === undefined ? [] : compileRules(input.siteRules, input.risk);
  const compiledRules = [...compileRules(policy, input.risk), ...siteRules];
  const pollContext = createPollContext(evaluationInput, workingTime, compiledRules);
  return {
    evaluationInput,
    doubted,
    baseline: poll.complete ? baselineOf(poll, matched, renamed) : undefined,
    exemptNames: resolveExemptNames(input),
    pollContext,
    compiledRules,
    siteRules,
    evaluated: cachedEvaluation(compiledRules, { now, dueOf: pollContext.dueOf }),
    traits: feedTraitsOf(poll),
    grantsOf: grantsBy([...policy.exemptions, ...exemptions], { now, zone: workingTime.zone }),
    ...afterOutage,
  };
}

/**
 * Returns the row to store for the server, and its evaluation. `shown` holds the findings of this poll that match a
 * rule, and the `cases` of a row are its tracked findings.
 */
function evaluateServer(server: Server, before: ServerHistory | undefined, context: EvaluationContext) {
  const { evaluationInput, hosts, traits, pollContext } = context;
  const leftAlone = whyNotEvaluated(server, context);
  if (leftAlone !== undefined) {
    const evaluated: EvaluatedServer = { id: server.id, state: 'unknown', leftAlone, findings: [] };
    return { row: before, evaluated };
  }
  const reports = hosts.get(server.id) ?? [];
  const whyInconclusive = whyAbsenceProvesNothing(server, reports, context);
  const evidence = evidenceOf(reports, traits, { row: before, doubtful: whyInconclusive !== undefined });
  const { shown, awaitingFix, unrated } = matchRules(server, evidence, context);
  const exemptAs = context.exemptNames.byServer.get(server.id);
  const grantOf = context.grantsOf(server, exemptAs);
  const outcomeContext = { ...traits, rules: context.compiledRules, isSilent: shown.has(NOT_REPORTING) };
  const isStopped = AT_REST.has(server.status);
  const { leavesWhenPatched = false, hosts: listedHosts } = evaluationInput.poll;
  const isUnconfirmed = (finding: TrackedFinding): boolean => {
    if (context.doubted === undefined) return false;
    const ifTrusted = { ...outcomeContext, poll: { ...traits.poll, complete: true } };
    return (
      (leavesWhenPatched && listedHosts.length === 0) || outcomeOf(finding, evidence, ifTrusted) !== undefined
    );
  };
  const row = nextHistory(
    before,
    {
      server,
      isStopped,
      isUnconfirmed,
      evidence,
      shown,
      exemptAs,
      grantOf,
      outcomeOf: (finding) => outcomeOf(finding, evidence, outcomeContext),
    },
    pollContext,
  );

  const findings = (row?.cases ?? []).map((finding) =>
    context.evaluated(finding, { shown: isStopped ? undefined : shown.get(finding.id), grantOf }),
  );
  const unknownReason =
    whyInconclusive ?? (unrated > 0 ? UNRATED : whyUnknown(evidence, evaluationInput.poll));
  const stateByFindings = stateOf(findings, unknownReason);
  const state = awaitingFix > 0 && stateByFindings !== 'not-reporting' ? 'vulnerable' : stateByFindings;
  const evaluated: EvaluatedServer = {
    id: server.id,
    state,
    stopped: isStopped ? true : undefined,
    exposure: evaluationInput.risk?.exposureOf?.(server),
    report: evidence.host && summarizeReport(evidence.host),
    unknown: state === 'unknown' ? unknownReason : undefined,
    findings,
    awaitingFix: awaitingFix > 0 ? awaitingFix : undefined,
    unrated: unrated > 0 ? unrated : undefined,
  };
  return { row, evaluated };
}

/** Finds the rule for each finding of the server, and counts the serious findings that have none. */
function matchRules(
  server: Server,
  evidence: PatchEvidence,
  { compiledRules, siteRules, evaluationInput, pollContext }: EvaluationContext,
): { shown: ReadonlyMap<string, MatchedFinding>; awaitingFix: number; unrated: number } {
  const shown = new Map<string, MatchedFinding>();
  let [awaitingFix, unrated] = [0, 0];
  const risk = { exposure: evaluationInput.risk?.exposureOf?.(server), kev: evaluationInput.risk?.kev };
  const silence = AT_REST.has(server.status) ? undefined : silenceOf(evidence, evaluationInput.poll);
  for (const subject of silence === undefined ? evidence.subjects : [...evidence.subjects, silence]) {
    const { finding, kind, counted } = subject;
    if (shown.has(finding.id)) continue;
    const [own, ofSite] = [ruleFor(subject, compiledRules, risk), ruleFor(subject, siteRules, risk)];
    const compiledRule = own && ofSite ? stricterRule(finding, own, ofSite, pollContext) : own;
    if (compiledRule !== undefined) shown.set(finding.id, { finding, kind, counted, compiledRule });
    // No update will come, so the server is not patched even if the policy sets no deadline for this.
    else if (finding.id === UNSUPPORTED_OS) awaitingFix += 1;
    else if (finding.noFix && ruleFor(withFix(subject), compiledRules, risk) !== undefined) awaitingFix += 1;
    else if (isUnrated(subject, compiledRules)) unrated += 1;
  }
  return { shown, awaitingFix, unrated };
}

function withFix({ finding, kind }: RuleSubject): RuleSubject {
  const { noFix: _, ...fixable } = finding;
  return { finding: fixable, kind };
}

/** Operators hear of the findings that owners are not asked about, although they may be serious. */
function warnOfUnaskedFindings(servers: readonly EvaluatedServer[]): string[] {
  const warnOf = (key: 'awaitingFix' | 'unrated', clause: string) => {
    const counts = servers.flatMap((server) => server[key] ?? []);
    const total = counts.reduce((sum, count) => sum + count, 0);
    const findings = formatCount(total, 'finding');
    return counts.length === 0
      ? []
      : [`owners are not notified of ${findings} on ${formatCount(counts.length, 'server')} ${clause}`];
  };
  return [
    ...warnOf('awaitingFix', 'for which no fix is available'),
    ...warnOf(
      'unrated',
      'whose rating is missing or not recognized; to include them, add a rule with `severity: [unknown]`',
    ),
  ];
}

function summarizeReport({ hostname, os, kernel, unexamined, scanFailed, lastReport }: ReportedHost) {
  return { hostname, os, kernel, unexamined, scanFailed, lastReport };
}

function whyNotEvaluated(
  { createdAt }: Server,
  { evaluationInput: { now, policy }, pollContext: { minAgeMs } }: EvaluationContext,
): string | undefined {
  const ageMs = now.getTime() - Date.parse(createdAt);
  return ageMs < minAgeMs ? `the server is younger than ${policy.minServerAge}` : undefined;
}

function whyAbsenceProvesNothing(
  { id, status }: Server,
  reports: readonly ReportedHost[],
  { doubts }: EvaluationContext,
): string | undefined {
  if (reports.length > 0) return undefined;
  if (AT_REST.has(status)) return 'the server is not running, so it cannot report';
  return status === 'UNKNOWN'
    ? 'the Nova cell of the server is not responding, so the server cannot be matched to a host in the feed'
    : doubts.get(id);
}

/** Why the state of a server is unknown, if it is. */
function whyUnknown({ host, heard }: PatchEvidence, poll: Poll): string | undefined {
  if (heard === 'yes') return undefined;
  if (host?.scanFailed) return `the scanner of ${poll.feed} could not log in`;
  if (host?.unexamined) return `${poll.feed} does not show that the packages of the server were examined`;
  if (heard === 'no' || (poll.partOfCloud && poll.complete))
    return host === undefined
      ? `${poll.feed} does not list the server`
      : `${poll.feed} lists the server without a report`;
  if (!poll.complete) return `${poll.feed} returned an incomplete list that does not include the server`;
  return `${poll.feed} lists only servers with findings, so this server either has none or is not reporting`;
}
