/**
 * Up to 0.10.0, a run stayed open for as long as its hypervisor was in maintenance. This stores what those runs knew in
 * their rows, and ends them. Nova's reason, the silences and the hand-back files stay valid, because the row names the run.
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
close_run(args.run, args.state)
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
    // The caller of a child run would take a success for the end of the maintenance, and go on to its next host.
    const state = run.fields.attached === undefined ? 'succeeded' : 'cancelled';
    await data.redis.eval(
      CONVERT,
      1,
      data.prefix,
      JSON.stringify({ run: run.id, row: JSON.stringify(row), state }),
    );
  });

  // The other rows belong to runs that have ended or are about to be retired.
  await rewriteRows<StoredMaintenance>(data, 'maintenances', (row) =>
    row.hypervisor === undefined ? row : undefined,
  );
  await rewriteRows<StoredChange>(data, 'maintenance-changes', (row) =>
    row.kind === undefined ? undefined : row,
  );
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
