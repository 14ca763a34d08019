/** Extracts from a poll what it says about one server: its findings, and whether it reports. */

import type { ServerHistory } from '../findings/finding-history.ts';
import { NOT_REPORTING, PENDING_UPDATES, REBOOT_REQUIRED } from '../policy/policy.ts';
import type { RuleSubject } from '../policy/policy-rules.ts';
import { isEarlierReport, latestTime } from '../reports/report-times.ts';
import { mergeFeedHosts } from './merge-hosts.ts';
import type { Finding, Poll, ReportedHost } from './patch-feed.ts';

/** What the feed reports in general, which decides what a missing value means. */
export interface FeedTraits {
  readonly poll: Poll;
  readonly tellsLastReport: boolean;
}

interface ReportingState {
  /** The server's most recent entry in the feed, if any. */
  readonly host?: ReportedHost;
  /** Since when it has not reported (ms since 1970); absent if it does report or this is unknown. */
  readonly silentFrom?: number;
  /** Whether the server reports. `no`: the feed would list it if it did. */
  readonly heard: 'yes' | 'no' | 'unknown';
}

export interface PatchEvidence extends ReportingState {
  /** The server's findings, before rules are applied. */
  readonly subjects: readonly (RuleSubject & { readonly counted: boolean })[];
  /** Another host may be this server, or the server cannot report: a missing finding proves nothing. */
  readonly doubtful: boolean;
  /** See `ServerHistory.superseded`. */
  readonly superseded: string | undefined;
}

export function feedTraitsOf(poll: Poll): FeedTraits {
  return { poll, tellsLastReport: poll.hosts.some(({ lastReport }) => isTime(lastReport)) };
}

interface SilenceContext {
  /** What earlier polls have stored about the server. */
  readonly row: ServerHistory | undefined;
  /** Another host in the poll may be this server, so a missing finding proves nothing. */
  readonly doubtful: boolean;
}

/** Whether the server reports to the feed. `hosts`: the server's entries in the poll. */
export function reportingOf(
  hosts: readonly ReportedHost[],
  traits: FeedTraits,
  context: SilenceContext,
): ReportingState {
  const { poll } = traits;
  const host = newestOf(hosts, poll);
  const heard = whetherHeard(host, traits, context);
  const missedSince = heard === 'no' ? (context.row?.silentSince?.[poll.feed] ?? poll.takenAt) : undefined;
  const silentFrom = isTime(host?.lastReport) && !host.scanFailed ? host.lastReport : missedSince;
  return {
    ...(host && { host }),
    ...(silentFrom !== undefined && { silentFrom: Date.parse(silentFrom) }),
    heard,
  };
}

function whetherHeard(
  host: ReportedHost | undefined,
  { poll, tellsLastReport }: FeedTraits,
  { row, doubtful }: SilenceContext,
): ReportingState['heard'] {
  if (host?.scanFailed) return 'no';
  if (host?.unexamined) return 'unknown';
  if (host !== undefined && !(tellsLastReport && isBare(host))) return 'yes';
  if (!poll.complete || !poll.listsClean || doubtful) return 'unknown';
  const isExpected = !poll.partOfCloud || row?.cases.some(({ seenBy }) => seenBy.includes(poll.feed));
  return isExpected ? 'no' : 'unknown';
}

/**
 * As `reportingOf`, with the server's findings. Ignores superseded reports: Pakiti keeps the last report from
 * an earlier name or address, which is the only one listed once the server is patched.
 */
export function evidenceOf(
  hosts: readonly ReportedHost[],
  traits: FeedTraits,
  about: SilenceContext,
): PatchEvidence {
  const { allCurrent, feed } = traits.poll;
  const superseded = about.row?.superseded?.[feed];
  const current = hosts.filter(
    ({ lastReport }) => allCurrent || lastReport === undefined || lastReport > (superseded ?? ''),
  );
  const reporting = reportingOf(current, traits, about);
  const { host } = reporting;
  const replaced = hosts
    .flatMap(({ lastReport, supersedes }) => [lastReport, supersedes])
    .filter((time) => time !== undefined && (host === undefined || isEarlierReport(time, host.lastReport)));
  const isDeleted = current.length === hosts.length && traits.poll.complete && !about.doubtful;
  return {
    ...reporting,
    subjects: host === undefined ? [] : subjectsOf(host, about.row?.cases ?? []),
    doubtful: about.doubtful,
    superseded: allCurrent ? undefined : latestTime(isDeleted ? replaced : [...replaced, superseded]),
  };
}

/** The finding that a server does not report; undefined if it does. */
export function silenceOf(
  { silentFrom }: PatchEvidence,
  { takenAt }: Pick<Poll, 'takenAt'>,
): (RuleSubject & { counted: true }) | undefined {
  if (silentFrom === undefined) return undefined;
  const silentMs = Date.parse(takenAt) - silentFrom;
  return { finding: { id: NOT_REPORTING, tags: [] }, kind: 'silence', silentMs, counted: true };
}

/** An id keeps the spelling under which it is stored: `rhsa-2026:1` is not a new finding after `RHSA-2026:1`. */
function spelledAs(known: readonly { id: string }[], finding: Finding): Finding {
  if (finding.id.startsWith('CVE-') || known.some(({ id }) => id === finding.id)) return finding;
  const same = known.find(({ id }) => id.toUpperCase() === finding.id.toUpperCase());
  return same === undefined ? finding : { ...finding, id: same.id };
}

function subjectsOf(host: ReportedHost, known: readonly { id: string }[]): PatchEvidence['subjects'] {
  const { rebootRequired, securityUpdates } = host;
  const findings = host.findings.map((finding) => spelledAs(known, finding));
  const counts = (id: string) =>
    (id === REBOOT_REQUIRED && rebootRequired !== undefined) ||
    (id === PENDING_UPDATES && securityUpdates !== undefined);
  const subjects = findings.map((finding) => ({
    finding,
    kind: kindOf(finding),
    counted: counts(finding.id),
  }));
  const add = (finding: Finding) => {
    if (!findings.some(({ id }) => id === finding.id))
      subjects.push({ finding, kind: kindOf(finding), counted: true });
  };
  if (rebootRequired === true) add({ id: REBOOT_REQUIRED, tags: [], needsReboot: true });
  if ((securityUpdates ?? 0) > 0) add({ id: PENDING_UPDATES, tags: [] });
  return subjects;
}

function kindOf({ id, needsReboot }: Finding): Exclude<RuleSubject['kind'], 'silence'> {
  if (id === PENDING_UPDATES) return 'updates';
  return needsReboot === true || id === REBOOT_REQUIRED ? 'reboot' : 'advisory';
}

/** The latest entry of several for one server. Entries of the same report are merged. */
function newestOf(hosts: readonly ReportedHost[], { allCurrent }: Poll): ReportedHost | undefined {
  if (hosts.length < 2) return hosts[0];
  const newest = latestTime(hosts.map(({ lastReport }) => lastReport));
  return mergeFeedHosts(hosts.filter(({ lastReport }) => allCurrent || !isEarlierReport(lastReport, newest)));
}

/** The entry has nothing but a name. */
function isBare({ lastReport, findings, rebootRequired, securityUpdates }: ReportedHost): boolean {
  return (
    !isTime(lastReport) &&
    findings.length === 0 &&
    rebootRequired === undefined &&
    securityUpdates === undefined
  );
}

function isTime(text: string | undefined): text is string {
  return text !== undefined && !Number.isNaN(Date.parse(text));
}
