/**
 * Requests the live migration of one server, and follows it to its end. A failed migration is repeated to another
 * target. A stuck one is aborted and repeated, then forced, and finally given up.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { asSentence, joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import { measure } from '../../../../openstack/fleet/bandwidth.ts';
import type { Migration, Server } from '../../../../openstack/fleet/cloud.ts';
import { bookTarget, renewBooking } from '../../../harm/lost-servers/steps/first-guest.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { whyPortForbidsMove } from '../../../notices/steps/notice-guard.ts';
import { BANDWIDTH } from '../../../tables/bandwidth.ts';
import {
  type GuestMove,
  isOverTime,
  type MigrationOutcome,
  type MoveScope,
  refuseMigration,
} from '../../steps/guest.ts';
import { createClusterCheck } from '../../steps/watch-cluster.ts';
import { isRefusal } from '../../targets/failing-targets.ts';
import { nextActionForStuckMigration } from '../stuck-migration.ts';
import { type AbortResult, abortMigration } from './abort-migration.ts';
import { type MigrationAttempts } from './migration-attempts.ts';
import { MigrationTimer } from './migration-timer.ts';
import { explainFailure, type MoveStatus, notSettledError, readMoveStatus } from './move-status.ts';

const NOT_STARTED = 'Nova accepted the request, but no migration started';

/**
 * It lasts for one try of the step `liveMigrate`. Its timer has these phases, and the time limits count anew in each:
 *
 * - `pending`: no migration is running. Every attempt begins here, and `restart()` returns here.
 * - `queued`: Nova keeps the migration behind others of the same drain (`#follow`).
 * - `running`, then perhaps `post-copy`: as Nova reports them (`#follow`).
 * - `forced`: it was stuck while running, and Nova was told to complete it (`#escalate`).
 */
export class LiveMigration {
  readonly #ctx: Context<unknown>;
  readonly #move: GuestMove;
  readonly #scope: MoveScope;
  readonly #attempts: MigrationAttempts;
  /** Aborted when the step ends, or when an operator stops the run. */
  readonly #signal: AbortSignal;
  #isRequested = false;
  /** Made once for each attempt, and kept while its request has to wait. Without a `target`, Nova's scheduler chooses. */
  #choice: { readonly target: string | undefined } | undefined;
  readonly #whyClusterNotReady: ReturnType<typeof createClusterCheck>;
  /** Why the server has not left, for a failure at a time when no migration is running. */
  #whyPending = NOT_STARTED;
  readonly #timer: MigrationTimer;

  constructor(
    ctx: Context<unknown>,
    move: GuestMove,
    { scope, attempts }: { scope: MoveScope; attempts: MigrationAttempts },
  ) {
    this.#ctx = ctx;
    this.#move = move;
    this.#scope = scope;
    this.#whyClusterNotReady = createClusterCheck(ctx, move, scope);
    this.#attempts = attempts;
    this.#signal = AbortSignal.any([scope.signal, scope.revoked]);
    this.#timer = new MigrationTimer(move, scope);
  }

  async run(withinMs: number): Promise<MigrationOutcome> {
    const { pollMs: everyMs } = this.#move.settings;
    const { timers } = this.#scope;
    const polling = poll(() => this.#check(), { everyMs, withinMs, signal: this.#signal, timers });
    const ended = await polling.catch((error: unknown) => {
      // When an operator stops the run, the step goes on to abort the migration in `#giveUp`.
      const isStoppedByOperator = this.#scope.revoked.aborted && !this.#scope.signal.aborted;
      if (isStoppedByOperator) return undefined;
      throw error;
    });
    return ended ?? this.#giveUp('its migration did not finish in time');
  }

  /** Returns undefined to be called again, as do the methods whose result it passes on. */
  async #check(): Promise<MigrationOutcome | undefined> {
    const status = await this.#readStatus();
    return (await this.#react(status)) ?? this.#escalateIfStuck(status);
  }

  async #react(status: MoveStatus): Promise<MigrationOutcome | undefined> {
    switch (status.kind) {
      case 'not-started':
        return this.#isRequested ? undefined : this.#request(status.server);
      case 'pending':
      case 'settling':
        this.#whyPending = status.why;
        // The migration is no longer running, so its progress is meaningless.
        if (this.#timer.phase === 'running' || this.#timer.phase === 'post-copy') this.#timer.restart();
        return undefined;
      case 'running':
        await renewBooking(this.#ctx, this.#scope, status.migration);
        await this.#follow(status.migration);
        return this.#abortIfUnsafe();
      case 'failed':
        return this.#handleFailure(status);
      case 'over':
        await this.#recordThroughput(status.value);
        return status.value;
    }
  }

  async #escalateIfStuck(status: MoveStatus): Promise<MigrationOutcome | undefined> {
    const trouble = this.#timer.whyStuck();
    if (trouble === undefined) return undefined;
    if (status.kind === 'settling') throw notSettledError(this.#move, status);
    return this.#escalate(trouble, status.kind === 'running' ? status.migration : undefined);
  }

  async #abortIfUnsafe(): Promise<MigrationOutcome | undefined> {
    // Nova may start a queued migration at any time, so it is aborted as soon as it would no longer be permitted.
    if (this.#timer.phase === 'queued') {
      const refusal = await this.#refuse({ target: this.#choice?.target });
      if (refusal === undefined) return undefined;
      const abort = await this.#abort();
      return abort.kind === 'over' ? abort.value : refusal;
    }
    // The guest is not probed during a forced migration, which pauses it on purpose.
    const harm = this.#timer.phase === 'running' ? await this.#move.whyAbort?.(this.#scope) : undefined;
    return harm === undefined ? undefined : this.#giveUp(harm);
  }

  #readStatus() {
    return readMoveStatus(this.#ctx, { ...this.#move, guest: this.#attempts.guest });
  }

  /** Requests the migration, unless it must wait or is no longer permitted. */
  async #request(server: Server): Promise<MigrationOutcome | undefined> {
    const { guest, settings } = this.#move;
    const harm = await this.#refuse({ server });
    if (harm !== undefined) return harm;
    // The last try can only spare its owner a restart, which she expects.
    const whyEarly = guest.isLastTry
      ? undefined
      : await whyPortForbidsMove(this.#ctx, this.#scope, server, settings);
    if (whyEarly !== undefined) return { how: 'late', why: whyEarly };
    const whyWaiting = (await this.#whyClusterNotReady()) ?? (await this.#chooseTarget());
    const target = this.#choice?.target;
    // Choosing a target takes time, in which a server may have been lost.
    const refusal = await this.#refuse({ server, target, isNew: true });
    if (refusal !== undefined) return refusal;
    if (whyWaiting !== undefined) {
      if (whyWaiting !== this.#whyPending)
        this.#scope.log.info(`${guest.name} has to wait. ${asSentence(whyWaiting)}`, { server: guest.name });
      this.#whyPending = whyWaiting;
      return undefined;
    }
    await this.#scope.pointOfNoReturn();
    await this.#ctx.cloud.liveMigrate(guest.id, target);
    this.#isRequested = true;
    this.#whyPending = NOT_STARTED;
    const where = target === undefined ? '' : ` to ${target}`;
    this.#scope.log.info(`Live-migrating ${guest.name}${where}.`, { server: guest.name, to: target });
    return undefined;
  }

  /** Returns why the guest must wait for its target, if it must. That time does not count as a stuck migration. */
  async #chooseTarget(): Promise<string | undefined> {
    const { guest, settings } = this.#move;
    // The verdict for which the guest has been waiting may have barred its target.
    this.#choice &&= { target: await this.#attempts.keepIfSafe(this.#choice.target) };
    this.#choice ??= { target: await this.#attempts.nextTarget() };
    const why = await bookTarget(this.#ctx, this.#scope, {
      id: guest.id,
      target: this.#choice.target,
      settings,
    });
    if (why !== undefined) this.#timer.restart();
    return why;
  }

  #refuse(request: Parameters<typeof refuseMigration>[3]): Promise<MigrationOutcome | undefined> {
    return refuseMigration(this.#ctx, this.#move, this.#scope, request);
  }

  /** Makes the next check request a new migration. */
  #startOver(ended: Migration): void {
    this.#attempts.end(ended);
    this.#isRequested = false;
    this.#choice = undefined;
    this.#timer.restart();
  }

  /** Prepares another attempt if there is one, and otherwise ends the step. */
  async #handleFailure({
    why,
    migration,
  }: {
    why: string;
    migration?: Migration;
  }): Promise<MigrationOutcome | undefined> {
    const { guest, from, mustUsePlannedTarget } = this.#move;
    const { log, timers } = this.#scope;
    // A failure in Nova's conductor looks like a refusal, but leaves the server in ERROR.
    const isIntact = (await this.#ctx.cloud.server(guest.id))?.status !== 'ERROR';
    const failure = [`${guest.name} did not leave ${from}`, why + this.#attempts.earlierAttemptsClause];
    if (migration === undefined) throw new PermanentError(joinClauses(...failure));

    if (isIntact && (await this.#attempts.mayRetry(migration))) {
      this.#startOver(migration);
      const fields = { server: guest.name };
      if (isRefusal(migration))
        log.info(`Nova refused the target for ${guest.name}. Trying another target.`, fields);
      else log.warn(`${guest.name} did not move. ${asSentence(why)} Trying another target.`, fields);
      return undefined;
    }

    const polling = { signal: this.#signal, timers, pollMs: this.#move.settings.pollMs };
    const cause = await explainFailure(this.#ctx, migration, polling);
    if (isIntact && isRefusal(migration) && mustUsePlannedTarget)
      return { how: 'refused', why: joinClauses(`Nova refused to move it to ${guest.target}`, cause) };

    const message = joinClauses(...failure, cause);
    // An abort by somebody else says nothing about the server, so the error gets no code that would count against it.
    if (migration.status === 'cancelled') throw new PermanentError(message);
    const wasOnlyRefused = isRefusal(migration) && !this.#attempts.hadAcceptedTarget;
    const code: ObstacleCode = wasOnlyRefused ? 'migration-refused' : 'migration-failed';
    throw new PermanentError(message, { code });
  }

  /** Follows a migration. Its time limits count from when it is first seen running. */
  async #follow({ id, status }: Migration): Promise<void> {
    const { guest } = this.#move;
    const { hasStarted } = this.#timer;
    if (status === 'running (post-copy)') {
      if (this.#timer.phase !== 'post-copy') this.#timer.enter('post-copy');
      return;
    }
    if (status !== 'running' && status !== 'post-migrating') {
      this.#whyPending = `its migration ${id} is ${status}`;
      const leavesWithOthers = guest.queuedMs !== undefined;
      const phase = status === 'queued' && leavesWithOthers ? 'queued' : 'pending';
      if (!hasStarted && phase !== this.#timer.phase) this.#timer.enter(phase);
      return;
    }
    if (!hasStarted) this.#timer.enter('running');
    this.#timer.addReport(await this.#ctx.cloud.progress(guest.id, id));
  }

  async #escalate(trouble: string, migration: Migration | undefined): Promise<MigrationOutcome | undefined> {
    const { guest } = this.#move;
    if (migration === undefined || isOverTime(this.#move, this.#scope)) return this.#giveUp(trouble);
    const action = nextActionForStuckMigration({
      phase: this.#timer.phase,
      hasAnotherTarget: await this.#attempts.hasAnotherTarget(migration),
      mayForce: await this.#mayForce(),
    });
    if (action === 'give up') return this.#giveUp(trouble, 'migration-failed');
    const warning = `The migration of ${guest.name} is stuck. ${asSentence(trouble)} ${ACTION_LOG[action]}`;
    this.#scope.log.warn(warning, { server: guest.name, to: migration.to });
    if (action === 'force-complete') {
      await this.#ctx.cloud.forceComplete(guest.id, migration.id);
      this.#timer.enter('forced');
      return undefined;
    }
    const abort = await this.#abort();
    if (abort.kind === 'over') return abort.value;
    this.#startOver(migration);
    return undefined;
  }

  /** A server with a device is never forced, because that may switch to post-copy, which drivers do not survive. */
  async #mayForce(): Promise<boolean> {
    if (!this.#move.settings.allow.forceComplete) return false;
    const server = await this.#ctx.cloud.server(this.#move.guest.id);
    const hasDevice = server?.pinned !== undefined;
    return !hasDevice;
  }

  /** Aborts the migration. It may still complete. */
  async #giveUp(trouble: string, code?: ObstacleCode): Promise<MigrationOutcome> {
    const { guest, from } = this.#move;
    const abort = await this.#abort();
    if (abort.kind === 'over') return abort.value;
    this.#scope.revoked.throwIfAborted();
    const to = abort.migration?.to === undefined ? '' : ` to ${abort.migration.to}`;
    const outcome = abort.migration
      ? `its migration${to} was aborted${this.#attempts.earlierAttemptsClause}`
      : this.#whyPending;
    throw new PermanentError(joinClauses(`${guest.name} did not leave ${from}`, trouble, outcome), { code });
  }

  #abort(): Promise<AbortResult> {
    return abortMigration(this.#ctx, { ...this.#move, guest: this.#attempts.guest }, this.#scope);
  }

  /** Records the throughput by the bytes that were sent. A flavor's disk may be thin, or on shared storage. */
  async #recordThroughput(ended: MigrationOutcome): Promise<void> {
    const { from } = this.#move;
    const sent = this.#timer.amountSent;
    if (ended.how !== 'moved' || sent === undefined) return;
    const table = this.#scope.table(BANDWIDTH);
    table.set(from, measure((await table.get(from)) ?? [], sent.mb, sent.seconds));
  }
}

const ACTION_LOG = {
  'another target': 'Aborting it and trying another target.',
  'force-complete': 'Forcing it to complete, which pauses the server until everything is copied.',
} as const;
