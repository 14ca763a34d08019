/** The list of owners whose servers have open patch findings. */

import { z } from 'zod';
import { memoizeWeakly } from '../../../common/memoize.ts';
import { type RecordOf, Strings, Timestamp } from '../../../common/record-type.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { defineAction } from '../../../core/actions/action.ts';
import { Filter, formatPage, PAGE_FIELDS, pageOf, searchFor } from '../../../core/actions/listing.ts';
import { dueInForce, type FindingState, findingStateAt, shownDue } from '../findings/finding-dates.ts';
import { type NoticeRow, ownerRow } from '../notices/notice-log.ts';
import { warnIfNeverPolled } from './findings.ts';
import {
  type FindingsContext,
  inProject,
  ProjectFilter,
  projectOf,
  readOpenFindings,
  type ServerWithFindings,
} from './open-findings.ts';
import { readNoticeLog } from './read-notice-log.ts';

const OwnerSchema = z
  .object({
    email: z.string(),
    name: z.string().optional(),
    projects: Strings,
    servers: z.int().describe("The number of this owner's servers that have patch findings"),
    overdue: z.int(),
    open: z.int().describe('Number of findings that are not overdue, exempt or unknown'),
    exempt: z.int(),
    unknown: z.int().describe('Number of findings that a list that is not trusted no longer has'),
    firstDue: Timestamp,
    notNotified: z
      .literal(true)
      .optional()
      .describe(
        'Set until a period of this owner begins. `firstDue` is then the date that a notice would give now',
      ),
    lastNotified: Timestamp.optional(),
    held: z.string().optional().describe('Why the owner has not been sent a patch notice that is due'),
  })
  .meta({ id: 'Owner' });
type ListedOwner = RecordOf<typeof OwnerSchema>;

const OwnerList = z.object({
  total: z.int().describe('The total number of matching owners across all pages'),
  owners: z.array(OwnerSchema),
  unowned: z.int().describe('Number of servers that have findings but no known owner'),
});
const OwnerQuery = z.strictObject({
  project: ProjectFilter,
  search: Filter.describe('Text to search for in mail addresses, names and projects'),
  ...PAGE_FIELDS,
});

export const LIST_OWNERS = defineAction({
  id: 'owners',
  route: ['GET', '/owners', 'List owners with open patch findings, earliest due date first'],
  query: OwnerQuery,
  result: OwnerList,
  run: listOwners,
  description:
    'Lists the owners of servers with open findings, earliest due date first. For details: nightshift why owner ADDRESS',
  print({ total, owners, unowned }, _, query) {
    const rest = unowned === 0 ? [] : [`Servers with findings but no known owner: ${unowned}.`];
    if (total === 0) return ['No owners to list.', ...rest];
    const rows = owners.map((one) => [
      one.email,
      one.servers,
      one.overdue,
      one.open,
      one.exempt,
      one.notNotified ? null : { at: one.firstDue },
      one.lastNotified === undefined ? 'not yet' : { at: one.lastNotified },
      one.held ?? '',
    ]);
    const columns = [
      'owner',
      'servers',
      'overdue',
      'open',
      'exempt',
      'first due',
      'last notified',
      'notice held',
    ];
    return [{ columns, rows }, formatPage('owner', total, query), ...rest];
  },
  warn: warnIfNeverPolled,
});

export async function listOwners(
  { project, search = '', ...paging }: Partial<z.output<typeof OwnerQuery>>,
  context: FindingsContext,
): Promise<RecordOf<typeof OwnerList>> {
  const { servers } = await readOpenFindings(context);
  const { log: notices, undelivered } = await readNoticeLog(context.control, context.now);
  const { owned, unowned } = groupByOwner(inProject(servers, project));
  const matches = searchFor(search);
  const matching = owned.filter(({ owner, projects }) =>
    [owner.email, owner.name, ...projects].some(matches),
  );
  const owners = pageOf(matching, paging).map(({ owner, own, projects }): ListedOwner => {
    const { email, name } = owner;
    const held = undelivered.get(ownerRow(owner)) ?? owner.held;
    const lastNotified = lastNoticeIn(notices.get(ownerRow(owner)));
    return {
      email,
      ...(name !== undefined && { name }),
      projects,
      servers: own.length,
      ...countByState(own, context.now),
      firstDue: own
        .flatMap(({ findings }) => findings.map((one) => shownDue(one, context.now)))
        .reduce((a, b) => (b < a ? b : a)),
      ...(own.every(({ findings }) => findings.every((one) => one.notNotified)) && { notNotified: true }),
      ...(lastNotified !== undefined && { lastNotified }),
      ...(held && { held: held.why }),
    };
  });
  return { total: matching.length, owners, unowned };
}

/** The owner with the earliest due date comes first. */
const groupByOwner = memoizeWeakly((servers: readonly ServerWithFindings[]) => {
  const byOwner = Map.groupBy(servers, ({ owner }) => owner);
  const owned = [...byOwner]
    .flatMap(([owner, own]) => {
      if (owner === undefined) return [];
      const projects = [...new Set(own.map((server) => projectOf(server).name))].toSorted();
      const dues = own.flatMap(({ findings }) => findings.map((one) => one.missedDue ?? dueInForce(one)));
      return { owner, own, projects, firstDue: dues.reduce((a, b) => (b < a ? b : a)) };
    })
    .toSorted((a, b) => compareText(a.firstDue, b.firstDue) || compareText(a.owner.email, b.owner.email));
  return { owned, unowned: byOwner.get(undefined)?.length ?? 0 };
});

function countByState(servers: readonly ServerWithFindings[], now: Date): Record<FindingState, number> {
  const counts = { overdue: 0, open: 0, exempt: 0, unknown: 0 };
  for (const { findings } of servers) for (const one of findings) counts[findingStateAt(one, now)] += 1;
  return counts;
}

function lastNoticeIn(row: NoticeRow | undefined): string | undefined {
  const notified = Object.values(row?.told ?? {}).flatMap((findings) => Object.values(findings));
  return notified
    .map(({ at }) => at)
    .toSorted()
    .at(-1);
}
