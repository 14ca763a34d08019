/** Converts the tables of `patch-compliance`: findings, their servers, the log of notices and the last report. */

import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import {
  type NoticeRow,
  respellFindingId,
  type StoredFinding,
  type StoredOwner,
  type StoredPoll,
  type StoredServer,
} from './patch-rows.ts';

type ServerHistory = { readonly cases: readonly StoredFinding[] };

export async function convertFindings(data: StoredData): Promise<void> {
  await rewriteRows(data, 'patch-cases', convertHistory);
  await rewriteRows(data, 'patch-notices', convertNoticeRow);
  await rewriteRows(data, 'patch-reports', convertReportedPoll);
  await recordServers(data);
}

/** 0.1.0 stored ids as a file had them. `cve-2026-1` must not count as fixed because `CVE-2026-1` is listed. */
export function convertHistory(row: ServerHistory): ServerHistory {
  const byId = Map.groupBy(row.cases, ({ id }) => respellFindingId(id));
  const cases = Array.from(byId, ([id, spellings]) => {
    const finding = spellings.find(({ resolvedAt }) => resolvedAt === undefined) ?? spellings[0]!;
    return convertFinding({ ...finding, id });
  });
  return { ...row, cases };
}

function convertFinding(finding: StoredFinding): StoredFinding {
  // 0.1.0 closed a finding when a list no longer had it, and stored no outcome.
  if (finding.resolvedAt !== undefined) return { ...finding, outcome: finding.outcome ?? 'unlisted' };
  // It also took a cell with several CVEs for one finding. No feed shows that again, which does not prove a fix.
  return /CVE-.+CVE-/.test(finding.id) ? { ...finding, adopted: true } : finding;
}

/** The log follows the ids of the findings, so that nobody is told twice. */
export function convertNoticeRow(row: NoticeRow): NoticeRow {
  const told = Object.entries(row.told).map(([server, findings]) => {
    const byId = Map.groupBy(Object.entries(findings), ([id]) => respellFindingId(id));
    const times = Array.from(byId, ([id, spellings]) => [
      id,
      (spellings.find(([spelling]) => spelling === id) ?? spellings[0]!)[1],
    ]);
    return [server, Object.fromEntries(times)];
  });
  return { ...row, told: Object.fromEntries(told) };
}

/** Drops what releases up to 0.9.0 compared instead of `needs`. A report that 0.7.0 has held back is still owed. */
export function convertReportedPoll(row: StoredPoll): StoredPoll {
  const { takenAt, needs, at, completeAt, deleted, postponedSince } = row;
  return { takenAt, needs, at: postponedSince === undefined ? at : undefined, completeAt, deleted };
}

/** 0.1.0 stored servers only with their owners. The next poll replaces these records. */
async function recordServers(data: StoredData): Promise<void> {
  const { redis, prefix } = data;
  const table = `${prefix}:table:patch-servers`;
  const recorded = new Set(await redis.hkeys(table));
  const missing = (await redis.hkeys(`${prefix}:table:patch-cases`)).filter((id) => !recorded.has(id));
  if (missing.length === 0) return;
  const records = recordsOf(missing, (await readStoredRows<StoredOwner>(data, 'patch-owners')).values());
  await redis.hset(table, new Map(records.map(([id, server]) => [id, JSON.stringify(server)])));
}

/** Of a server without an owner, only the id is known. */
export function recordsOf(ids: readonly string[], owners: Iterable<StoredOwner>): [string, StoredServer][] {
  const owned = new Map(
    [...owners].flatMap(({ servers }) => servers.map(({ id, ...server }) => [id, server] as const)),
  );
  return ids.map((id) => [id, owned.get(id) ?? { name: id, projectId: 'unknown' }]);
}
