/** The only way to shut a server down. The request and the wait are two steps, so that several servers stop together. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import { undoInstructionsFor } from '../../../tables/hand-back.ts';
import { shutdownKey } from '../../../tables/journaled-moves.ts';
import { type GuestMove, type TooLate, timeLimitMs, whyMustStay } from '../../steps/guest.ts';
import { moveStep } from '../../steps/record-move.ts';
import { actionSinceStop } from '../acted-since-stop.ts';
import { createInterruptionGuard, type InterruptionGuard } from './interruption-guards.ts';
import { serverSubject } from './server-files.ts';

type Down = { readonly how: 'stopped' | 'deleted' };

/** After `stopping`, the caller has to call `awaitShutdown`. */
type StopResult = Down | { readonly how: 'stopping' } | TooLate;

const SLOW_ANSWERS_MS = 60_000;

/**
 * What must precede a stop in each status, because Nova stops only servers that are ACTIVE or in ERROR. The owner
 * has been told about these steps.
 */
const PREPARATIONS: ReadonlyMap<string, { method: 'unrescue' | 'unpause' | 'confirmResize'; doing: string }> =
  new Map([
    ['RESCUE', { method: 'unrescue', doing: 'Ending the rescue mode of' }],
    ['PAUSED', { method: 'unpause', doing: 'Unpausing' }],
    ['VERIFY_RESIZE', { method: 'confirmResize', doing: 'Confirming the resize of' }],
  ]);

/**
 * Asks Nova to shut the guest down; instructions for starting it again are written first. Nova's list of actions shows
 * later whether we or somebody else stopped it. Permanent error when it must keep running.
 */
export async function stopGuest(ctx: Context<unknown>, move: GuestMove): Promise<StopResult> {
  const { guest } = move;
  const withinMs = timeLimitMs(guest, move.settings);
  return moveStep<StopResult>(
    ctx,
    move,
    {
      effect: 'verify',
      disruptive: true,
      inputs: { action: guest.action },
      timeoutMs: withinMs + SLOW_ANSWERS_MS,
      async verify() {
        const down = asDown(await ctx.cloud.server(guest.id));
        if (down !== undefined) return { happened: 'yes', value: down };
        const wasRequested =
          actionSinceStop(await ctx.cloud.actions(guest.id), guest.action).kind === 'own-actions';
        return wasRequested ? { happened: 'yes', value: { how: 'stopping' } } : { happened: 'no' };
      },
    },
    (scope) => new StopRequest(ctx, move, scope).run(withinMs),
  );
}

/** Permanent error when the guest keeps running. Its time limit counts from `since`, or else from the start of the wait. */
export function awaitShutdown(ctx: Context<unknown>, move: GuestMove, since?: EpochMs): Promise<Down> {
  const { guest, from, key, settings, mandate } = move;
  const withinMs = timeLimitMs(guest, settings);
  const label = `Wait until ${guest.name} has shut down`;
  const options = { effect: 'read', timeoutMs: withinMs + SLOW_ANSWERS_MS, label, phase: 'drain' } as const;
  return ctx.step<Down>(shutdownKey(key), options, async ({ signal, timers, now }) => {
    const fail = (why: string) => new PermanentError(joinClauses(`${guest.name} was not stopped`, why));
    const look = async () => {
      const found = asDown(await ctx.cloud.server(guest.id));
      // Other work can wait for the service to return, but an outage has a date.
      if (found === undefined && mandate.who === 'outage' && !(await ctx.cloud.service(from)).up)
        throw fail('its compute service is down');
      return found;
    };
    const leftMs = since === undefined ? withinMs : Math.max(0, since + withinMs - now().getTime());
    const down = await poll(look, { everyMs: settings.pollMs, withinMs: leftMs, signal, timers });
    if (down === undefined) throw fail('it did not shut down');
    return down;
  });
}

/** One try of the step. It checks that the stop is permitted, prepares it if necessary, and requests it. */
class StopRequest {
  readonly #ctx: Context<unknown>;
  readonly #move: GuestMove;
  readonly #scope: StepScope;
  readonly #guard: InterruptionGuard;
  #isPrepared = false;
  /** The reason to give if the time runs out. */
  #whyPending: string | undefined;

  constructor(ctx: Context<unknown>, move: GuestMove, scope: StepScope) {
    this.#ctx = ctx;
    this.#move = move;
    this.#scope = scope;
    this.#guard = createInterruptionGuard(ctx, move, scope);
  }

  async run(withinMs: number): Promise<StopResult> {
    const { guest, settings } = this.#move;
    const { signal, timers } = this.#scope;
    const ended = await poll(() => this.#advance(), { everyMs: settings.pollMs, withinMs, signal, timers });
    if (ended === undefined)
      throw new PermanentError(joinClauses(`${guest.name} was not stopped`, this.#whyPending));
    if (ended.how === 'late') this.#scope.skipped(ended.why);
    return ended;
  }

  /** Returns undefined to be called again. */
  async #advance(): Promise<StopResult | undefined> {
    const server = await this.#ctx.cloud.server(this.#move.guest.id);
    const down = asDown(server);
    if (server === undefined || down !== undefined) return down;
    // A halt or a cancellation need not wait for the checks: the point refuses at once.
    if (this.#scope.revoked.aborted) await this.#passPoint();
    this.#scope.revoked.throwIfAborted();
    const needsPreparation = PREPARATIONS.has(server.status);
    if (needsPreparation && this.#isPrepared) return undefined;

    this.#whyPending = await this.#guard(server);
    const refusal = await whyMustStay(this.#ctx, this.#scope, this.#move, { act: 'stop', server });
    if (refusal !== undefined) return { how: 'late', why: refusal };
    if (this.#whyPending !== undefined) return undefined;
    await this.#passPoint();
    if (!needsPreparation) return this.#stop();
    await this.#prepare(server.status);
    return undefined;
  }

  #passPoint(): Promise<void> {
    return this.#scope.pointOfNoReturn({ failsIfFrozen: this.#move.isAnotherStopping?.() });
  }

  async #prepare(status: string): Promise<void> {
    const { guest } = this.#move;
    const { method, doing } = PREPARATIONS.get(status)!;
    await this.#ctx.cloud[method](guest.id);
    this.#isPrepared = true;
    this.#whyPending = `it is still in the status ${status}`;
    this.#scope.log.info(`${doing} ${guest.name}.`, { server: guest.name });
  }

  async #stop(): Promise<StopResult> {
    const { guest, from } = this.#move;
    await this.#ctx.handback.write(
      serverSubject('server', guest.id),
      [`# ${guest.name} on ${from} was stopped for a reboot`, `openstack server start ${guest.id}`],
      undoInstructionsFor(from, {
        kind: 'stopped server',
        id: guest.id,
        name: guest.name,
        action: guest.action,
      }),
    );
    await this.#ctx.cloud.stop(guest.id);
    this.#scope.log.info(`Shutting down ${guest.name}.`, { server: guest.name });
    return { how: 'stopping' };
  }
}

/** Undefined while the server runs, or while an operation on it is in progress. */
function asDown(server: Server | undefined): Down | undefined {
  if (server === undefined) return { how: 'deleted' };
  return decideDrain(server).does === 'stays' ? { how: 'stopped' } : undefined;
}
