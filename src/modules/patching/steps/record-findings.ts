/**
 * The writes that keep lists and reports current. A server's *history* holds its findings between polls. Its
 * *records* are for reports: its name, project and exposure, and its closed findings. Both are written in the
 * same step, so a closed finding is archived exactly once.
 */
import type { Cooperative } from '../../../common/cooperative.ts';
import { localDay } from '../../../common/time/local-time.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import type {
  EvaluationInput,
  Histories,
  PollEvaluation,
  ServerHistory,
} from '../findings/finding-history.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import {
  closedBy,
  type RecordedServer,
  recordedServer,
  type ServerSpans,
} from '../findings/finding-records.ts';
import { keepPast, type StoredFindings } from '../findings/overdue-times.ts';
import { type Exemption, grantsBy } from '../policy/exemptions.ts';
import {
  countServers,
  dailyCounts,
  type FindingTotals,
  groupFindings,
  mostCommonNewFinding,
} from '../reports/finding-counts.ts';
import {
  closedTable,
  PATCH_ARCHIVES,
  PATCH_DAILY_COUNTS,
  PATCH_SERVERS,
  PATCH_TOTALS,
  TOTALS_ROW,
} from '../tables.ts';
import type { PatchSettings } from './patch-options.ts';
import { isPastRetention } from './record-exemptions.ts';
import { runCooperatively } from './run-cooperatively.ts';

/** By server id. */
export interface PendingRecords {
  /** null: to be deleted. */
  readonly servers: ReadonlyMap<string, RecordedServer | null>;
  readonly closed: ReadonlyMap<string, ServerSpans>;
}

interface PollChanges {
  readonly input: EvaluationInput;
  /** All histories before this poll. `evaluation.next` has only those that the poll changes (null: deleted). */
  readonly before: Histories;
  readonly evaluation: PollEvaluation;
}
type ServerRecords = ReadonlyMap<string, RecordedServer>;

const BATCH_SIZE = 2000;
const SETTLED_AT_ONCE = 200;

/** Stores the totals with the calling step, and returns records and histories for the caller to write in batches. */
export async function prepareRecords(
  { cloud, options }: Context<PatchSettings>,
  scope: StepScope,
  changes: PollChanges,
): Promise<{ records: PendingRecords; historiesToWrite: Map<string, ServerHistory | null> }> {
  const { input, before, evaluation } = changes;
  await writeTotals(scope, evaluation, input.zone);
  const { names: projects } = await cloud.projects([
    ...new Set(input.servers.map(({ projectId }) => projectId)),
  ]);
  const storedRecords = await scope.table(PATCH_SERVERS).all();
  const freshRecords = new Map(
    input.servers.map((server) => [
      server.id,
      recordedServer(server, projects[server.projectId], evaluation.servers.get(server.id)?.exposure),
    ]),
  );
  const servers = await runCooperatively(scope, changedServers(storedRecords, freshRecords));
  const closed = await runCooperatively(scope, closedFindings(changes, storedRecords, freshRecords));
  const historiesToWrite = new Map(evaluation.next);
  // The batches are taken from the histories, so a changed record is written only if its history is listed too.
  for (const id of servers.keys())
    if (!historiesToWrite.has(id)) historiesToWrite.set(id, before.get(id) ?? null);
  const records = { stored: storedRecords, fresh: freshRecords };
  const settled = await runCooperatively(scope, settleHistories(changes, records, options.keepDays));
  for (const [id, history] of settled) historiesToWrite.set(id, history);
  return { records: { servers, closed }, historiesToWrite };
}

export function writeRecords(
  { table, now }: StepScope,
  records: PendingRecords,
  ids: readonly string[],
): void {
  const at = now().toISOString();
  const month = at.slice(0, 7);
  for (const id of ids) {
    const [server, closed] = [records.servers.get(id), records.closed.get(id)];
    if (server === null) table(PATCH_SERVERS).delete(id);
    else if (server !== undefined) table(PATCH_SERVERS).set(id, server);
    if (closed !== undefined) table(closedTable(month)).set(`${id} ${at}`, closed);
  }
  if (ids.some((id) => records.closed.has(id))) table(PATCH_ARCHIVES).set(month, true);
}

/** Deletes the archives of months that ended before `oldest`. */
export async function deleteOldRecords({ table }: Pick<StepScope, 'table'>, oldest: string): Promise<void> {
  const kept = oldest.slice(0, 7);
  const months = [...(await table(PATCH_ARCHIVES).all()).keys()].filter((month) => month < kept);
  if (months.length === 0) return;
  for (const month of months) {
    const archive = table(closedTable(month));
    const keysOnly = await archive.all(() => null); // Dropping the rows saves memory.
    for (const key of keysOnly.keys()) archive.delete(key);
    table(PATCH_ARCHIVES).delete(month);
  }
  const totals = await table(PATCH_TOTALS).get(TOTALS_ROW);
  if (totals) table(PATCH_TOTALS).set(TOTALS_ROW, { ...totals, recordedSince: `${kept}-01T00:00:00Z` });
}

async function writeTotals(
  { table, now }: StepScope,
  { servers, counts }: PollEvaluation,
  zone: string,
): Promise<void> {
  const stored = await table(PATCH_TOTALS).get(TOTALS_ROW);
  const totals: FindingTotals = {
    recordedSince: stored?.recordedSince ?? toIsoSeconds(now()),
    servers: counts.states,
    groups: groupFindings(servers.values()),
    shortfall: stored?.shortfall,
  };
  if (JSON.stringify(totals) !== JSON.stringify(stored)) table(PATCH_TOTALS).set(TOTALS_ROW, totals);
  const day = localDay(now().getTime(), zone);
  const mostCommonNew = mostCommonNewFinding(servers.values(), day, zone);
  const today = {
    ...dailyCounts(totals.groups, now()),
    servers: countServers(servers.values(), now()),
    mostCommonNew,
  };
  if (JSON.stringify(today) !== JSON.stringify(await table(PATCH_DAILY_COUNTS).get(day)))
    table(PATCH_DAILY_COUNTS).set(day, today);
}

function* changedServers(
  storedRecords: ServerRecords,
  freshRecords: ServerRecords,
): Cooperative<PendingRecords['servers']> {
  const changed = new Map<string, RecordedServer | null>();
  for (const [n, id] of [...new Set([...freshRecords.keys(), ...storedRecords.keys()])].entries()) {
    if (n % BATCH_SIZE === 0) yield;
    const wanted = freshRecords.get(id);
    const known = storedRecords.get(id);
    const hasChanged =
      known === undefined ? wanted !== undefined : JSON.stringify(wanted) !== JSON.stringify(known);
    if (hasChanged) changed.set(id, wanted ?? null);
  }
  return changed;
}

function* closedFindings(
  changes: PollChanges,
  storedRecords: ServerRecords,
  freshRecords: ServerRecords,
): Cooperative<PendingRecords['closed']> {
  const { input, evaluation } = changes;
  const withGrants = grantAdder(input.exemptions ?? [], input);
  const closed = new Map<string, ServerSpans>();
  for (const [n, id] of [...evaluation.next.keys()].entries()) {
    if (n % BATCH_SIZE === 0) yield;
    const before = changes.before.get(id);
    const server = freshRecords.get(id) ?? storedRecords.get(id);
    if (before === undefined || server === undefined) continue;
    const isDeleted = !freshRecords.has(id);
    const at = toIsoSeconds(isDeleted ? input.now : new Date(input.poll.takenAt));
    const after = evaluation.next.get(id) ?? null;
    const change = { after, isDeleted, at, leavesWhenPatched: input.poll.leavesWhenPatched };
    const findings = closedBy(withGrants(before, { id, ...(storedRecords.get(id) ?? server) }), change);
    const { name, projectId, projectName = projectId } = server;
    if (findings.length > 0) closed.set(id, { id, name, projectId, projectName, findings });
  }
  return closed;
}

/** The histories that have to store their past, because a due date has moved, or an exemption no longer applies as it did. */
function* settleHistories(
  { input, before, evaluation }: PollChanges,
  { stored, fresh }: Record<'stored' | 'fresh', ServerRecords>,
  keepDays: number,
): Cooperative<Histories> {
  const { exemptions = [], now } = input;
  const kept = exemptions.filter((exemption) => !isPastRetention(exemption, keepDays, now));
  const [withAll, withKept] = [grantAdder(exemptions, input), grantAdder(kept, input)];
  const settled = new Map<string, ServerHistory>();
  for (const [n, [id, old]] of [...before].entries()) {
    if (n % SETTLED_AT_ONCE === 0) yield;
    const [history, server] = [evaluation.next.get(id) ?? old, fresh.get(id)];
    if (server === undefined || evaluation.next.get(id) === null) continue;
    const oldServer = stored.get(id) ?? server;
    if (history === old && oldServer.image === server.image && kept.length === exemptions.length) continue;
    const [was, is] = [withAll(old, { id, ...oldServer }), withKept(history, { id, ...server })];
    const next = keepPast(was, is, toIsoSeconds(now));
    if (next !== history) settled.set(id, next);
  }
  return settled;
}

function grantAdder(
  exemptions: readonly Exemption[],
  { policy, zone, now }: EvaluationInput,
): (history: ServerHistory, server: RecordedServer & { readonly id: string }) => StoredFindings {
  const grantsOf = grantsBy(exemptions, { now, zone: policy.timezone ?? zone });
  return (history, server) => ({ history, grantOf: grantsOf(server, history.exemptAs) });
}
