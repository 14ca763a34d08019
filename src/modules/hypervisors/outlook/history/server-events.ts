/** Derives the history of a server from what is stored about it. `describe-server-event.ts` has the words. */

import { isChildRun, rootJobOf } from '../../../../common/run-names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { EarlierNote } from '../../../../core/engine/runs/runs.ts';
import { CAMPAIGN_JOB, DEFRAGMENT_JOB, DRAIN_JOB, REBOOT_JOB } from '../../names/jobs.ts';
import type { MaintenanceFacts } from '../../tables/finished-maintenances.ts';
import type { ServerMove } from '../../tables/servers.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { type EventOf, type NamedMaintenance, nameMaintenance, sortEvents } from './event.ts';

/** The work for which a server was moved or went off. */
export type Cause =
  | { readonly kind: 'reboot' | 'reinstallation'; readonly hypervisor: string }
  | ({ readonly kind: 'maintenance' } & NamedMaintenance)
  | { readonly kind: 'defragmentation' }
  | { readonly kind: 'job'; readonly job: string };

interface Departure {
  readonly from: string;
  readonly cause: Cause;
}

type Migration = Departure & Pick<ServerMove, 'to'> & { readonly tookMs: number };

export interface ServerEventFacts {
  readonly 'live-migrated': Migration;
  readonly 'cold-migrated': Migration & Pick<ServerMove, 'isStopped'>;
  readonly 'migration-failed': Departure;
  readonly 'shut-down': Departure;
  /** It is dated to when Nightshift found out. */
  readonly 'lost-power': Departure;
  /** `offSince` is absent if it has lost power, at an unknown time. */
  readonly 'running-again': { readonly cause: Cause; readonly offSince?: EpochMs | undefined };
  /** `left`: Nightshift has not tried, for example because somebody else had acted on it. */
  readonly 'not-started': { readonly kind: 'failed' | 'left'; readonly why: string };
  readonly evacuated: Departure;
  readonly harmed: Pick<LostServer, 'symptom' | 'hypervisor'>;
  /** What any other run has recorded about it. */
  readonly noted: Pick<EarlierNote, 'verdict' | 'code' | 'why'>;
}

export type ServerEvent = EventOf<ServerEventFacts>;

export interface ServerPast {
  readonly id: string;
  readonly moves: readonly ServerMove[];
  /** Open and finished ones, of any servers. */
  readonly maintenances: readonly MaintenanceFacts[];
  readonly loss?: LostServer | undefined;
  readonly latestNote?: EarlierNote | undefined;
}

/** The newest event comes first. */
export function listServerEvents({ id, moves, maintenances, loss, latestNote }: ServerPast): ServerEvent[] {
  const events = [
    ...moves.flatMap((move) =>
      listMoveEvents(
        move,
        maintenances.find(({ run }) => run === move.run),
        id,
      ),
    ),
    ...maintenances.flatMap((row) => listPowerLossEvents(row, id)),
  ];
  if (loss !== undefined) {
    const { noticedAt: at, symptom, hypervisor } = loss;
    events.push({ at, code: 'harmed', facts: { symptom, hypervisor } });
  }
  // The end of a shutdown is an event already.
  if (latestNote !== undefined && !['started again', 'left'].includes(latestNote.verdict)) {
    const { at, run, ...facts } = latestNote;
    events.push({ at: Date.parse(at), run, code: 'noted', facts });
  }
  return sortEvents(events);
}

function listMoveEvents(move: ServerMove, row: MaintenanceFacts | undefined, id: string): ServerEvent[] {
  const { how, from, to, isStopped, run, startedAt, endedAt: at, notStarted } = move;
  const cause = row ? causeOfMaintenance(row) : causeOfRun(move);
  const origin = { at, run, maintenance: row?.run };
  const migration = { from, to, cause, tookMs: at - startedAt };
  if (how === 'live') return [{ ...origin, code: 'live-migrated', facts: migration }];
  if (how === 'cold') return [{ ...origin, code: 'cold-migrated', facts: { ...migration, isStopped } }];
  if (how === 'failed') return [{ ...origin, code: 'migration-failed', facts: { from, cause } }];
  const stop: ServerEvent = { ...origin, code: 'shut-down', facts: { from, cause } };
  const events: ServerEvent[] = [stop];
  if (notStarted !== undefined) {
    const { kind, why } = notStarted;
    events.push({ ...origin, at: notStarted.at, code: 'not-started', facts: { kind, why } });
  }
  const endedAt = findEndOfStop(move, row?.servers[id]);
  if (endedAt !== undefined)
    events.push({ ...origin, at: endedAt, code: 'running-again', facts: { cause, offSince: at } });
  return events;
}

/** Only its maintenance sees a server come up without us. A start after a later loss of power belongs to that loss. */
function findEndOfStop(
  { runningAt }: ServerMove,
  { off, end }: Partial<MaintenanceFacts['servers'][string]> = {},
): EpochMs | undefined {
  if (off?.kind === 'crashed') return runningAt !== undefined && runningAt < off.at ? runningAt : undefined;
  return runningAt ?? (end?.kind === 'running' ? end.at : undefined);
}

/** Only its maintenance knows of a server that went off without a shutdown. */
function listPowerLossEvents(row: MaintenanceFacts, id: string): ServerEvent[] {
  const { off, end, host: from = '' } = row.servers[id] ?? {};
  if (off?.kind !== 'crashed') return [];
  const [cause, origin] = [causeOfMaintenance(row), { run: row.run, maintenance: row.run }];
  const loss: ServerEvent = { ...origin, at: off.at, code: 'lost-power', facts: { from, cause } };
  if (end === undefined || end.kind === 'deleted') return [loss];
  const after = { ...origin, at: end.at };
  if ('why' in end) return [loss, { ...after, code: 'not-started', facts: { kind: end.kind, why: end.why } }];
  if (end.kind === 'moved') return [loss, { ...after, code: 'evacuated', facts: { from, cause } }];
  return [loss, { ...after, code: 'running-again', facts: { cause } }];
}

function causeOfMaintenance(row: MaintenanceFacts): Cause {
  return { kind: 'maintenance', ...nameMaintenance(row) };
}

/** A campaign reboots in its child runs. Its own migrations only try a server out. */
function causeOfRun({ run, from, isForReinstallation }: ServerMove): Cause {
  const job = rootJobOf(run);
  if (job === REBOOT_JOB || (job === CAMPAIGN_JOB && isChildRun(run)))
    return { kind: isForReinstallation ? 'reinstallation' : 'reboot', hypervisor: from };
  if (job === DRAIN_JOB) return { kind: 'maintenance', name: from, isOutage: false };
  return job === DEFRAGMENT_JOB ? { kind: 'defragmentation' } : { kind: 'job', job };
}
