/** Collects the hosts of a patch list, and warnings about unreadable lines and values. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { severityOf } from '../../policy/policy-rules.ts';
import { hostName } from '../../polls/feed-match.ts';
import { mergeFeedHosts } from '../../polls/merge-hosts.ts';
import { OWNERS_UNREAD, type Poll, type ReportedHost } from '../../polls/patch-feed.ts';
import { isEarlierReport, latestTime } from '../../reports/report-times.ts';
import { worstTagFirst } from '../parse-feed-values.ts';
import { encodingHint } from './cells.ts';
import { OWNER_COLUMN, PROJECT_COLUMN } from './columns.ts';
import { type DateOrder, dateReader, orderIn } from './dates.ts';
import { DropError } from './error.ts';
import type { Layout } from './layouts/layout.ts';
import { datesIn, type HostRecord, hostReader, isResolved } from './read-host.ts';

export interface FeedLines extends Pick<Poll, 'hosts' | 'countsOnly' | 'endVerified' | 'allCurrent'> {
  /** Its layout shows that it lists hosts without findings, too. */
  readonly listsClean?: true;
  /** The names of the layouts that it was read in. */
  readonly layouts: readonly string[];
  /** The number of rows that are not findings, by reason: `Risk is None`. */
  readonly skipped: ReadonlyMap<string, number>;
  /** Reasons why the list may be incomplete. */
  readonly faults: readonly string[];
  /** What was left out without making it incomplete. */
  readonly notes: readonly string[];
}

export interface LineReader {
  /** The time zone of times without an offset. */
  readonly zone: string;
  /** The default is the order that other dates in the list prove. */
  readonly dateOrder?: DateOrder;
  /** The list is a workbook whose serial dates count from 1904 instead of 1900. */
  readonly date1904?: boolean;
  /** Tags, worst first. */
  readonly order: readonly string[];
  readonly layouts: readonly Layout[];
  /** False if the scanner is not meant to log in, so that a scan without a login has not failed. */
  readonly scanLogsIn?: boolean;
  /** An earlier file had hosts without findings. On a bad day there are none, but it is still that kind of list. */
  readonly listedClean?: boolean;
  /** Keeps the unknown columns of Nightshift's own format, in which the demo looks for owners. */
  readonly keepsUnread?: boolean;
  /** The file that is being read, unless the list comes from a URL. The time is ISO 8601. */
  readonly file?: { readonly name: string; readonly writtenAt: string };
}

export type LineCollector = ReturnType<typeof lineCollector>;

export const CUT_OFF =
  'the last line does not end with a newline, so the file may be cut off; if the file is complete, add a newline at the end';
/** A line that mentions a CVE but has no finding is not proof of a clean machine. */
export const ANY_CVE = /\bCVE-\d/i;
const MAX_FAULTS = 3;
const MAX_IGNORED = 100;

/** `format`: the layout of a scanner, or one of the two forms of Nightshift's own format. */
export function lineCollector(
  { zone, dateOrder, date1904, order: tagOrder, listedClean = false, keepsUnread }: LineReader,
  format: Layout | 'CSV' | 'NDJSON',
) {
  const isOwnFormat = typeof format === 'string';
  const layout = isOwnFormat ? { name: `Nightshift's own ${format}`, dateOrder: undefined } : format;
  const collected = collectHosts(tagOrder, format === 'NDJSON' ? 'report' : 'finding');
  const skipped = new Map<string, number>();
  const omittedLines = omissions('line');
  const omittedEssentials = omissions('essential value');
  const omittedDetails = omissions('value');
  const ignoredFields = new Set<string>();
  let listsClean = isOwnFormat && listedClean;
  const noHostFault = `does not identify a host${isOwnFormat ? '; set host, serverId or addresses' : ''}`;
  const seenDateOrders = new Set<ReturnType<typeof orderIn>>();
  /** The lines from the first ambiguous date on. They are read at the end, when all dates are known. */
  const deferred: [where: string, record: HostRecord][] = [];
  const readDate = dateReader(zone, { date1904 });
  const readHost = hostReader({
    timeOf: (text) => readDate(text, dateOrder ?? provenOrder(seenDateOrders) ?? layout.dateOrder),
    tags: tagOrder,
    bySeverity: worstTagFirst(tagOrder),
  });

  function skip(why: string): void {
    if (skipped.has(why) || skipped.size < MAX_IGNORED) skipped.set(why, (skipped.get(why) ?? 0) + 1);
  }

  function read(where: string, record: HostRecord): void {
    const findings = record.findings.filter((values) => !isResolved(values));
    for (let n = findings.length; n < record.findings.length; n += 1) skip('the status is resolved');
    const { host, lost } = readHost({ host: record.host, findings });
    if (host === undefined) return omittedLines.add(where, lost[0]?.why ?? noHostFault);
    // On a line without findings, an invalid value may be a finding in the wrong column.
    for (const { why, isEssential } of lost)
      (isEssential || host.findings.length === 0 ? omittedEssentials : omittedDetails).add(where, why);
    const isClean = host.findings.length === 0 && !host.rebootRequired && !host.securityUpdates;
    const isWholeLine = lost.length === 0 && findings.length === record.findings.length;
    if (isOwnFormat && isClean && isWholeLine) listsClean = true;
    collected.add(keepsUnread ? { ...host, unread: withoutDamagedOwners(where, record) } : host);
  }

  function withoutDamagedOwners(where: string, { unread }: HostRecord): HostRecord['unread'] {
    return unread?.filter(([name, value]) => {
      const hint = OWNER_COLUMN.test(name) || PROJECT_COLUMN.test(name) ? encodingHint(value) : '';
      if (hint !== '') omittedDetails.add(where, `${name}: ${quoteValue(value)} is garbled${hint}`);
      return hint === '';
    });
  }

  return {
    /** Leaves a line out. */
    fault: omittedLines.add,
    /** Counts a row that is not a finding. */
    skip,
    noteListsClean(): void {
      listsClean = true;
    },
    /** Records a column or key that is not read. */
    ignore(name: string): void {
      if (ignoredFields.size < MAX_IGNORED) ignoredFields.add(name);
    },
    take(where: string, record: HostRecord): void {
      if (dateOrder === undefined) for (const date of datesIn(record)) seenDateOrders.add(orderIn(date));
      if (seenDateOrders.has('either')) deferred.push([where, record]);
      else read(where, record);
    },
    /** @throws DropError if no line could be read */
    finish(moreFaults: readonly string[]): FeedLines {
      for (const [where, record] of deferred) read(where, record);
      const { hosts, notes } = collected.finish();
      if (hosts.length === 0 && omittedLines.examples.length > 0)
        throw new DropError(`no line of the file can be read: ${omittedLines.examples.join('; ')}`, {
          retryable: false,
        });
      return {
        hosts,
        listsClean: listsClean ? true : undefined,
        layouts: [layout.name],
        skipped,
        faults: [...omittedLines.summary(), ...omittedEssentials.summary(), ...moreFaults],
        notes: [
          ...omittedDetails.summary(),
          ...notes,
          ...noteUnknownRatings(hosts),
          ...noteUnreadFields(ignoredFields, keepsUnread),
        ],
      };
    },
  };
}

function noteUnreadFields(names: Iterable<string>, areKept = false): string[] {
  const { ofCloud, unknown } = Object.groupBy(
    Array.from(names, (name) => quoteValue(name)),
    (name) => (OWNER_COLUMN.test(name) || PROJECT_COLUMN.test(name) ? 'ofCloud' : 'unknown'),
  );
  return [
    ...(unknown ? [`unknown fields are ignored: ${formatList(unknown, 5)}`] : []),
    ...(ofCloud && !areKept ? [OWNERS_UNREAD] : []),
  ];
}

function noteUnknownRatings(hosts: Poll['hosts']): string[] {
  const unclear = new Set<string>();
  for (const { findings } of hosts)
    for (const finding of findings)
      if (finding.tags.length > 0 && severityOf(finding) === 'unknown')
        unclear.add(quoteValue(finding.tags[0]));
  if (unclear.size === 0) return [];
  return [`these ratings are not recognized, so their severity is unknown: ${formatList([...unclear], 5)}`];
}

/** Returns the order of day and month, unless the dates prove neither order or contradict each other. */
function provenOrder(seen: ReadonlySet<ReturnType<typeof orderIn>>): DateOrder | undefined {
  if (seen.has('dayFirst') === seen.has('monthFirst')) return undefined;
  return seen.has('dayFirst') ? 'dayFirst' : 'monthFirst';
}

/** Counts what is left out, and keeps the first reasons. */
function omissions(noun: string) {
  const examples: string[] = [];
  let count = 0;
  return {
    examples,
    add: (where: string, why: string): void => {
      count += 1;
      if (examples.length < MAX_FAULTS) examples.push(`${where}: ${why}`);
    },
    summary: (): string[] =>
      count === 0 ? [] : [`${formatCount(count, noun)} left out: ${examples.join('; ')}`],
  };
}

/**
 * Accepts lines in any order. Where a line is one finding, all lines count, because scanners give each finding its own
 * time. Where a line is a whole report, only the latest report counts, together with the lines that have no time.
 */
function collectHosts(tagOrder: readonly string[], lineKind: 'finding' | 'report') {
  const bySeverity = worstTagFirst(tagOrder);
  const byName = new Map<string, ReportedHost[]>();
  return {
    add(line: ReportedHost): void {
      const key = (line.serverId ?? hostName(line)).toLowerCase();
      const lines = byName.get(key);
      if (lines === undefined) byName.set(key, [line]);
      else lines.push(line);
    },
    /** `notes` names the machines with findings that only earlier reports have. */
    finish(): { hosts: ReportedHost[]; notes: string[] } {
      const outdated: string[] = [];
      const hosts = [...byName.values()].flatMap(splitNamesakes).map((lines) => {
        if (lineKind === 'finding') return mergeFeedHosts(lines, bySeverity);
        const newest = latestTime(lines.map(({ lastReport }) => lastReport));
        const host = mergeFeedHosts(
          lines.filter(({ lastReport }) => !isEarlierReport(lastReport, newest)),
          bySeverity,
        );
        const ids = new Set(lines.flatMap(({ findings }) => findings.map(({ id }) => id.toUpperCase())));
        if (ids.size > host.findings.length) outdated.push(quoteValue(hostName(host)));
        return host;
      });
      const note = `ignored findings that are at least an hour older than the latest line for the same host: ${formatList(outdated, 3)}`;
      return { hosts, notes: outdated.length === 0 ? [] : [note] };
    },
  };
}

/** Machines of the same name differ in project or address. A line without these continues the one before it. */
function splitNamesakes(lines: readonly ReportedHost[]): ReportedHost[][] {
  let project = lines.find((line) => line.projectId)?.projectId;
  let address = lines.find((line) => line.addresses)?.addresses?.[0];
  const machines = Map.groupBy(lines, ({ serverId, projectId, addresses }) => {
    [project, address] = [projectId ?? project, addresses?.[0] ?? address];
    return serverId === undefined ? `${project} ${address}` : '';
  });
  return [...machines.values()];
}
