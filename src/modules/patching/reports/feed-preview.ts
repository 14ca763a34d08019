/** Summary of how a patch list is read: its hosts, their servers, and the ratings of their findings. */

import { formatCount, formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { severityOf } from '../policy/policy-rules.ts';
import { SEVERITIES } from '../policy/rule-schema.ts';
import { hostName, type MatchedHosts } from '../polls/feed-match.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';

export interface FeedPreview {
  readonly layouts: readonly string[];
  readonly hosts: readonly ReportedHost[];
  readonly skipped: ReadonlyMap<string, number>;
  /** Why the list is incomplete. */
  readonly faults: readonly string[];
  readonly notes: readonly string[];
  /** The hosts by server and the names of servers by id, or why the cloud could not be read. */
  readonly matching:
    | { readonly matched: MatchedHosts; readonly names: ReadonlyMap<string, string> }
    | { readonly why: string };
}

type Sheet = { readonly columns: readonly string[]; readonly rows: readonly (readonly string[])[] };

const MAX_ROWS = 30;
const MAX_TEXT = 500;

/** The preview with all hosts and findings, for programs. */
export function previewForPrograms({ layouts, hosts, skipped, faults, notes, matching }: FeedPreview) {
  const serverOf = serversIn(matching);
  return {
    layouts,
    complete: faults.length === 0,
    warnings: [...faults, ...notes],
    skipped: Object.fromEntries(skipped),
    hosts: hosts.map((host) => ({
      ...host,
      ...('matched' in matching && { server: serverOf.get(host) ?? null }),
      findings: host.findings.map((finding) => ({ ...finding, severity: severityOf(finding) })),
    })),
  };
}

export function formatPreview(preview: FeedPreview): (string | Sheet)[] {
  const { layouts, hosts, skipped, faults, notes, matching } = preview;
  const findings = hosts.flatMap((host) => host.findings);
  const noFix = findings.filter((finding) => finding.noFix).length;
  const list = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${plainName(line, MAX_TEXT)}`)];
  return [
    `Layout: ${layouts.join(', ')}`,
    `The file has ${formatCount(findings.length, 'finding')} on ${formatCount(hosts.length, 'host')}${findings.length === 0 ? '' : `: ${ratingsOf(findings)}`}.`,
    ...(noFix === 0 ? [] : [`No fix is available for ${noFix} of them.`]),
    formatMatching(matching),
    ...(hosts.length === 0 ? [] : ['', sheetOf(preview)]),
    ...(hosts.length > MAX_ROWS ? [`and ${hosts.length - MAX_ROWS} more; add --json to see all`] : []),
    ...list(
      'Rows that are not findings',
      [...skipped].map(([why, count]) => `${formatCount(count, 'row')}: ${why}`),
    ),
    ...list('The file is incomplete, so it would not close any findings', faults),
    ...list('Notes', notes),
  ];
}

function formatMatching(matching: FeedPreview['matching']): string {
  if ('why' in matching) return joinClauses('The hosts were not matched to servers', matching.why);
  const { matched, ambiguous, nobody } = matching.matched;
  const unclear = ambiguous.length === 0 ? '' : ` Ambiguous: ${ambiguous.length}.`;
  return `Hosts that match a server: ${matched}. Hosts that match no server: ${nobody.length}.${unclear}`;
}

/** Hosts without a server come first. */
function sheetOf({ hosts, matching }: FeedPreview): Sheet {
  const serverOf = serversIn(matching);
  const doubts = new Map(
    'matched' in matching ? matching.matched.ambiguous.map(({ host, why }) => [host, why]) : [],
  );
  const serverCell = (host: ReportedHost) => {
    if ('why' in matching) return [];
    const [id, doubt] = [serverOf.get(host), doubts.get(hostName(host))];
    if (id !== undefined) return [plainName(matching.names.get(id) ?? id)];
    return [doubt === undefined ? 'none' : `ambiguous: ${plainName(doubt, MAX_TEXT)}`];
  };
  const rows = hosts
    .toSorted((a, b) => Number(serverOf.has(a)) - Number(serverOf.has(b)))
    .slice(0, MAX_ROWS)
    .map((host) => [
      plainName(hostName(host)),
      formatList(host.addresses ?? [], 2),
      ...serverCell(host),
      `${ratingsOf(host.findings) || 'none'}${formatUnexamined(host)}`,
    ]);
  return { columns: ['host', 'addresses', ...('why' in matching ? [] : ['server']), 'findings'], rows };
}

function formatUnexamined({ scanFailed, unexamined }: ReportedHost): string {
  if (scanFailed) return '; the scanner could not log in';
  return unexamined ? '; nothing shows that its packages were examined' : '';
}

function serversIn(matching: FeedPreview['matching']): ReadonlyMap<ReportedHost, string> {
  const byServer = 'matched' in matching ? [...matching.matched.hosts] : [];
  return new Map(byServer.flatMap(([id, hosts]) => hosts.map((host) => [host, id] as const)));
}

/** `1 critical, 3 low` */
function ratingsOf(findings: ReportedHost['findings']): string {
  const bySeverity = Map.groupBy(findings, severityOf);
  return SEVERITIES.flatMap((severity) => {
    const count = bySeverity.get(severity)?.length;
    return count === undefined
      ? []
      : [`${count} ${severity === 'unknown' ? 'without a known rating' : severity}`];
  }).join(', ');
}
