/**
 * Live-migrates one server off a hypervisor. A failed migration is repeated to another target. A stuck one is
 * aborted and repeated, then forced, and finally given up. Nova's acceptance of a request guarantees nothing, and a
 * server may show its new hypervisor while the migration is still running: see `readMoveStatus`.
 */

import { PermanentError } from '../../../../common/errors.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context } from '../../../../core/context.ts';
import { poll } from '../../../../core/steps/pause.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { allowedMs, measure } from '../../../openstack/fleet/bandwidth.ts';
import type { Migration } from '../../../openstack/fleet/cloud.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { DEFAULT_ABORT_LIMITS } from '../../options/drain-options.ts';
import { BANDWIDTH } from '../../tables/bandwidth.ts';
import { findServiceOutage } from '../failed-departures.ts';
import { bookTarget, renewBooking } from '../harm/steps/first-guest.ts';
import type { MigrateSettings } from '../migrate-settings.ts';
import { amountSent, NO_REPORTS, withProgressReport } from '../migration-progress.ts';
import { type MigrationState, nextActionForStuckMigration, whyStuck } from '../stuck-migration.ts';
import { ABORT_MS, type AbortResult, abortMigration } from './abort-migration.ts';
import {
  type Guest,
  type GuestMove,
  haltedByHarm,
  logArrival,
  type MigrationOutcome,
  type MoveScope,
  tooLate,
  tooLateToMigrate,
} from './guest.ts';
import { isRefusal, MigrationAttempts } from './migration-attempts.ts';
import { explainFailure, readMigrationsOfDrain, readMoveStatus } from './move-status.ts';
import { recordArrival, recordFailedArrivals } from './record-arrivals.ts';
import { moveDetails, moveStep, recordMove } from './record-move.ts';
import { createClusterCheck } from './watch-cluster.ts';

const NOT_STARTED = 'Nova accepted the request, but no migration started';
/** Two attempts have three phases each (`queued`, `waits`, `runs`). The phases `forced` and `post-copy` may follow. */
const MAX_PHASES = 8;
/** Timers cannot be set for much longer. */
const LONGEST_STEP_MS = 24 * DAY_MS;

/**
 * Moves a running server. Joins a migration that is already under way, including one started by an earlier worker of
 * this run. Aborts it after the last escalation, or when the run is cancelled or halted. Permanent error when the
 * server stays, unless its only target refused it. A server deleted or stopped in the meantime counts as moved.
 */
export async function liveMigrate(ctx: Context<unknown>, move: GuestMove): Promise<MigrationOutcome> {
  const migrated = await tryStep(() => migrationStep(ctx, move));
  if (migrated.ok) return migrated.value;
  const label = `Record the failed migration of ${move.guest.name}`;
  // The failure is recorded in a step of its own, because a step that fails writes to no table.
  await tryStep(() =>
    ctx.step(`record targets after ${move.key}`, { effect: 'read', label }, async (scope) => {
      const migrations = await readMigrationsOfDrain(ctx, move.guest);
      const outage = findServiceOutage(await ctx.cloud.whyMigrationFailed(move.guest.id));
      if (outage === undefined)
        await recordFailedArrivals(ctx, { guest: move.guest, migrations, hasLeft: false }, scope);
      if (migrations.length > 0) await recordMove(ctx, scope, move, { how: 'failed' });
    }),
  );
  throw migrated.error;
}

function migrationStep(ctx: Context<unknown>, move: GuestMove): Promise<MigrationOutcome> {
  const { guest } = move;
  const phaseMs = Math.max(timeLimitMs(guest, move.settings), move.settings.migrateAtMostSeconds * 1000);
  const longestMs = Math.min(MAX_PHASES * (phaseMs + (guest.queuedMs ?? 0)) + ABORT_MS, LONGEST_STEP_MS);
  return moveStep<MigrationOutcome>(
    ctx,
    move,
    {
      effect: 'verify',
      disruptive: true,
      inputs: { newest: guest.newest },
      timeoutMs: longestMs + 2 * ABORT_MS,
      async verify() {
        const status = await readMoveStatus(ctx, move);
        return status.kind === 'over' ? { happened: 'yes', value: status.value } : { happened: 'no' };
      },
    },
    async (scope) => {
      const attempts = await MigrationAttempts.read(ctx, move, scope);
      const ended = await new LiveMigration(ctx, move, { scope, attempts }).run(longestMs);
      await recordFailedArrivals(
        ctx,
        { guest, migrations: attempts.ended, hasLeft: ended.how === 'moved' },
        scope,
      );
      scope.describe({
        ...moveDetails(move),
        attempts: attempts.ended.map(({ to, status }) => ({ to, status })),
      });
      if (ended.how === 'moved') {
        recordArrival(scope, ended.to);
        logArrival(scope, guest, ended.to);
      } else if (ended.how === 'refused') scope.log.info(ended.why, { server: guest.name });
      else scope.skipped('why' in ended ? ended.why : `it was ${ended.how} in the meantime`);
      return ended;
    },
  );
}

/** How long a migration of the guest may wait, and then run without being seen to advance, in ms. */
export function timeLimitMs(
  { ramMb, diskGb, mbPerSecond }: Guest,
  { migrateAtLeastSeconds, migrateAtMostSeconds }: MigrateSettings,
): number {
  const bounds = { atLeastSeconds: migrateAtLeastSeconds, atMostSeconds: migrateAtMostSeconds };
  return allowedMs(ramMb + diskGb * 1024, mbPerSecond, bounds);
}

/** One try of the step: requests migrations and follows them. */
class LiveMigration {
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
  #phase: MigrationState['phase'] = 'waits';
  #phaseSince: EpochMs;
  #progress = NO_REPORTS;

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
    this.#phaseSince = scope.now().getTime();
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
    let result: MigrationOutcome | undefined;
    switch (status.kind) {
      case 'over':
        await this.#recordThroughput(status.value);
        return status.value;
      case 'failed':
        result = await this.#handleFailure(status);
        break;
      case 'pending':
        this.#whyPending = status.why;
        // The migration is no longer running, so its progress is meaningless.
        if (this.#phase === 'runs' || this.#phase === 'post-copy') this.#enterPhase('waits');
        break;
      case 'not-started':
        if (!this.#isRequested) result = await this.#request();
        break;
      case 'running':
        await renewBooking(this.#ctx, this.#scope, status.migration);
        await this.#follow(status.migration);
        result = await this.#abortIfUnsafe();
        break;
    }
    if (result !== undefined) return result;
    const trouble = whyStuck(this.#state, this.#limits);
    if (trouble === undefined) return undefined;
    if (status.kind === 'pending' && status.hasLeft) {
      const message = joinClauses(`${this.#move.guest.name} has been migrated`, status.why);
      throw new PermanentError(message, { code: 'allocation-left' satisfies ObstacleCode });
    }
    return this.#escalate(trouble, status.kind === 'running' ? status.migration : undefined);
  }

  async #abortIfUnsafe(): Promise<MigrationOutcome | undefined> {
    // Nova may start a queued migration at any time, so it is aborted as soon as it would no longer be permitted.
    if (this.#phase === 'queued') {
      const refusal = (await this.#checkForHalt()) ?? tooLate(this.#move, this.#scope);
      if (refusal === undefined) return undefined;
      const abort = await this.#abort();
      return abort.kind === 'over' ? abort.value : refusal;
    }
    // The guest is not probed during a forced migration, which pauses it on purpose.
    const harm = this.#phase === 'runs' ? await this.#move.whyAbort?.(this.#scope) : undefined;
    return harm === undefined ? undefined : this.#giveUp(harm);
  }

  #readStatus() {
    return readMoveStatus(this.#ctx, { ...this.#move, guest: this.#attempts.guest });
  }

  #enterPhase(phase: MigrationState['phase']): void {
    this.#phase = phase;
    this.#phaseSince = this.#now;
    if (phase === 'runs' || phase === 'forced') this.#progress = NO_REPORTS;
  }

  /** Requests the migration, unless it must wait or is no longer permitted. */
  async #request(): Promise<MigrationOutcome | undefined> {
    const { guest } = this.#move;
    const halted = await this.#checkForHalt();
    if (halted !== undefined) return halted;
    const whyWaiting = (await this.#whyClusterNotReady()) ?? (await this.#chooseTarget());
    const target = this.#choice?.target;
    // Choosing a target takes time, in which a server may have been lost.
    const refusal = (await this.#checkForHalt()) ?? tooLateToMigrate(this.#move, this.#scope);
    if (refusal !== undefined) return refusal;
    if (whyWaiting !== undefined) {
      if (whyWaiting !== this.#whyPending)
        this.#scope.log.info(`${guest.name} has to wait. ${asSentence(whyWaiting)}`, { server: guest.name });
      this.#whyPending = whyWaiting;
      return undefined;
    }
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
    this.#choice ??= { target: await this.#attempts.nextTarget() };
    const why = await bookTarget(this.#ctx, this.#scope, {
      id: guest.id,
      target: this.#choice.target,
      settings,
    });
    if (why !== undefined) this.#enterPhase('waits');
    return why;
  }

  #checkForHalt(): Promise<MigrationOutcome | undefined> {
    return haltedByHarm(this.#ctx, this.#move, this.#scope);
  }

  /** Makes the next check request a new migration. */
  #startOver(ended: Migration): void {
    this.#attempts.end(ended);
    this.#isRequested = false;
    this.#choice = undefined;
    this.#enterPhase('waits');
  }

  /** Prepares another attempt if there is one, and otherwise ends the step. */
  async #handleFailure({
    why,
    migration,
  }: {
    why: string;
    migration?: Migration;
  }): Promise<MigrationOutcome | undefined> {
    const { guest, from, onlyThere } = this.#move;
    const { log, timers } = this.#scope;
    // A failure in Nova's conductor looks like a refusal, but leaves the server in ERROR.
    const isIntact = (await this.#ctx.cloud.server(guest.id))?.status !== 'ERROR';
    const failure = [`${guest.name} did not leave ${from}`, why + this.#attempts.earlierAttempts];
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
    if (isIntact && isRefusal(migration) && onlyThere)
      return { how: 'refused', why: joinClauses(`Nova refused to move it to ${guest.target}`, cause) };

    const message = joinClauses(...failure, cause);
    // An abort by somebody else says nothing about the server, so the error gets no code that would count against it.
    if (migration.status === 'cancelled') throw new PermanentError(message);
    const wasOnlyRefused = isRefusal(migration) && !this.#attempts.hasBegunBefore;
    const code: ObstacleCode = wasOnlyRefused ? 'migration-refused' : 'migration-failed';
    throw new PermanentError(message, { code });
  }

  /** Follows a migration. Its time limits count from when it is first seen running. */
  async #follow({ id, status }: Migration): Promise<void> {
    const { guest } = this.#move;
    const hasRun = this.#phase !== 'waits' && this.#phase !== 'queued';
    if (status === 'running (post-copy)') {
      if (this.#phase !== 'post-copy') this.#enterPhase('post-copy');
      return;
    }
    if (status !== 'running' && status !== 'post-migrating') {
      this.#whyPending = `its migration ${id} is ${status}`;
      const isBehindOurOthers = status === 'queued' && guest.queuedMs !== undefined;
      const phase = isBehindOurOthers ? 'queued' : 'waits';
      if (!hasRun && phase !== this.#phase) this.#enterPhase(phase);
      return;
    }
    if (!hasRun) this.#enterPhase('runs');
    this.#progress = withProgressReport(
      this.#progress,
      await this.#ctx.cloud.progress(guest.id, id),
      this.#now,
    );
  }

  async #escalate(trouble: string, migration: Migration | undefined): Promise<MigrationOutcome | undefined> {
    const { guest } = this.#move;
    if (migration === undefined || tooLate(this.#move, this.#scope)) return this.#giveUp(trouble);
    const action = nextActionForStuckMigration({
      phase: this.#phase,
      elsewhere: await this.#attempts.hasAnotherTarget(migration),
      mayForce: await this.#mayForce(),
    });
    if (action === 'give up') return this.#giveUp(trouble, 'migration-failed');
    const warning = `The migration of ${guest.name} is stuck. ${asSentence(trouble)} ${ACTION_LOG[action]}`;
    this.#scope.log.warn(warning, { server: guest.name, to: migration.to });
    if (action === 'force-complete') {
      await this.#ctx.cloud.forceComplete(guest.id, migration.id);
      this.#enterPhase('forced');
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
    return (await this.#ctx.cloud.server(this.#move.guest.id))?.pinned === undefined;
  }

  /** Aborts the migration. It may still complete. */
  async #giveUp(trouble: string, code?: ObstacleCode): Promise<MigrationOutcome> {
    const { guest, from } = this.#move;
    const abort = await this.#abort();
    if (abort.kind === 'over') return abort.value;
    this.#scope.revoked.throwIfAborted();
    const to = abort.migration?.to === undefined ? '' : ` to ${abort.migration.to}`;
    const outcome = abort.migration
      ? `its migration${to} was aborted${this.#attempts.earlierAttempts}`
      : this.#whyPending;
    throw new PermanentError(joinClauses(`${guest.name} did not leave ${from}`, trouble, outcome), { code });
  }

  #abort(): Promise<AbortResult> {
    return abortMigration(this.#ctx, { ...this.#move, guest: this.#attempts.guest }, this.#scope);
  }

  /** Records the throughput by the bytes that were sent. A flavor's disk may be thin, or on shared storage. */
  async #recordThroughput(ended: MigrationOutcome): Promise<void> {
    const { from } = this.#move;
    const sent = amountSent(this.#progress);
    if (ended.how !== 'moved' || sent === undefined) return;
    const table = this.#scope.table(BANDWIDTH);
    table.set(from, measure((await table.get(from)) ?? [], sent.mb, sent.seconds));
  }

  get #now(): EpochMs {
    return this.#scope.now().getTime();
  }

  get #state(): MigrationState {
    const { guest, settings } = this.#move;
    const isWaiting = this.#phase === 'waits' || this.#phase === 'queued';
    const queuedMs = isWaiting ? (guest.queuedMs ?? 0) : 0;
    return {
      nowMs: this.#now,
      sinceMs: this.#phaseSince,
      phase: this.#phase,
      progress: this.#progress,
      withinMs: timeLimitMs(guest, settings) + queuedMs,
      atMostMs: settings.migrateAtMostSeconds * 1000 + queuedMs,
    };
  }

  /**
   * While there is time, the default limits are waived for a migration that only needs a longer pause of its guest.
   * Limits that the site has changed are never waived.
   */
  get #limits() {
    const { stalledAfterSeconds, mostRewrites } = this.#move.settings;
    const hasTime = tooLate(this.#move, this.#scope) === undefined;
    const waived = {
      stall: hasTime && stalledAfterSeconds === DEFAULT_ABORT_LIMITS.stalledAfterSeconds,
      rewrites: hasTime && mostRewrites === DEFAULT_ABORT_LIMITS.mostRewrites,
    };
    return { stalledAfterMs: stalledAfterSeconds * 1000, mostRewrites, waived };
  }
}

const ACTION_LOG = {
  'another target': 'Aborting it and trying another target.',
  'force-complete': 'Forcing it to complete, which pauses the server until everything is copied.',
} as const;
