/** Merges several entries about the same host in a feed. The most severe value wins. */
import { severityOf } from '../policy/policy-rules.ts';
import type { Severity } from '../policy/rule-schema.ts';
import { latestTime } from '../reports/report-times.ts';
import type { Finding, ReportedHost } from './patch-feed.ts';

/** Worst first. A rating that is not understood may be a high one. */
const RANKS: readonly Severity[] = ['critical', 'high', 'unknown', 'medium', 'low'];

/** Where no value is worse than another, the first counts. `bySeverity` sorts tags. */
export function mergeFeedHosts(
  hosts: readonly ReportedHost[],
  bySeverity: (a: string, b: string) => number = () => 0,
): ReportedHost {
  const findings = new Map<string, Finding>();
  for (const host of hosts)
    for (const finding of host.findings) {
      const key = finding.id.toUpperCase();
      const other = findings.get(key);
      findings.set(key, other === undefined ? finding : mergeFindings(other, finding, bySeverity));
    }
  const lastReport = latestTime(hosts.map((host) => host.lastReport));
  return {
    ...hosts.reduce(mergeFacts),
    ...(lastReport !== undefined && { lastReport }),
    findings: [...findings.values()],
  };
}

function mergeFacts(first: ReportedHost, next: ReportedHost): ReportedHost {
  const { rebootRequired, securityUpdates = 0 } = next;
  const { unexamined: _, ...facts } = { ...next, ...first };
  return {
    ...facts,
    ...(first.unexamined && next.unexamined && { unexamined: true }),
    ...(rebootRequired && { rebootRequired }),
    ...(securityUpdates > (first.securityUpdates ?? 0) && { securityUpdates }),
  };
}

function mergeFindings(first: Finding, next: Finding, bySeverity: (a: string, b: string) => number): Finding {
  if (first === next) return first;
  const both = [first, next].toSorted((a, b) => rankOf(a) - rankOf(b) || (b.score ?? 0) - (a.score ?? 0));
  const worst = both[0]!;
  // The versions and the remedy are those of a package that its owner can update.
  const described = both.find(({ noFix }) => !noFix) ?? worst;
  const other = described === first ? next : first;
  const { score: _score, severity: _severity, needsReboot, ...details } = described;
  const { package: name = described.package, installed, fixed, advisedAt, url } = other;
  const isSamePackage = name === (described.package ?? name);
  const packages = new Set(both.flatMap((one) => one.packages ?? one.package ?? []));
  const elsewhere = separateFixes(described, other);
  const merged = {
    ...definedIn({ advisedAt, url, ...(isSamePackage && { package: name, installed, fixed }) }),
    ...details,
    ...definedIn({
      score: worst.score,
      severity: worst.severity,
      needsReboot: needsReboot && other.needsReboot,
    }),
    id: first.id,
    tags: [...new Set(both.flatMap(({ tags }) => tags))].toSorted(bySeverity),
    ...(packages.size > 1 && { packages: [...packages] }),
    ...(elsewhere.length > 0 && { elsewhere }),
  };
  // The tags of the other line must not stand in for a rating that is not understood.
  return severityOf(merged) === severityOf(worst) ? merged : { ...merged, severity: severityOf(worst) };
}

/** The descriptions whose problem remains after `described` is fixed, each once. */
function separateFixes(described: Finding, other: Finding): Finding[] {
  const { elsewhere: ofOther = [], ...own } = other;
  const all = [...(described.elsewhere ?? []), own, ...ofOther].filter(({ noFix }) => !noFix);
  // One command updates all packages of the operating system.
  const fixOf = ({ advisory, outsideSystem, package: name }: Finding) =>
    outsideSystem ? `outside ${advisory} ${name}` : advisory;
  const byFix = new Map(all.map((finding) => [fixOf(finding), finding]));
  byFix.delete(fixOf(described));
  return [...byFix.values()];
}

/** A line without any rating only repeats the finding. */
function rankOf(finding: Finding): number {
  const isRated = finding.tags.length > 0 || finding.score !== undefined;
  return isRated ? RANKS.indexOf(severityOf(finding)) : RANKS.length;
}

function definedIn(values: { [K in keyof Finding]?: Finding[K] | undefined }): Partial<Finding> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}
