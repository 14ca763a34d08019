/** Migrates one server cold, and confirms the migration if it is our own. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatDuration } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import type { Migration, Server } from '../../../../openstack/fleet/cloud.ts';
import {
  bookTarget,
  firstGuestTimeoutMs,
  renewBooking,
} from '../../../harm/lost-servers/steps/first-guest.ts';
import {
  type GuestMove,
  logArrival,
  type MigrationOutcome,
  refuseMigration,
  timeLimitMs,
} from '../../steps/guest.ts';
import { moveStep } from '../../steps/record-move.ts';
import { createClusterCheck } from '../../steps/watch-cluster.ts';
import {
  createInterruptionGuard,
  type InterruptionGuard,
} from '../../stop-and-start/steps/interruption-guards.ts';
import { isRefusal } from '../../targets/failing-targets.ts';
import {
  avoidBarredTargets,
  avoidSecondMove,
  keepWithinMemory,
} from '../../targets/steps/migration-target.ts';
import { explainFailure, notSettledError, readMoveStatus, type Settling, verifyMove } from './move-status.ts';

const SHUTDOWN_AND_CONFIRM_MS = 10 * 60_000;
const NOT_STARTED = 'Nova accepted the request, but no migration started';

/**
 * Nova shuts the guest down, moves it and starts it again; then the migration is confirmed. Joins a migration that an
 * earlier worker of this run started. Nova cannot abort it, so a run that is cancelled meanwhile still completes it.
 * It throws a permanent error when the server stays, or when somebody else must confirm the migration.
 */
export async function migrateCold(ctx: Context<unknown>, move: GuestMove): Promise<MigrationOutcome> {
  const { guest } = move;
  const withinMs = timeLimitMs(guest, move.settings) + firstGuestTimeoutMs(move.settings);
  return moveStep<MigrationOutcome>(
    ctx,
    move,
    {
      effect: 'verify',
      disruptive: true,
      inputs: { newest: guest.newest },
      timeoutMs: withinMs + 2 * SHUTDOWN_AND_CONFIRM_MS,
      verify: () => verifyMove(ctx, move),
    },
    (scope) => new ColdMigration(ctx, move, scope).run(withinMs + SHUTDOWN_AND_CONFIRM_MS),
  );
}

/** One try of the step: requests the migration, follows it, and confirms it. */
class ColdMigration {
  readonly #ctx: Context<unknown>;
  /** Its guest's `newest` advances past each refusal. */
  #move: GuestMove;
  readonly #scope: StepScope;
  readonly #whyClusterNotReady: ReturnType<typeof createClusterCheck>;
  readonly #guard: InterruptionGuard;
  #isRequested = false;
  #isConfirmed = false;
  /** Made once for each request, if the drain has planned no target. Without a `target`, Nova's scheduler chooses. */
  #choice: { readonly target: string | undefined } | undefined;
  readonly #refusedTargets: string[] = [];
  /** The reason to give if the time runs out. */
  #whyPending = NOT_STARTED;
  #settling: Settling | undefined;

  constructor(ctx: Context<unknown>, move: GuestMove, scope: StepScope) {
    this.#ctx = ctx;
    this.#move = move;
    this.#scope = scope;
    this.#whyClusterNotReady = createClusterCheck(ctx, move, scope);
    this.#guard = createInterruptionGuard(ctx, move, scope);
  }

  async run(withinMs: number): Promise<MigrationOutcome> {
    const { guest, settings } = this.#move;
    const { signal, timers } = this.#scope;
    const ended = await poll(() => this.#advance(), { everyMs: settings.pollMs, withinMs, signal, timers });
    if (ended === undefined && this.#settling !== undefined)
      throw notSettledError(this.#move, this.#settling);
    if (ended === undefined)
      throw new PermanentError(
        joinClauses(`${this.#didNotLeave} within ${formatDuration(withinMs)}`, this.#whyPending),
      );
    if (ended.how === 'moved') logArrival(this.#scope, guest, ended.to);
    else this.#scope.skipped('why' in ended ? ended.why : `it was ${ended.how} in the meantime`);
    return ended;
  }

  /** Returns undefined to be called again. */
  async #advance(): Promise<MigrationOutcome | undefined> {
    const status = await readMoveStatus(this.#ctx, this.#move);
    this.#settling = status.kind === 'settling' ? status : undefined;
    switch (status.kind) {
      case 'not-started':
        return this.#isRequested ? undefined : this.#request(status.server);
      case 'pending':
      case 'settling':
        this.#whyPending = status.why;
        return undefined;
      case 'running':
        await this.#follow(status.migration);
        return undefined;
      case 'over':
        return status.value;
      case 'failed': {
        if (status.migration !== undefined && this.#retriesAfter(status.migration)) return undefined;
        const { signal, timers } = this.#scope;
        const polling = { signal, timers, pollMs: this.#move.settings.pollMs };
        const cause = status.migration ? await explainFailure(this.#ctx, status.migration, polling) : '';
        throw new PermanentError(joinClauses(this.#didNotLeave, status.why, cause));
      }
    }
  }

  /** Prepares another request if Nova has refused a target that the drain had not planned. */
  #retriesAfter(migration: Migration): boolean {
    const { guest } = this.#move;
    // If an earlier worker made the request, it is unknown whether that named a target.
    const wasLeftToScheduler = this.#isRequested && this.#choice?.target === undefined;
    if (!isRefusal(migration) || guest.target !== null || wasLeftToScheduler) return false;
    if (this.#choice?.target !== undefined) this.#refusedTargets.push(this.#choice.target);
    this.#move = { ...this.#move, guest: { ...guest, newest: migration.id } };
    this.#isRequested = false;
    this.#choice = undefined;
    return true;
  }

  async #chooseTarget(): Promise<string | undefined> {
    const tried = this.#refusedTargets;
    this.#choice ??= {
      target:
        (await avoidSecondMove(this.#ctx, this.#scope, this.#move, tried)) ??
        (await keepWithinMemory(this.#ctx, this.#scope, this.#move, { refusals: tried.length, tried })),
    };
    return this.#choice.target;
  }

  /** Requests the migration, unless it must wait. Returns a result only if it is no longer permitted. */
  async #request(server: Server): Promise<MigrationOutcome | undefined> {
    const [ctx, move, scope] = [this.#ctx, this.#move, this.#scope];
    const { id, name, isStopped } = move.guest;
    const planned = move.guest.target ?? (await this.#chooseTarget());
    scope.revoked.throwIfAborted();

    const whyWaiting = await this.#whyWait(server, planned);
    this.#whyPending = whyWaiting ?? NOT_STARTED;
    const refusal = await refuseMigration(ctx, move, scope, { server, isNew: true });
    if (refusal !== undefined) return refusal;
    if (whyWaiting !== undefined) return undefined;

    const target = await avoidBarredTargets(ctx, scope, move, { target: planned });
    // Choosing another target takes time, in which a breaker may have opened.
    const stop = await refuseMigration(ctx, move, scope, { server, target });
    if (stop !== undefined) return stop;
    await scope.pointOfNoReturn();
    await ctx.cloud.coldMigrate(id, target);
    this.#isRequested = true;
    const message = isStopped
      ? `Migrating the stopped server ${name}.`
      : `Cold-migrating ${name}, which restarts it.`;
    scope.log.info(message, { server: name, to: target });
    return undefined;
  }

  async #whyWait(server: Server, target: string | undefined): Promise<string | undefined> {
    const { guest, settings } = this.#move;
    // A server that is already off is neither interrupted, nor a test of a rebooted hypervisor.
    if (guest.isStopped) return this.#whyClusterNotReady();
    return (
      (await this.#guard(server)) ?? bookTarget(this.#ctx, this.#scope, { id: guest.id, target, settings })
    );
  }

  async #follow(migration: Migration): Promise<void> {
    if (!this.#move.guest.isStopped) await renewBooking(this.#ctx, this.#scope, migration);
    this.#whyPending = `its ${migration.kind} ${migration.id} is ${migration.status}`;
    const awaitsConfirmation = migration.status === 'finished' && !this.#isConfirmed;
    if (awaitsConfirmation) await this.#confirm(migration);
  }

  async #confirm({ to }: Migration): Promise<void> {
    const { cloud } = this.#ctx;
    const { id, name } = this.#move.guest;
    const server = await cloud.server(id);
    const canBeConfirmed = server?.status === 'VERIFY_RESIZE' && server.task === undefined;
    if (!canBeConfirmed) return;
    const latestRequest = (await cloud.actions(id)).find(({ action }) => action === 'migrate');
    if (latestRequest?.ours !== true)
      throw new PermanentError(
        `${this.#didNotLeave}, because somebody else has cold-migrated it and must confirm the migration`,
      );
    await cloud.confirmResize(id);
    this.#isConfirmed = true;
    this.#scope.log.info(`Confirmed the migration of ${name}.`, { server: name, to });
  }

  get #didNotLeave(): string {
    return `${this.#move.guest.name} did not leave ${this.#move.from}`;
  }
}
