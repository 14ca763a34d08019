/** Groups findings into things to do. One advisory, package or check is one task, however many CVEs it covers. */
import { formatCount } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { UNSUPPORTED_OS } from '../policy/policy.ts';
import { severityOf } from '../policy/policy-rules.ts';
import { SEVERITIES, type Severity } from '../policy/rule-schema.ts';
import type { Finding } from '../polls/patch-feed.ts';
import { type EvaluatedFinding, isUrgent } from './finding-history.ts';

export interface Task {
  /** The most urgent first; never empty. */
  readonly findings: readonly EvaluatedFinding[];
  /** What the feed says about the first of them. It has a fixed version only if all of them have the same. */
  readonly details: Finding;
}

const MAX_TITLE_LENGTH = 160;
/** Feeds pass on what machines say about themselves, so only what looks like a version or a name reads as our own words. */
const VERSION = /^(?=.*\d)[\w.:+~^-]{1,80}(?:, [\w.:+~^-]{1,80}){0,4}$/;
const NAME = /^(?!.*:\/\/)[\w@][\w.:+~@/-]*$/;
const SEVERITY_WORDS: Partial<Record<Severity, string>> = { critical: 'critical ', high: 'serious ' };

/** What is urgent comes first, then what is being exploited, and then what an update of the operating system would not fix. */
export function groupIntoTasks(findings: readonly EvaluatedFinding[]): Task[] {
  const places = findings.flatMap((finding) => {
    const { shown = { id: finding.id, tags: [] } } = finding;
    return [shown, ...(shown.elsewhere ?? [])].map((details) => ({ finding, details }));
  });
  const byTask = Map.groupBy(
    places.toSorted(byUrgency),
    ({ finding, details }) => `${finding.kind} ${details.advisory ?? details.package ?? finding.id}`,
  );
  return Array.from(byTask.values(), (group) => {
    const { details } = group[0]!;
    const { fixed: _, ...withoutVersion } = details;
    const isOneVersion = group.every((place) => place.details.fixed === details.fixed);
    return {
      findings: group.map(({ finding }) => finding),
      details: isOneVersion ? details : withoutVersion,
    };
  });
}

type Place = { readonly finding: EvaluatedFinding; readonly details: Finding };

function byUrgency(a: Place, b: Place): number {
  const rank = ({ finding, details }: Place) => (finding.exploited ? 0 : 2) + (details.outsideSystem ? 0 : 1);
  const severity = ({ details }: Place) => SEVERITIES.indexOf(severityOf(details));
  return (
    byNewestUrgent(a.finding, b.finding) ||
    rank(a) - rank(b) ||
    severity(a) - severity(b) ||
    compareText(a.finding.due, b.finding.due)
  );
}

/** The newest urgent finding comes first, so that no older one can hide it. Other findings are equal. */
export function byNewestUrgent(a: EvaluatedFinding, b: EvaluatedFinding): number {
  const urgentSince = (finding: EvaluatedFinding) =>
    isUrgent(finding) ? (finding.urgentAt ?? finding.since) : '';
  return compareText(urgentSince(b), urgentSince(a));
}

/** A few words for lists: the package, or the scanner's title. */
export function taskName({ findings: [first], details }: Task): string {
  if (first!.kind === 'reboot') return 'a pending reboot';
  if (first!.kind === 'updates') return 'pending security updates';
  if (first!.kind === 'silence') return 'no recent scan or report';
  if (details.id === UNSUPPORTED_OS) return 'an unsupported operating system';
  if (details.package !== undefined) return nameOrQuote(details.package);
  return details.title === undefined ? nameOrQuote(details.id) : quote(details.title, MAX_TITLE_LENGTH);
}

/** Sentences that tell an owner what is wrong. */
export function describeTask(task: Task): string {
  const { findings, details } = task;
  const { kind, exploited } = findings[0]!;
  if (kind === 'reboot') return 'An update is installed, but takes effect only after a reboot.';
  if (kind === 'updates') return 'Security updates are waiting to be installed.';
  if (kind === 'silence') return 'We cannot tell whether the server is up to date.';
  if (details.id === UNSUPPORTED_OS) return 'The operating system no longer receives security updates.';
  const attack = exploited ? ' Attackers are known to exploit this vulnerability.' : '';
  return `${describeVulnerabilities(task)}${attack}`;
}

function describeVulnerabilities({ findings, details }: Task): string {
  const { id, advisory, title, installed, fixed, noFix } = details;
  const severity = SEVERITY_WORDS[severityOf(details)] ?? '';
  const worst = `a ${severity}vulnerability (${nameOrQuote(id)})`;
  const all =
    findings.length === 1
      ? worst
      : `${formatCount(findings.length, 'vulnerability', 'vulnerabilities')}, including ${worst}`;
  if (details.package === undefined && title !== undefined) {
    const named = quote(title, MAX_TITLE_LENGTH);
    return id === advisory
      ? `The scanner reports a ${severity}problem: ${named}.`
      : `${named} covers ${all}.`;
  }
  if (details.package === undefined) return `Installed software has ${all}.`;
  const name = [nameOrQuote(details.package), displayVersion(installed)].join(' ').trim();
  const version = noFix ? '' : displayVersion(fixed);
  const fix = version && ` Version ${version} fixes ${findings.length === 1 ? 'it' : 'them'}.`;
  return `${name} has ${all}.${fix}`;
}

/** Empty if it is no version. Without the epoch 0, which package managers do not show either. */
export function displayVersion(version = ''): string {
  return VERSION.test(version) ? version.replace(/^0:/, '') : '';
}

export function nameOrQuote(text: string): string {
  const line = plainName(text);
  return line === '' || NAME.test(line) ? line : quote(line);
}

/** Text from a feed on one line, in quotation marks that it cannot close. */
export function quote(text: string, longest?: number): string {
  return `"${plainName(text, longest).replaceAll(/["“”]/g, "'")}"`;
}
