/** Reads how far the move of a guest has come, from its migrations, the server and Placement. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context } from '../../../../../core/context.ts';
import type { Verdict } from '../../../../../core/engine/job.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import type { Cloud, Migration, Server } from '../../../../openstack/fleet/cloud.ts';
import { isFinal } from '../../../../openstack/fleet/is-final.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import { allowsWay, type DrainPolicy, decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import {
  type Guest,
  type GuestMove,
  isOnOtherHypervisor,
  type MigrationOutcome,
  type MoveScope,
} from '../../steps/guest.ts';
import { hasFailedAfterStart } from '../../targets/failing-targets.ts';
import { withAbortsMarked } from '../aborted-migrations.ts';

export interface Settling {
  readonly kind: 'settling';
  readonly why: string;
  readonly hasLeft: boolean;
}

export type MoveStatus =
  | { readonly kind: 'not-started'; readonly server: Server }
  /** Another operation must end first. */
  | { readonly kind: 'pending'; readonly why: string }
  /** The migration has ended, but the server's record or allocation is still on the source. That is usually brief. */
  | Settling
  | { readonly kind: 'running'; readonly migration: Migration }
  | { readonly kind: 'failed'; readonly why: string; readonly migration?: Migration }
  | { readonly kind: 'over'; readonly value: MigrationOutcome };

/** The kinds of migration that Nightshift requests, each with the name of that action in Nova. */
const REQUESTS: ReadonlyMap<Migration['kind'], string> = new Map([
  ['live-migration', 'live-migration'],
  ['migration', 'migrate'],
]);

const MOVED_BY_OTHERS = { kind: 'over', value: { how: 'moved by somebody else' } } as const;

/** Reads the server before its migrations, so that a migration that started in between is not missed. */
export async function readMoveStatus({ cloud }: Context<unknown>, move: GuestMove): Promise<MoveStatus> {
  const { from, guest, settings } = move;
  const server = await cloud.server(guest.id);
  if (server === undefined) return { kind: 'over', value: { how: 'deleted' } };
  const [latest] = await cloud.migrations(guest.id);
  if (latest !== undefined && !isFinal(latest)) return judgeOpenMigration(move, server, latest);
  const hasLeft = isOnOtherHypervisor(server.hypervisor, from);
  if (hasLeft) return judgeArrival(cloud, move, server, latest);

  // A guest that has crashed into ERROR during its move has not simply been stopped.
  const decision = decideDrain({ ...server, poweredOff: undefined }, settings);
  if (decision.does === 'stays' && !guest.isStopped) return { kind: 'over', value: { how: 'stopped' } };
  const hasBeenAttempted = latest !== undefined && latest.id !== guest.newest && REQUESTS.has(latest.kind);
  if (hasBeenAttempted) return judgeEndedMigration(cloud, from, latest);
  return judgeBeforeMigration(guest, { ...server, poweredOff: undefined }, settings);
}

/** Tells the engine after an interruption whether the step is done. If not, its next try joins a running migration. */
export async function verifyMove(ctx: Context<unknown>, move: GuestMove): Promise<Verdict<MigrationOutcome>> {
  const status = await readMoveStatus(ctx, move);
  return status.kind === 'over' ? { happened: 'yes', value: status.value } : { happened: 'no' };
}

/** The failure of a move that has been settling for too long. */
export function notSettledError({ guest, from }: GuestMove, { why, hasLeft }: Settling): PermanentError {
  if (!hasLeft) return new PermanentError(joinClauses(`${guest.name} did not leave ${from}`, why));
  const code: ObstacleCode = 'allocation-left';
  return new PermanentError(joinClauses(`${guest.name} has been migrated`, why), { code });
}

function judgeOpenMigration({ from, guest }: GuestMove, server: Server, migration: Migration): MoveStatus {
  const isOurColdMigration =
    guest.by === 'cold' && migration.kind === 'migration' && migration.id !== guest.newest;
  if (migration.kind === 'live-migration' || isOurColdMigration) return { kind: 'running', migration };
  // Somebody else has migrated the server and has not confirmed that yet. The check for emptiness sees that migration.
  if (migration.status === 'finished' && server.hypervisor !== from) return MOVED_BY_OTHERS;
  return { kind: 'pending', why: `its ${migration.kind} is under way (${migration.status})` };
}

/** A move is over only when Placement has released the source. */
async function judgeArrival(
  cloud: Cloud,
  { from, guest }: GuestMove,
  server: Server,
  migration: Migration | undefined,
): Promise<MoveStatus> {
  const to = server.hypervisor;
  const consumers = migration === undefined ? [server.id] : [server.id, migration.uuid];
  const allocatedOn = await Promise.all(consumers.map((consumer) => cloud.allocatedOn(consumer)));
  if (allocatedOn.flat().includes(from)) {
    const why = `it is on ${to}, but Placement still has an allocation for it on ${from}`;
    return { kind: 'settling', why, hasLeft: true };
  }
  // A drain joins a migration that was already under way. An unshelved server has moved without one.
  const isCause = migration !== undefined && (migration.id !== guest.newest || migration.from === from);
  if (!isCause || !(await wasRequestedByUs(cloud, migration))) return MOVED_BY_OTHERS;
  const inError = server.status === 'ERROR' ? true : undefined;
  return { kind: 'over', value: { how: 'moved', to, inError, needsWatch: server.isGuestPaused } };
}

/** For the latest migration of a server. Older releases of Nova name its user only in the server's actions. */
async function wasRequestedByUs(cloud: Cloud, { serverId, kind }: Migration): Promise<boolean> {
  const actions = await cloud.actions(serverId);
  return actions.find(({ action }) => action === REQUESTS.get(kind))?.ours === true;
}

/** The migration has ended, but the server is still on its source. */
async function judgeEndedMigration(cloud: Cloud, from: string, ended: Migration): Promise<MoveStatus> {
  const { id, status } = ended;
  if (status === 'completed' || status === 'confirmed') {
    const why = `its migration ${id} is ${status}, but Nova still shows the server on ${from}`;
    return { kind: 'settling', why, hasLeft: false };
  }
  const [migration = ended] = await markAborts(cloud, [ended]);
  const to = migration.to === undefined ? '' : ` to ${migration.to}`;
  return { kind: 'failed', why: `its migration ${id}${to} ended as ${migration.status}`, migration };
}

function judgeBeforeMigration({ by, isStopped }: Guest, server: Server, policy: DrainPolicy): MoveStatus {
  const decision = decideDrain(server, policy);
  if (decision.does === 'blocks')
    return { kind: 'failed', why: `it ${describeServerCause(decision.cause).problem}` };
  // The request may well be our own.
  if (server.status === 'MIGRATING')
    return { kind: 'pending', why: 'Nova shows it as migrating, but has no record of the migration' };
  if (decision.does === 'waits')
    return { kind: 'pending', why: `it ${describeServerCause(decision.cause).problem}` };
  if (isStopped)
    return decision.does === 'stays'
      ? { kind: 'not-started', server }
      : { kind: 'failed', why: 'it has been started' };
  return allowsWay(server, policy, by)
    ? { kind: 'not-started', server }
    : { kind: 'failed', why: 'its drain policy has changed' };
}

/** See `withAbortsMarked`. Reads the server's actions only if one of the migrations has failed. */
async function markAborts(cloud: Cloud, migrations: readonly Migration[]): Promise<readonly Migration[]> {
  const failed = migrations.find(({ status }) => status === 'failed');
  return failed ? withAbortsMarked(migrations, await cloud.actions(failed.serverId)) : migrations;
}

/**
 * A clause about a migration that ended without success: Nova's own explanation, which may appear shortly
 * after the end, or else where to find one. Nova records none when libvirt fails.
 */
export async function explainFailure(
  { cloud }: Context<unknown>,
  migration: Migration,
  { signal, timers, pollMs }: Pick<MoveScope, 'signal' | 'timers'> & { readonly pollMs: number },
): Promise<string> {
  const polling = poll(() => cloud.whyMigrationFailed(migration.serverId), {
    everyMs: pollMs,
    withinMs: 2 * pollMs,
    signal,
    timers,
  });
  const message = await polling.catch(() => undefined);
  if (message !== undefined) return `Nova says "${message.replace(/\.$/, '')}"`;
  if (!hasFailedAfterStart(migration)) return '';
  return `Look for the cause in the logs of nova-compute and libvirt on ${migration.from} and ${migration.to}`;
}

/** The guest's live and cold migrations since its drain began, oldest first. */
export async function readMigrationsOfDrain(
  { cloud }: Pick<Context<unknown>, 'cloud'>,
  { id, newest: idBeforeDrain }: Pick<Guest, 'id' | 'newest'>,
): Promise<Migration[]> {
  const newestFirst = await cloud.migrations(id);
  const lastBeforeDrain = newestFirst.findIndex((migration) => migration.id === idBeforeDrain);
  const duringDrain = lastBeforeDrain < 0 ? newestFirst : newestFirst.slice(0, lastBeforeDrain);
  const attempts = duringDrain.filter(({ kind }) => REQUESTS.has(kind));
  return (await markAborts(cloud, attempts)).toReversed();
}
