/** Stores for each server what release 0.12.0 worked out whenever somebody looked: the work behind its moves and its other events. */

import { isChildRun, rootJobOf } from '../../../common/run-names.ts';
import { CAMPAIGN_JOB, REBOOT_JOB } from '../../../modules/hypervisors/names/jobs.ts';
import {
  type Purpose,
  purposeOfMaintenance,
  purposeOfRun,
} from '../../../modules/hypervisors/names/purpose.ts';
import { campaignWork } from '../../../modules/hypervisors/names/work.ts';
import type {
  StoredServerEvent,
  StoredServerFacts,
} from '../../../modules/hypervisors/tables/server-events.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import type { OldMaintenance, OldMove, OldNote } from './old-rows.ts';
import { readOldMaintenances, readOldNotes } from './read-old.ts';

type Listed = { readonly id: string; readonly name: string };
type OldLoss = StoredServerFacts['harmed'] & { readonly since: string; readonly noticedAt: string };

export async function copyServerHistories(data: StoredData): Promise<void> {
  const maintenances = new Map((await readOldMaintenances(data)).map((row) => [row.run, row]));
  await rewriteRows<OldMove[]>(data, 'server-moves', (moves) =>
    moves.map((move) => {
      const row = maintenances.get(move.run);
      const purpose = move.purpose ?? (row ? purposeOfMaintenance(row) : purposeOfMove(move));
      return { ...move, isForReinstallation: undefined, purpose };
    }),
  );

  const moves = await readStoredRows<OldMove[]>(data, 'server-moves');
  const events = new Map<string, StoredServerEvent[]>();
  for (const row of maintenances.values())
    for (const id of Object.keys(row.servers))
      events.getOrInsert(id, []).push(...listEventsIn(row, id, moves.get(id)));
  for (const [id, { noticedAt, since, symptom, hypervisor }] of await readStoredRows<OldLoss>(
    data,
    'lost-servers',
  )) {
    const key = String(Date.parse(since));
    events
      .getOrInsert(id, [])
      .push({ at: Date.parse(noticedAt), key, code: 'harmed', facts: { symptom, hypervisor } });
  }
  const noted = new Set(await data.redis.hkeys(`${data.prefix}:why`));
  const listed = [...(await readStoredRows<Listed[]>(data, 'hypervisor-servers')).values()].flat();
  for (const { id, name } of listed.filter((server) => noted.has(`server ${server.name}`))) {
    const [{ at, run, ...facts }] = (await readOldNotes(data, `server ${name}`)) as [OldNote];
    // The end of a shutdown is an event already.
    if (!['started again', 'left'].includes(facts.verdict))
      events.getOrInsert(id, []).push({ at, run, key: `${run} ${at}`, code: 'noted', facts });
  }
  const rows = [...events]
    .filter(([, list]) => list.length > 0)
    .map(([id, list]) => [id, JSON.stringify(list.toSorted((a, b) => a.at - b.at))] as const);
  if (rows.length > 0) await data.redis.hset(`${data.prefix}:table:server-events`, new Map(rows));
}

/** A campaign rebooted in its child runs. Its own migrations only tried a server out. */
function purposeOfMove({ run, from, isForReinstallation }: OldMove): Purpose {
  const job = rootJobOf(run);
  if (job === REBOOT_JOB || (job === CAMPAIGN_JOB && isChildRun(run)))
    return { work: campaignWork(isForReinstallation), of: from };
  return purposeOfRun({ runId: run, options: {} }, from);
}

/** Only its maintenance knew of a server that went off without a shutdown, or came up without our start. */
function listEventsIn(row: OldMaintenance, id: string, moves: readonly OldMove[] = []): StoredServerEvent[] {
  const { off, end, host: from } = row.servers[id]!;
  if (off === undefined) return [];
  const origin = { run: row.run, purpose: purposeOfMaintenance(row), key: `${row.run} ${off.at}` };
  const stop = moves.findLast(({ how, run }) => how === 'stop' && run === row.run);
  const isStartTold = stop?.runningAt !== undefined && Date.parse(stop.runningAt) >= off.at;
  if (off.kind === 'stopped')
    return stop && end?.kind === 'running' && stop.runningAt === undefined
      ? [{ ...origin, at: end.at, code: 'running-again', facts: { offSince: Date.parse(stop.endedAt) } }]
      : [];
  const loss = { ...origin, at: off.at, code: 'lost-power', facts: { from } } as const;
  if (end === undefined || end.kind === 'deleted' || (end.kind === 'running' && isStartTold)) return [loss];
  const after = { ...origin, at: end.at };
  if ('why' in end) return [loss, { ...after, code: 'not-started', facts: { kind: end.kind, why: end.why } }];
  if (end.kind === 'moved') return [loss, { ...after, code: 'evacuated', facts: { from } }];
  return [loss, { ...after, code: 'running-again', facts: {} }];
}
