/**
 * Up to 0.10.0, a run stayed open for as long as its hypervisor was in maintenance. This stores what those runs knew in
 * their rows, and ends them. Nova's reason, the silences and the hand-back files stay valid, because the row names the run.
 * A run that another one has called stays open, because its caller would take its end for that of the maintenance.
 */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Json } from '../../../core/engine/job.ts';
import { PRELUDE } from '../../../core/engine/redis/scripts.ts';
import { handbackDir, readHandback } from '../../../core/installation/handback.ts';
import { stateKey } from '../../../modules/hypervisors/names/step-keys.ts';
import { listOrphanedChanges } from '../../../modules/hypervisors/tables/hand-back.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import { forEachRun, isOpen, type Journal, readJournal, readResult, type StoredRun } from './stored-runs.ts';

type StoredMaintenance = {
  hypervisor?: string;
  run: string;
  by: string;
  reason: string;
  state: string;
  until: string | null;
  problem: string | null;
  staying?: string[];
};
type StoredChange = { kind?: string; run: string; by: string; until: string | null; acceptChanges: boolean };
type StoredGuest = {
  id: string;
  name: string;
  ramMb: number;
  by: string;
  action: string | null;
  status?: string;
};

const CONVERT = `${PRELUDE}
redis.call('HSET', key('table', 'maintenances'), args.run, args.row)
redis.call('HSET', key('table', 'standing runs'), args.run, '"in force"')
redis.call('HSET', run_key(args.run), 'fence', next_fence(args.run))
disown(args.run)
if args.state then return close_run(args.run, args.state) end
local hash = run_key(args.run)
for _, step in ipairs(args.steps) do redis.call('HSET', hash .. ':journal', step[1], step[2]) end
redis.call('HSET', hash, 'options', args.options, 'jobVersion', 7)
redis.call('HDEL', hash, 'jobChanged', 'questions')
for _, name in ipairs(redis.call('SMEMBERS', hash .. ':leases')) do release(args.run, name) end
release_slots(args.run)
leave_slot_queues(args.run)
requeue(args.run)
`;

export async function convertMaintenances(data: StoredData): Promise<void> {
  const rows = [...(await readStoredRows<StoredMaintenance>(data, 'maintenances')).values()];
  const changes = await readStoredRows<StoredChange>(data, 'maintenance-changes');
  await forEachRun(data, async (run) => {
    const stored = rows.find((row) => row.run === run.id && row.hypervisor !== undefined);
    const isDrained =
      stored !== undefined && stored.state !== 'draining' && stored.state !== 'running commands';
    if (!isDrained || !isOpen(run) || run.fields.outdated !== undefined) return;
    const change = changes.get(stored.hypervisor!);
    const row = await toRow(data, run, stored, change?.run === run.id ? change : undefined);
    const fate = decideRun(run, await readJournal(data, run));
    const isAwaited = 'steps' in fate || undefined;
    const args = { run: run.id, row: JSON.stringify({ ...row, isAwaited }), ...fate };
    await data.redis.eval(CONVERT, 1, data.prefix, JSON.stringify(args));
  });

  // The other rows belong to runs that have ended or are about to be retired.
  await rewriteRows<StoredMaintenance>(data, 'maintenances', (row) =>
    row.hypervisor === undefined ? row : undefined,
  );
  await rewriteRows<StoredChange>(data, 'maintenance-changes', (row) =>
    row.kind === undefined ? undefined : row,
  );
}

/** The state in which the run ends, or the options and records with which it only waits for its row. */
function decideRun({ id, fields }: StoredRun, journal: Journal) {
  if (fields.attached === undefined) return { state: 'succeeded' };
  // Such a run would not have succeeded either.
  const hasFailed = journal
    .entries()
    .some(([key, { state }]) => /^command \d+$/.test(key) && state !== 'done');
  if (hasFailed || fields.cancel !== undefined) return { state: 'cancelled' };
  const steps = Array.from(journal, ([key, record]) => {
    const state = record.state === 'begun' || record.state === 'unknown' ? 'skipped' : record.state;
    return [key, JSON.stringify({ ...record, state, optional: true })];
  });
  const options = { ...(JSON.parse(fields.options ?? '{}') as object), maintenance: id };
  return { steps, options: JSON.stringify(options) };
}

async function toRow(
  data: StoredData,
  run: StoredRun,
  stored: StoredMaintenance,
  change: StoredChange | undefined,
) {
  const { hypervisor: name = '', by, reason, state, problem, staying } = stored;
  const journal = await readJournal(data, run);
  const times = [...journal.values()].map(({ startedAt }) => Date.parse(startedAt));
  const [since, changedAt] = [Math.min(...times), Math.max(...times)];
  const isTaken = await hasSeenChange(data, run, journal, change);
  const end = change?.until && !isTaken ? change.until : stored.until;
  const until = end === null ? null : Date.parse(end);
  const isAsked =
    state === 'checking' || run.fields.cancel !== undefined || (change?.until === null && !isTaken);
  const askedBack = { by: change?.by ?? by, at: changedAt, acceptChanges: change?.acceptChanges ?? false };
  const { remindMinutes = 60 } = JSON.parse(run.fields.options ?? '{}') as { remindMinutes?: number };
  const hasReminded = journal.keys().some((key) => key.startsWith('mail reminder'));
  const host = {
    stage: problem === null ? 'ready' : 'not-ready',
    problem: problem ?? undefined,
    staying,
    ...(isAsked ? { askedBack } : problem !== null && until === null && { waitsForOperator: true }),
    ...(await readChanges(data, run, journal, name)),
  };
  return {
    run: run.id,
    name,
    by,
    reason,
    since,
    changedAt,
    until,
    remindMinutes,
    remindAt:
      until === null || hasReminded || remindMinutes === 0 ? undefined : until - remindMinutes * MINUTE_MS,
    hosts: { [name]: host },
    servers: await readStoppedServers(data, run, journal, name),
    reported: [`drained until ${stored.until && Date.parse(stored.until)}`, `not-ready false ${changedAt}`],
  };
}

/** A run left a request in its table after it had acted on it. */
async function hasSeenChange(data: StoredData, run: StoredRun, journal: Journal, change: Json | undefined) {
  for (const step of journal) {
    const wakeup = step[0].startsWith('wait (') ? await readResult(data, run, step) : undefined;
    if (JSON.stringify((wakeup as { change?: Json } | undefined)?.change) === JSON.stringify(change))
      return true;
  }
  return false;
}

/** The journal is shared by all machines, but only the hand-back files have the site's commands. */
async function readChanges(data: StoredData, run: StoredRun, journal: Journal, name: string) {
  const result = async (key: string) => {
    const record = journal.get(key);
    return (
      record && ((await readResult(data, run, [key, record])) as Record<string, Json> | null | undefined)
    );
  };
  const files = listOrphanedChanges(await readHandback(handbackDir(data.stateDir)));
  const holds = files.filter((file) => file.run === run.id).map(({ hold }) => hold);
  const prepared: [string, Json][] = [];
  for (const key of journal.keys()) {
    const role = /^prepare (\S+) for /.exec(key)?.[1];
    if (role !== undefined) prepared.push([role, (await result(`look at ${role} for ${name}`)) ?? null]);
  }
  const away = (await readStoredRows<{ run: string; roles: string[] }>(data, 'hosts-away')).get(name);
  const { serviceId, agents } = (await result('check that it is empty')) ?? {};
  const [recorded] = holds.flatMap((hold) => (hold.kind === 'disabled' ? [hold.expected] : []));
  return {
    expected: recorded ?? (serviceId && { ...(await result(stateKey(name))), serviceId, agents }),
    precautions: {
      roles: away?.run === run.id ? away.roles : [],
      prepared,
      silenced: journal.has(`silence ${name}`),
      commands: holds.flatMap((hold) => (hold.kind === 'site command' ? hold.command : [])),
    },
  };
}

async function readStoppedServers(data: StoredData, run: StoredRun, journal: Journal, host: string) {
  const servers: Record<string, Json> = {};
  for (const step of [...journal].toSorted(([, a], [, b]) => a.n - b.n)) {
    const found = step[0].startsWith('guests of ') ? await readResult(data, run, step) : undefined;
    const { running = [], guests = running } = (found ?? {}) as {
      running?: StoredGuest[];
      guests?: StoredGuest[];
    };
    for (const { id, name, ramMb, by, action, status } of guests) {
      const stop = [...journal].find(([key]) => key.startsWith(`stop ${id} off `))?.[1];
      if (by !== 'stop' || stop === undefined) continue;
      const off = {
        kind: 'stopped',
        at: Date.parse(stop.startedAt),
        action,
        wasInError: status === 'ERROR' || undefined,
      };
      servers[id] = { name, host, ramMb, fate: { kind: 'goes-off', cause: { code: 'not-live' } }, off };
    }
  }
  return servers;
}
