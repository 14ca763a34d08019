/** Matches findings with the rules of the patch policy. */

import { shortHash } from '../../../common/text/short-hash.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import { durationMs, MINUTE_MS } from '../../../common/time/duration.ts';
import { instantOf } from '../../../common/time/local-time.ts';
import { endOfWork, parseGrace, type WorkingTime } from '../../../common/time/working-time.ts';
import type { Finding } from '../polls/patch-feed.ts';
import type { Exposure } from './exposure.ts';
import { type FindingKind, type Policy, type Rule, type RuleSet, rulesOf } from './policy.ts';
import { followsOutsideDeadline } from './policy-presets.ts';
import { graceHours, type Severity } from './rule-schema.ts';
import { CVE_ID, exploitedIn, type KevList, type VulnerabilityFacts } from './vulnerabilities.ts';

/** A finding with everything that rules can match. */
export interface RuleSubject {
  readonly finding: Finding;
  readonly kind: FindingKind;
  /** How long the server has not reported; only for kind `silence`. */
  readonly silentMs?: number;
}

/** A rule with its defaults filled in, ready to match findings. */
export interface CompiledRule {
  readonly rule: Rule;
  /** Readable form: `tags EGI-Critical: 7d from advisory`. It does not tell `firstNotice` from `firstSeen`. */
  readonly text: string;
  /** Short hash of `text`. */
  readonly key: string;
  readonly clockStart: NonNullable<Policy['clockStart']>;
  readonly fits: (subject: RuleSubject, exposure?: Exposure) => boolean;
  readonly isExploited: (findingId: string) => boolean;
  /** CISA's due date for the finding that it has matched, if the rule asks for that. */
  readonly lastDay?: string;
}

const RATING_WORDS: readonly (readonly [RegExp, Severity])[] = [
  [/(?<!non-?|not )critical$/i, 'critical'],
  [/(?:high|(?<!un)important)$/i, 'high'],
  [/(?:medium|moderate)$/i, 'medium'],
  [/(?:low|negligible|unimportant|^info|^informational|^log)$/i, 'low'],
];

/** In order: the first that matches a finding applies. */
export function compileRules(
  policy: RuleSet,
  { kev, assessments, epss }: VulnerabilityFacts = {},
): CompiledRule[] {
  const isExploited = exploitedIn(kev, policy.kev);
  return rulesOf(policy).map((rule): CompiledRule => {
    const clockStart =
      rule.clockStart ??
      policy.clockStart ??
      (followsOutsideDeadline(rule, policy.preset) ? 'firstSeen' : 'firstNotice');
    const from = clockStart === 'advisory' ? 'from advisory' : 'from first seen';
    const text = `${formatMatch(rule.match)}: ${rule.grace} ${from}${rule.kevDueDate ? ' or by the KEV due date' : ''}`;
    const fitsFinding = matcherFor(rule.match, isExploited);
    const fitsAssessment = assessmentTest(rule.match, assessments);
    const { exposed, epssMin } = rule.match;
    const fits: CompiledRule['fits'] = (subject, exposure) =>
      (exposed === undefined || exposed === (exposure?.state !== 'internal')) &&
      (epssMin === undefined || (epss?.scores[subject.finding.id] ?? -1) >= epssMin) &&
      fitsFinding(subject) &&
      fitsAssessment(subject);
    return { rule, text, key: shortHash(text), clockStart, fits, isExploited };
  });
}

/** The first rule that matches a finding on a server with this exposure. */
export function ruleFor(
  subject: RuleSubject,
  rules: readonly CompiledRule[],
  { exposure, kev }: { readonly exposure: Exposure | undefined; readonly kev: KevList | undefined },
): CompiledRule | undefined {
  const found = rules.find(({ fits }) => fits(subject, exposure));
  const lastDay = found?.rule.kevDueDate ? kev?.cves[subject.finding.id.toUpperCase()] : undefined;
  return found && lastDay ? { ...found, lastDay } : found;
}

/** The end of the grace period. A `lastDay` shortens it, but leaves time until the day after `start`. */
export function dueDateOf(start: Date, { rule: { grace }, lastDay }: CompiledRule, time: WorkingTime): Date {
  const hours = graceHours(grace);
  const due =
    hours === undefined
      ? endOfWork(start, parseGrace(grace)!, time).getTime()
      : start.getTime() + hours * 60 * MINUTE_MS;
  if (lastDay === undefined) return new Date(due);
  const last = instantOf(Date.parse(`${lastDay}T${time.to}:00Z`), time.zone);
  const nextDay = endOfWork(start, { count: 1, working: false }, time).getTime();
  return new Date(Math.min(due, Math.max(last, nextDay)));
}

/** Returns `dueDateOf` with a cache, for times as they are stored. */
export function cachedDueDates(time: WorkingTime): (start: string, compiledRule: CompiledRule) => string {
  const dueDates = new Map<string, string>();
  return (start, compiledRule) =>
    dueDates.getOrInsertComputed(
      `${compiledRule.key} ${compiledRule.lastDay} ${start}`,
      () => `${dueDateOf(new Date(start), compiledRule, time).toISOString().slice(0, 19)}Z`,
    );
}

/** For lists and metrics. A stored finding has no rule once the policy has lost it. */
export function ruleName(rule: Rule | undefined): string {
  return rule === undefined ? 'removed rule' : (rule.name ?? formatMatch(rule.match));
}

/** The scanner's rating, else by score in the ranges of CVSS 3.1, else by the worst tag that is understood. */
export function severityOf({ severity, score, tags }: Finding): Severity {
  if (severity !== undefined) return severity;
  if (score !== undefined) {
    if (score >= 9) return 'critical';
    if (score >= 7) return 'high';
    return score >= 4 ? 'medium' : 'low';
  }
  return tags.map(severityNamed).find((named) => named !== undefined) ?? 'unknown';
}

/** By the last word of a rating: `EGI-Critical`, Red Hat's `Important`. Undefined if it is not understood. */
export function severityNamed(rating: string): Severity | undefined {
  return RATING_WORDS.find(([word]) => word.test(rating))?.[1];
}

/** Whether a rule could have matched the finding if its rating were understood. */
export function isUnrated({ finding, kind }: RuleSubject, rules: readonly CompiledRule[]): boolean {
  const byRating = ({ rule: { match } }: CompiledRule) => match.severity ?? match.scoreMin ?? match.tags;
  return kind === 'advisory' && severityOf(finding) === 'unknown' && rules.some(byRating);
}

function matcherFor(match: Rule['match'], isExploited: (id: string) => boolean): CompiledRule['fits'] {
  const { tags, severity, scoreMin, kev, rebootRequired, pendingSecurity, notReportingFor } = match;
  const silentMs = notReportingFor === undefined ? undefined : durationMs(notReportingFor);
  const hasPackage = packageTest(match.package);
  // Feeds are inconsistent about case.
  const wanted = tags && new Set(tags.map((tag) => tag.toLowerCase()));
  return ({ finding, kind, silentMs: silent = -1 }) =>
    (silentMs === undefined ? kind !== 'silence' : silent >= silentMs) &&
    (match.fixAvailable ?? true) === (finding.noFix === undefined) &&
    (pendingSecurity === undefined || kind === 'updates') &&
    (rebootRequired === undefined || rebootRequired === (kind === 'reboot')) &&
    (kev === undefined || kev === isExploited(finding.id)) &&
    (wanted === undefined || finding.tags.some((tag) => wanted.has(tag.toLowerCase()))) &&
    (severity === undefined || (isAdvisory(finding, kind) && severity.includes(severityOf(finding)))) &&
    (scoreMin === undefined || (finding.score ?? -1) >= scoreMin) &&
    (hasPackage(finding.package) || (finding.packages?.some(hasPackage) ?? false));
}

function assessmentTest(
  { automatable, impact }: Rule['match'],
  assessments: VulnerabilityFacts['assessments'],
): CompiledRule['fits'] {
  if (automatable === undefined && impact === undefined) return () => true;
  return ({ finding, kind }) => {
    const known = assessments?.get(finding.id.toUpperCase());
    return (
      isAdvisory(finding, kind) &&
      (automatable?.includes(known?.automatable ?? 'unknown') ?? true) &&
      (impact?.includes(known?.impact ?? 'unknown') ?? true)
    );
  };
}

/** Pending updates or a reboot without an advisory have no severity, so not even `unknown` matches them. */
function isAdvisory({ id, tags, score, advisedAt }: Finding, kind: FindingKind): boolean {
  return (
    kind === 'advisory' ||
    tags.length > 0 ||
    score !== undefined ||
    advisedAt !== undefined ||
    CVE_ID.test(id)
  );
}

/** Caches by package name: names are few, findings many. */
function packageTest(patterns: readonly string[] | undefined): (name: string | undefined) => boolean {
  if (patterns === undefined) return () => true;
  const known = new Map<string | undefined, boolean>([[undefined, false]]);
  return (name) => {
    const seen = known.get(name);
    if (seen !== undefined || name === undefined) return seen ?? false;
    const fits = patterns.some((pattern) => matchesWildcard(name, pattern));
    known.set(name, fits);
    return fits;
  };
}

function formatMatch(match: Rule['match']): string {
  const parts = Object.entries(match).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [value === true ? key : `${key} ${Array.isArray(value) ? value.join(' or ') : String(value)}`];
  });
  return parts.length === 0 ? 'anything' : parts.join(', ');
}
