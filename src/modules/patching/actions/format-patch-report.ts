/** The patch report as sentences, tables and CSV, with the same columns everywhere. */
import { stringify } from 'csv-stringify/sync';
import { formatCount, formatDay, formatList } from '../../../common/format.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import type { Sheet } from '../../../core/engine/job.ts';
import { describeReconstruction } from '../../../core/installation/reconstructed.ts';
import type { PatchStatistics } from '../reports/patch-statistics.ts';
import { latestTime } from '../reports/report-times.ts';
import type { PatchReport } from './read-patch-report.ts';

export const REPORT_TABLES = ['projects', 'overdue', 'late', 'notNotified', 'exemptions'] as const;
export type ReportTable = (typeof REPORT_TABLES)[number];

export const REPORT_TITLES: Readonly<Record<ReportTable, string>> = {
  projects: 'Time to patch, by project',
  overdue: 'Overdue at the end of the period',
  late: 'Late at any time in the period',
  notNotified: 'Owner not notified at the end of the period',
  exemptions: 'Exemptions',
};

type RowOf = { [Table in ReportTable]: PatchReport[Table][number] };
type Tables = { readonly [Table in ReportTable]: readonly RowOf[Table][] };
type Cell = Sheet['rows'][number][number];
type Column<Row> = readonly [title: string, cell: (row: Row) => Cell, where?: 'csv only'];

const COLUMNS: { readonly [Table in ReportTable]: readonly Column<RowOf[Table]>[] } = {
  projects: [
    ['project', (row) => row.name],
    ['project id', (row) => row.id, 'csv only'],
    ['open at start', (row) => row.openAtStart],
    ['found', (row) => row.found],
    ['patched', (row) => row.patched],
    ['closed otherwise', (row) => row.closedOtherwise],
    ['open', (row) => row.open],
    ['overdue', (row) => row.overdue],
    ['patched late', (row) => row.patchedLate],
    ['median days', (row) => row.medianDays],
    ['p90 days', (row) => row.p90Days],
    ['max days', (row) => row.maxDays, 'csv only'],
  ],
  overdue: [
    ['server', (row) => row.server.name],
    ['server id', (row) => row.server.id, 'csv only'],
    ['project', (row) => row.project.name],
    ['project id', (row) => row.project.id, 'csv only'],
    ['finding', (row) => row.id],
    ['found', (row) => ({ at: row.since })],
    ['due', (row) => ({ at: row.missedDue ?? row.due })],
    ['days overdue', (row) => row.daysOverdue],
    ['closed', (row) => (row.closedAt === undefined ? null : { at: row.closedAt })],
  ],
  late: [
    ['server', (row) => row.server.name],
    ['server id', (row) => row.server.id, 'csv only'],
    ['project', (row) => row.project.name],
    ['project id', (row) => row.project.id, 'csv only'],
    ['findings', (row) => row.findings.length],
    ['first due', (row) => ({ at: row.due })],
    ['days late', (row) => row.daysLate],
    ['closed', (row) => (row.closedAt === undefined ? null : { at: row.closedAt })],
  ],
  notNotified: [
    ['server', (row) => row.server.name],
    ['server id', (row) => row.server.id, 'csv only'],
    ['project', (row) => row.project.name],
    ['project id', (row) => row.project.id, 'csv only'],
    ['findings', (row) => row.findings.length],
    ['first found', (row) => ({ at: row.since })],
    ['days exposed', (row) => row.daysExposed],
  ],
  exemptions: [
    ['exempt', (row) => row.subject],
    ['project', (row) => row.project?.name ?? null],
    ['until', (row) => ({ at: row.until })],
    ['state', (row) => (row.ended ? 'ended' : 'in force')],
    ['approved by', (row) => row.approvedBy],
    ['reason', (row) => row.reason],
  ],
};

/** The period, the totals, and a warning if the records do not cover the period. */
export function summarizeReport(
  { from, to, recordedSince, reconstructedUntil, total, servers, late, overdue, notNotified }: PatchReport,
  zone: string,
): string[] {
  const day = (instant: string) => formatDay(new Date(instant), zone);
  const period = `${day(from)} to ${day(to)}`;
  if (recordedSince === null)
    return [`${period}: there are no records yet. Recording starts with the next run of patch-compliance.`];
  const atEnd = new Set(overdue.map(({ server }) => server.id)).size;
  const lateness =
    late.length === 0
      ? 'None was late.'
      : `${formatCount(late.length, 'was', 'were')} late, and ${atEnd === 0 ? 'none was' : formatCount(atEnd, 'was', 'were')} still overdue at the end.`;
  const gap = `Records begin on ${day(recordedSince)}; findings closed before then are missing.`;
  const reconstruction =
    reconstructedUntil &&
    describeReconstruction({ until: Date.parse(reconstructedUntil) }, Date.parse(from), zone);
  return [
    `${period}: ${formatCount(servers, 'server')} had findings. ${lateness}`,
    ...(notNotified.length === 0
      ? []
      : [
          `${formatCount(notNotified.length, 'server')} had findings without a due date, because no owner had been notified of them.`,
        ]),
    ...formatTimes(total),
    ...(new Date(recordedSince) > new Date(from) ? [gap] : []),
    ...(reconstruction ? [reconstruction] : []),
  ];
}

/** The report for people, who see one row for each overdue server: a single advisory may have hundreds of CVEs. */
export function withRowPerServer(report: PatchReport): PatchReport {
  const byServer = Map.groupBy(report.overdue, ({ server }) => server.id);
  const overdue = Array.from(byServer.values(), (rows) => {
    const { closedAt: _, ...first } = rows[0]!;
    const closings = rows.map(({ closedAt }) => closedAt);
    const closedAt = closings.includes(undefined) ? undefined : latestTime(closings);
    return {
      ...first,
      daysOverdue: Math.max(...rows.map(({ daysOverdue }) => daysOverdue)),
      id: formatList(
        rows.map(({ id }) => id),
        2,
      ),
      ...(closedAt !== undefined && { closedAt }),
    };
  });
  return { ...report, overdue, exemptions: oncePerDecision(report.exemptions) };
}

/** An accepted reply has an exemption for each finding on each of its servers. */
function oncePerDecision(exemptions: PatchReport['exemptions']): PatchReport['exemptions'] {
  const byDecision = Map.groupBy(exemptions, (row) =>
    row.server && row.cve ? JSON.stringify([row.project?.id, row.until, row.approvedBy, row.reason]) : row,
  );
  return Array.from(byDecision.values(), (rows) => {
    if (rows.length === 1) return rows[0]!;
    const servers = [...new Set(rows.map(({ server }) => server!.name))];
    const findings = new Set(rows.map(({ cve }) => cve)).size;
    return { ...rows[0]!, subject: `${formatCount(findings, 'finding')} on ${formatList(servers, 3)}` };
  });
}

/** The first `limit` rows of a table. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- ties the rows to their columns
export function reportSheet<Table extends ReportTable>(report: Tables, table: Table, limit: number): Sheet {
  const rows: readonly RowOf[Table][] = report[table];
  return sheetOf(
    rows.slice(0, limit),
    COLUMNS[table].filter(([, , where]) => where === undefined),
  );
}

/** One line per row, with times in UTC. Owners choose the names of servers, so no cell is left to run as a formula. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- ties the rows to their columns
export function reportCsv<Table extends ReportTable>(report: Tables, table: Table): string {
  const { columns, rows } = sheetOf<RowOf[Table]>(report[table], COLUMNS[table]);
  const plain = (cell: Cell) => {
    if (typeof cell === 'string') return toSingleLine(cell);
    return typeof cell === 'number' ? cell : cell?.at.replace(/\.\d+Z$/, 'Z');
  };
  return stringify([columns, ...rows.map((row) => row.map(plain))], {
    escape_formulas: true,
    quoted_match: ';',
  });
}

function sheetOf<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): Sheet {
  return {
    columns: columns.map(([title]) => title),
    rows: rows.map((row) => columns.map(([, cell]) => cell(row))),
  };
}

function formatTimes({ patched, patchedLate, medianDays, p90Days }: PatchStatistics): string[] {
  if (patched === 0) return [];
  // Days are rounded to a tenth.
  const formatDays = (days: number | null): string =>
    days ? formatCount(days, 'day') : 'about an hour or less';
  const findings = formatCount(patched, 'patched finding');
  const late =
    patchedLate === 0
      ? 'No finding was patched late.'
      : `${patchedLate} of ${findings} had still been found after the deadline.`;
  return [
    `The median time to patch was ${formatDays(medianDays)}, and 90% were patched within ${formatDays(p90Days)}. ${late}`,
  ];
}
