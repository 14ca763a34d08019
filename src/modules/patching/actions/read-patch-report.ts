/** The patch report of a period, by project: time to patch, who was late, and exemptions with their end. */

import { z } from 'zod';
import { memoizeLatest, memoizeWeakly } from '../../../common/memoize.ts';
import { byName } from '../../../common/names.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { InvalidField } from '../../../core/actions/action.ts';
import { flatMapInBatches, Named, sortedByKey, sortedByName } from '../../../core/actions/listing.ts';
import { RECONSTRUCTED } from '../../../core/installation/reconstructed.ts';
import { type FindingSpan, openSpansOf, type ServerSpans } from '../findings/finding-records.ts';
import { type ExemptionRow, exemptionKey, exemptionOf } from '../policy/exempting.ts';
import { type Exemption, endingsOf, grantsBy } from '../policy/exemptions.ts';
import {
  firstMissedDue,
  inDays,
  missedDueAt,
  PatchStatisticsSchema,
  patchStatistics,
  type SpanTally,
  tallySpans,
  timeOverdue,
  wasOpenWithin,
  wasUnnotifiedAt,
} from '../reports/patch-statistics.ts';
import { PERIOD_FORMATS, parsePeriod, type ReportPeriod } from '../reports/report-period.ts';
import { latestTime, parseFindingTime } from '../reports/report-times.ts';
import { closedTable, PATCH_ARCHIVES } from '../tables.ts';
import { readFindingCounts } from './findings.ts';
import {
  type FindingsContext,
  inProject,
  type OpenFindings,
  ProjectFilter,
  projectOf,
  readOpenFindings,
} from './open-findings.ts';

export const DEFAULT_PERIOD = '30d';

export const PatchReportQuery = z.strictObject({
  period: z.string().max(100).default(DEFAULT_PERIOD).describe(PERIOD_FORMATS),
  project: ProjectFilter,
});

export const PatchReportSchema = z
  .object({
    from: Timestamp,
    to: Timestamp,
    recordedSince: Timestamp.nullable().describe(
      'The time from which the history of findings is kept. Findings that were closed before this time are not included in the report. Null until a patch feed has been read for the first time',
    ),
    reconstructedUntil: Timestamp.optional().describe(
      'Due dates before this time were reconstructed by an upgrade. Only set if the reporting period begins before it',
    ),
    total: PatchStatisticsSchema,
    servers: z.int().describe('The number of servers that had findings during the reporting period'),
    projects: z
      .array(Named.extend(PatchStatisticsSchema.shape))
      .describe('Statistics for each project, sorted by number of overdue findings'),
    overdue: z
      .array(
        z.object({
          id: z.string(),
          server: Named,
          project: Named,
          since: Timestamp,
          due: Timestamp,
          missedDue: Timestamp.optional().describe('An earlier due date that was missed before an exemption'),
          daysOverdue: z
            .number()
            .describe(
              'For how many days the finding had been overdue by the end of the reporting period. Exempt time, and time before it was found, do not count',
            ),
          closedAt: Timestamp.optional().describe(
            'When the finding was closed. Only set if it was closed after the end of the reporting period',
          ),
        }),
      )
      .describe('Findings that were overdue at the end of the reporting period, earliest due date first'),
    late: z
      .array(
        z.object({
          server: Named,
          project: Named,
          findings: z.array(z.string()).describe('The IDs of the findings that were overdue'),
          due: Timestamp.describe('The earliest due date that was missed'),
          daysLate: z.number().describe('For how many days of the reporting period the server was overdue'),
          closedAt: Timestamp.optional().describe(
            'When the last of these findings was closed. Absent while one is open',
          ),
        }),
      )
      .describe(
        'Servers that were overdue at any time during the reporting period, even if they have been patched or deleted since. Those that were late for longest come first',
      ),
    notNotified: z
      .array(
        z.object({
          server: Named,
          project: Named,
          findings: z
            .array(z.string())
            .describe('The IDs of the findings that its owner had not been told of'),
          since: Timestamp.describe('When the first of them was found'),
          daysExposed: z.number().describe('The days from then until the end of the reporting period'),
        }),
      )
      .describe(
        'Servers with findings that had no due date at the end of the reporting period, because their owners had not been notified. The oldest come first',
      ),
    exemptions: z
      .array(
        z.object({
          subject: z.string(),
          server: Named.optional().describe(
            'The server that the exemption applies to, if it has had findings',
          ),
          cve: z.string().optional(),
          project: Named.optional().describe(
            'The project that the exemption applies to. Absent unless the exemption is limited to a project that has findings',
          ),
          until: Timestamp.describe(
            'The end of the exemption, as it stood at the end of the reporting period',
          ),
          ended: z.boolean().describe('Whether the exemption had ended by the end of the reporting period'),
          approvedBy: z.string(),
          reason: z.string(),
        }),
      )
      .describe('Exemptions that were in force at any time during the reporting period, sorted by end date'),
  })
  .meta({ id: 'PatchReport' });
export type PatchReport = RecordOf<typeof PatchReportSchema>;

/** Throws `InvalidField`. */
export async function readPatchReport(
  query: z.output<typeof PatchReportQuery>,
  context: FindingsContext,
): Promise<PatchReport> {
  const { control, config, now } = context;
  const period = parsePeriod(query.period, { now, zone: config.timezone });
  if ('fault' in period) throw new InvalidField('period', period.fault);
  const present = await readOpenFindings(context);
  const { policy, granted } = present;
  const zone = policy.timezone ?? config.timezone;
  const open = await listOpenSpans(present, zone);
  const servers = inProject(
    joinRecords(open, ...(await readClosedSince(period.from, context))),
    query.project,
  );
  const exemptions = granted.flatMap((row) => exemptionAsOf(row, period.to) ?? []);
  const reconstructed = (await control.row(RECONSTRUCTED, 'findings'))?.until ?? 0;
  const describe = exemptionDescriber(exemptions.length === 0 ? [] : servers);
  const withFindings = await openWithin(await mergeByServer(servers), period);
  const projects = await flatMapInBatches(mergeByProject(servers), (project) => [
    { project: projectOf(project), tally: tallySpans(project.findings, period) },
  ]);
  return {
    from: period.from.toISOString(),
    to: period.to.toISOString(),
    recordedSince: (await readFindingCounts(control, now))?.recordedSince ?? null,
    ...(period.from.getTime() < reconstructed && {
      reconstructedUntil: new Date(reconstructed).toISOString(),
    }),
    total: patchStatistics(projects.map(({ tally }) => tally)),
    servers: withFindings.length,
    projects: listProjects(projects),
    overdue: await overdueAt(withFindings, period.to),
    late: await lateWithin(withFindings, period),
    notNotified: await unnotifiedAt(withFindings, period.to),
    exemptions: endingsOf(exemptions, zone)
      .filter(({ endsAt }) => endsAt >= period.from)
      .filter(
        ({ exemption }) =>
          query.project === undefined || isCloudWide(exemption) || describe(exemption).project,
      )
      .map(({ exemption, endsAt }) => ({
        ...describe(exemption),
        until: endsAt.toISOString(),
        ended: endsAt <= period.to,
      }))
      .toSorted((a, b) => compareText(a.until, b.until) || compareText(a.subject, b.subject)),
  };
}

/** A span has all exemptions of its finding, whether or not they have ended, so it does not depend on the time. */
const listOpenSpans = memoizeLatest(({ servers, granted }: OpenFindings, zone: string) => {
  const grantsOf = grantsBy(granted.map(exemptionOf), { now: new Date(0), zone });
  return flatMapInBatches(servers, (server): ServerSpans[] => {
    const { id, name, projectId, projectName, history } = server;
    const findings = openSpansOf({ history, grantOf: grantsOf(server, history.exemptAs) });
    return [{ id, name, projectId, projectName, findings }];
  });
});

/** Undefined if it had not been made by then. */
function exemptionAsOf(row: ExemptionRow, instant: Date): Exemption | undefined {
  if (new Date(row.at) > instant) return undefined;
  return row.ended && new Date(row.ended.at) > instant ? row.exemption : exemptionOf(row);
}

type ClosedTable = ReadonlyMap<string, ServerSpans>;

/** Up to today, because what was closed after the period was still open in it. */
async function readClosedSince(from: Date, { control }: FindingsContext): Promise<ClosedTable[]> {
  const first = from.toISOString().slice(0, 7);
  const months = [...(await control.rows(PATCH_ARCHIVES)).keys()].filter((month) => month >= first);
  return Promise.all(months.toSorted().map((month) => control.rows(closedTable(month))));
}

/** The oldest first. */
const joinRecords = memoizeLatest((open: readonly ServerSpans[], ...closed: ClosedTable[]) => [
  ...closed.flatMap((rows) => [...rows.values()]),
  ...open,
]);

/** The latest of the records, with the findings of all. */
function mergeRecords(records: readonly ServerSpans[]): ServerSpans {
  const { id, name, projectId, projectName } = records.at(-1)!;
  const findings: FindingSpan[] = [];
  for (const record of records) findings.push(...record.findings);
  return { id, name, projectId, projectName, findings };
}

const mergeByProject = memoizeWeakly((records: readonly ServerSpans[]) =>
  Array.from(Map.groupBy(records, ({ projectId }) => projectId).values(), mergeRecords),
);

/** One entry for each server, sorted by name. Closing a finding does not change the order of its findings. */
const mergeByServer = memoizeWeakly(async (records: readonly ServerSpans[]) =>
  sortedByName(
    await flatMapInBatches([...Map.groupBy(records, ({ id }) => id).values()], (own) => {
      const server = mergeRecords(own);
      return [{ ...server, findings: server.findings.toSorted((a, b) => compareText(a.id, b.id)) }];
    }),
  ),
);

function openWithin(servers: readonly ServerSpans[], period: ReportPeriod): Promise<ServerSpans[]> {
  return flatMapInBatches(servers, (server) => {
    const findings = server.findings.filter((span) => wasOpenWithin(span, period));
    if (findings.length === 0) return [];
    return [findings.length === server.findings.length ? server : { ...server, findings }];
  });
}

function listProjects(
  tallies: readonly { readonly project: RecordOf<typeof Named>; readonly tally: SpanTally }[],
): PatchReport['projects'] {
  return tallies
    .map(({ project: { id, name }, tally }) => ({ id, name, ...patchStatistics([tally]) }))
    .filter(({ openAtStart, found }) => openAtStart + found > 0)
    .toSorted((a, b) => b.overdue - a.overdue || byName(a.name, b.name));
}

async function overdueAt(servers: readonly ServerSpans[], end: Date): Promise<PatchReport['overdue']> {
  const rows = await flatMapInBatches(servers, (record) => {
    const [server, project] = [{ id: record.id, name: record.name }, projectOf(record)];
    const own: PatchReport['overdue'][number][] = [];
    for (const span of record.findings) {
      const { id, since, closedAt } = span;
      const due = missedDueAt(span, end);
      if (due === undefined) continue;
      const whole = { from: new Date(parseFindingTime(since)), to: end };
      const missedDue = firstMissedDue(span, whole);
      const daysOverdue = inDays(timeOverdue([span], whole));
      const row = { id, server, project, since, due, ...(missedDue !== due && { missedDue }), daysOverdue };
      own.push(closedAt === undefined ? row : { ...row, closedAt });
    }
    return own;
  });
  return sortedByKey(rows, ({ due, missedDue = due }) => missedDue);
}

async function lateWithin(
  servers: readonly ServerSpans[],
  period: ReportPeriod,
): Promise<PatchReport['late']> {
  const rows = await flatMapInBatches(servers, (server) => {
    const late = server.findings
      .map((span) => ({ span, due: firstMissedDue(span, period) ?? '' }))
      .filter(({ due }) => due !== '')
      .toSorted((a, b) => compareText(a.due, b.due));
    if (late.length === 0) return [];
    const spans = late.map(({ span }) => span);
    const closings = spans.map(({ closedAt }) => closedAt);
    return [
      {
        server: { id: server.id, name: server.name },
        project: projectOf(server),
        findings: [...new Set(spans.map(({ id }) => id))],
        due: late[0]!.due,
        daysLate: inDays(timeOverdue(spans, period)),
        closedAt: closings.includes(undefined) ? undefined : latestTime(closings),
      },
    ];
  });
  return rows.toSorted((a, b) => b.daysLate - a.daysLate);
}

async function unnotifiedAt(servers: readonly ServerSpans[], end: Date): Promise<PatchReport['notNotified']> {
  const rows = await flatMapInBatches(servers, (server) => {
    const spans = server.findings.filter((span) => wasUnnotifiedAt(span, end));
    const [since] = spans.map((span) => span.since).toSorted();
    if (since === undefined) return [];
    return [
      {
        server: { id: server.id, name: server.name },
        project: projectOf(server),
        findings: spans.map(({ id }) => id),
        since,
        daysExposed: inDays(end.getTime() - parseFindingTime(since)),
      },
    ];
  });
  return sortedByKey(rows, ({ since }) => since);
}

function isCloudWide({ server, project }: Exemption): boolean {
  return server === undefined && project === undefined;
}

/** Returns a function that replaces the ids in an exemption with names, and finds its project. */
function exemptionDescriber(servers: readonly ServerSpans[]) {
  const index = (keysOf: (server: ServerSpans) => string[]) =>
    new Map<string | undefined, ServerSpans>(
      servers.flatMap((server) => keysOf(server).map((key) => [key, server] as const)),
    );
  const ofServer = index(({ id, name }) => [name, id]);
  const ofProject = index((server) => Object.values(projectOf(server)));
  return (exemption: Exemption) => {
    const [server, member] = [ofServer.get(exemption.server), ofProject.get(exemption.project)];
    const home = exemption.project === undefined ? server : member;
    return {
      subject: exemptionKey({
        ...exemption,
        ...(server && { server: server.name }),
        ...(member && { project: projectOf(member).name }),
      }),
      ...(server && { server: { id: server.id, name: server.name } }),
      cve: exemption.cve,
      ...(home && { project: projectOf(home) }),
      approvedBy: exemption.approvedBy,
      reason: exemption.reason,
    };
  };
}
