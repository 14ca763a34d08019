/** The list of open patch findings, and their counts. */

import { z } from 'zod';
import { memoize, memoizeWeakly } from '../../../common/memoize.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { defineAction } from '../../../core/actions/action.ts';
import {
  Filter,
  formatPage,
  Named,
  PAGE_FIELDS,
  pageOf,
  searchFor,
  sortedByKey,
  sortedByName,
} from '../../../core/actions/listing.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { dueInForce, FINDING_STATES, findingStateAt } from '../findings/finding-dates.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import { ownersDeadline } from '../notices/daily-limit.ts';
import { type NoticeClock, noticeClock } from '../notices/notice-clock.ts';
import { findNoticeTimes, type NoticeLog, ownerRow } from '../notices/notice-log.ts';
import { ruleName } from '../policy/policy-rules.ts';
import { exploitedIn } from '../policy/vulnerabilities.ts';
import {
  countByRuleAndAge,
  type FindingCount,
  type FindingTotals,
  nameOfState,
} from '../reports/finding-counts.ts';
import { KEV_ROW, PATCH_KEV, PATCH_TOTALS, TOTALS_ROW } from '../tables.ts';
import {
  type FindingsContext,
  inProject,
  ProjectFilter,
  projectOf,
  readOpenFindings,
  type ServerWithFindings,
} from './open-findings.ts';
import { readNoticeLog } from './read-notice-log.ts';

const FindingSchema = z
  .object({
    id: z
      .string()
      .describe(
        'The ID of the finding: a CVE, an advisory ID, security-updates, reboot-required or not-reporting',
      ),
    kind: z.enum(['advisory', 'updates', 'reboot', 'silence']),
    state: z
      .enum(FINDING_STATES)
      .describe('`unknown` if a list that is not trusted no longer has the finding'),
    since: Timestamp,
    due: Timestamp,
    notNotified: z
      .literal(true)
      .optional()
      .describe(
        'Set until the period of its owner begins. `due` is then the date that a notice would give now',
      ),
    missedDue: Timestamp.optional().describe(
      'An earlier due date that an overdue finding has missed, for example before an exemption',
    ),
    askedBy: Timestamp.optional().describe(
      'The deadline that the owner was given, if that is later than `due`',
    ),
    exemptUntil: Timestamp.optional(),
    rule: z.string().describe('The rule of the patch policy that set the due date of the finding'),
    exploited: z.boolean().describe('Whether the vulnerability is known to be exploited'),
    exposure: z.enum(['exposed', 'internal', 'unknown']),
    exposureDetail: z.string().optional().describe('The open ports of the server, or why they are unknown'),
    server: Named,
    project: Named,
    owner: z.string().optional().describe('The mail address of the owner. Absent if no owner was found'),
    lastNotified: Timestamp.optional(),
  })
  .meta({ id: 'Finding' });
export type ListedFinding = RecordOf<typeof FindingSchema>;

const FindingList = z.object({
  total: z.int().describe('The total number of matching findings across all pages'),
  findings: z.array(FindingSchema),
});
const FindingQuery = z.strictObject({
  project: ProjectFilter,
  owner: Filter.describe('Show only findings on servers of the owner with this mail address'),
  search: Filter.describe('Text to search for in servers, projects, owners and CVEs'),
  state: z.enum(FINDING_STATES).optional().describe('Show only findings in this state'),
  ...PAGE_FIELDS,
});

export const LIST_FINDINGS = defineAction({
  id: 'findings',
  route: ['GET', '/findings', 'List open patch findings, earliest due date first'],
  query: FindingQuery,
  result: FindingList,
  run: listFindings,
  description: 'Lists the open findings from the latest run of patch-compliance, earliest due date first.',
  flags: { owner: { placeholder: 'address' } },
  print({ total, findings }, _, query) {
    if (total === 0) return ['No findings to list.'];
    const rows = findings.map((one) => [
      nameOfState(one.state, one),
      one.notNotified ? null : { at: one.missedDue ?? one.due },
      one.id,
      one.server.name,
      one.project.name,
      one.owner ?? 'not found',
      formatRisk(one),
    ]);
    const columns = ['state', 'due', 'finding', 'server', 'project', 'owner', 'risk'];
    return [{ columns, rows }, formatPage('finding', total, query)];
  },
  warn: warnIfNeverPolled,
});

export async function listFindings(
  { limit, page, ...filters }: Partial<z.output<typeof FindingQuery>>,
  context: FindingsContext,
): Promise<RecordOf<typeof FindingList>> {
  const { control, now } = context;
  const { servers, policy } = await readOpenFindings(context);
  const all = selectFindings(servers, filters, now);
  const { log: notices } = await readNoticeLog(control, now);
  const isExploited = exploitedIn((await control.rows(PATCH_KEV)).get(KEV_ROW), policy.kev);
  const clock = noticeClock(policy, context.config.timezone, now);
  const findings = pageOf(all, { limit, page }).map(({ server, finding }) => ({
    ...listed(server, finding, notices, clock),
    exploited: isExploited(finding.id),
  }));
  return { total: all.length, findings };
}

function selectFindings(
  servers: readonly ServerWithFindings[],
  { project, owner, search = '', state }: Partial<z.output<typeof FindingQuery>>,
  now: Date,
): Readonly<ReturnType<typeof sortByDueDate>> {
  const all = sortByDueDate(servers);
  if (search === '' && (project ?? owner ?? state) === undefined) return all;
  const selected = new Set(
    inProject(servers, project).filter(
      (server) => owner === undefined || (server.owner && ownerRow(server.owner) === mailKey(owner)),
    ),
  );
  const matches = searchFor(search);
  const matchesFinding = memoize(matches);
  const matching = new Set(
    servers.filter((one) => [one.id, one.name, one.projectName, one.owner?.email].some(matches)),
  );
  return all.filter(
    ({ server, finding }) =>
      selected.has(server) &&
      (matching.has(server) || matchesFinding(finding.id)) &&
      (state === undefined || findingStateAt(finding, now) === state),
  );
}

const sortByDueDate = memoizeWeakly((servers: readonly ServerWithFindings[]) =>
  sortedByKey(
    sortedByName(servers).flatMap((server) => server.findings.map((finding) => ({ server, finding }))),
    ({ finding }) => finding.missedDue ?? dueInForce(finding),
  ),
);

/** Reads one row, whatever the size of the cloud. Exemptions count from the next poll. Undefined before the first. */
export async function readFindingCounts(
  control: RunControl,
  now: Date,
): Promise<
  | (Pick<FindingTotals, 'recordedSince' | 'servers'> & { readonly findings: readonly FindingCount[] })
  | undefined
> {
  const row = (await control.rows(PATCH_TOTALS)).get(TOTALS_ROW);
  if (row === undefined) return undefined;
  const { groups, recordedSince, servers } = row;
  return { recordedSince, servers, findings: countByRuleAndAge(groups, now) };
}

export async function warnIfNeverPolled(
  { total }: { readonly total: number },
  { control, now }: FindingsContext,
): Promise<string | undefined> {
  const isKnown = total > 0 || (await readFindingCounts(control, now)) !== undefined;
  return isKnown
    ? undefined
    : 'No patch feed has been read yet. To read one, run: nightshift run patch-compliance';
}

function listed(
  server: ServerWithFindings,
  finding: EvaluatedFinding,
  notices: NoticeLog,
  clock: NoticeClock,
): Omit<ListedFinding, 'exploited'> {
  const [state, due] = [findingStateAt(finding, clock.now), dueInForce(finding)];
  const { id, kind, since, missedDue, notNotified, exemptUntil, rule } = finding;
  const { owner, exposure = 'unknown', exposureDetail } = server;
  const log = owner && notices.get(ownerRow(owner));
  const notified = log && findNoticeTimes(log, server.id, finding);
  const askedBy = notified && ownersDeadline(finding, { row: log, server: server.id }, clock);
  return {
    id,
    kind,
    state,
    since,
    due,
    ...(notNotified && { notNotified: true }),
    ...(state === 'overdue' && missedDue !== undefined && { missedDue }),
    ...(state !== 'exempt' && askedBy !== undefined && askedBy > due && { askedBy }),
    ...(exemptUntil !== undefined && { exemptUntil }),
    rule: ruleName(rule),
    exposure,
    ...(exposureDetail !== undefined && { exposureDetail }),
    server: { id: server.id, name: server.name },
    project: projectOf(server),
    ...(owner && { owner: owner.email }),
    ...(notified && { lastNotified: notified.at }),
  };
}

function formatRisk({ exploited, exposure, exposureDetail }: ListedFinding): string {
  const reach =
    exposureDetail && (exposure === 'unknown' ? `possibly exposed: ${exposureDetail}` : exposureDetail);
  return [exploited && 'exploited', reach].filter(Boolean).join(', ');
}
