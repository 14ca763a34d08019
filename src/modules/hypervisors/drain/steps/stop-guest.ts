/** Stops a server for the reboot of its hypervisor, as its owner prefers, and starts it again afterwards. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { poll } from '../../../../core/steps/pause.ts';
import { CLEANUP, tryStep } from '../../../../core/steps/try-step.ts';
import type { Cloud, Server } from '../../../openstack/fleet/cloud.ts';
import { describeCordon, ownReason, runOf } from '../../compute-service/disable-reason.ts';
import type { Moved } from '../../compute-service/steps/cordon.ts';
import { describeServerCause } from '../../state/describe-server-cause.ts';
import { recoveryOf } from '../../tables/hand-back.ts';
import { actionSinceStop } from '../acted-since-stop.ts';
import { decideDrain } from '../drain-policy.ts';
import { watchServer } from '../harm/steps/find-harm.ts';
import { type Guest, type GuestMove, type TooLate, tooLate } from './guest.ts';
import { timeLimitMs } from './live-migrate.ts';
import { whyNoticeForbids } from './notice-guard.ts';
import { moveStep } from './record-move.ts';
import { watchCluster } from './watch-cluster.ts';

export type Stopped = { readonly how: 'stopped' | 'deleted' };

/** A server that we have stopped, or may have. */
interface ToStart {
  readonly id: string;
  readonly name: string;
  /** Its newest action before the stop. */
  readonly action: string | null;
  readonly wasInError?: true;
}

/** Whether the server may be stopped now. */
type Permission =
  | { readonly kind: 'granted' }
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'late'; readonly result: TooLate };

type StartResult = { readonly kind: 'started' } | { readonly kind: 'left'; readonly why: string };

const DID_NOT_SHUT_DOWN = 'it did not shut down';
const START_MS = 10 * 60_000;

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
 * Shuts the guest down; instructions for starting it again are written first. Nova's list of actions shows later
 * whether we or somebody else stopped it. Permanent error when it keeps running.
 */
export async function stopGuest(ctx: Context<unknown>, move: GuestMove): Promise<Stopped | TooLate> {
  const { guest } = move;
  const withinMs = timeLimitMs(guest, move.settings);
  return moveStep<Stopped | TooLate>(
    ctx,
    move,
    {
      effect: 'verify',
      disruptive: true,
      inputs: { action: guest.action },
      timeoutMs: withinMs + 60_000,
      async verify() {
        const how = await readShutdown(ctx.cloud, guest);
        return how === undefined ? { happened: 'no' } : { happened: 'yes', value: { how } };
      },
    },
    (scope) => new Shutdown(ctx, move, scope).run(withinMs),
  );
}

/** One try of the step. It checks that the stop is permitted, prepares it if necessary, requests it, and waits. */
class Shutdown {
  readonly #ctx: Context<unknown>;
  readonly #move: GuestMove;
  readonly #scope: StepScope;
  readonly #whyClusterNotReady: ReturnType<typeof watchCluster>;
  /** What this try has last asked of Nova. */
  #requested: 'nothing' | 'preparation' | 'stop' = 'nothing';
  /** The reason to give if the time runs out. */
  #whyPending = DID_NOT_SHUT_DOWN;

  constructor(ctx: Context<unknown>, move: GuestMove, scope: StepScope) {
    this.#ctx = ctx;
    this.#move = move;
    this.#scope = scope;
    this.#whyClusterNotReady = watchCluster(ctx, move, scope);
  }

  async run(withinMs: number): Promise<Stopped | TooLate> {
    const { guest, settings } = this.#move;
    const { signal, timers } = this.#scope;
    const ended = await poll(() => this.#advance(), { everyMs: settings.pollMs, withinMs, signal, timers });
    if (ended === undefined)
      throw new PermanentError(joinClauses(`${guest.name} was not stopped`, this.#whyPending));
    if (ended.how === 'late') this.#scope.skipped(ended.why);
    return ended;
  }

  /** Returns undefined to be called again. */
  async #advance(): Promise<Stopped | TooLate | undefined> {
    const { cloud } = this.#ctx;
    const { guest } = this.#move;
    const how = await readShutdown(cloud, guest);
    if (how !== undefined) return { how };
    // A requested stop is awaited even if the run is cancelled. The run's cleanup then starts the server again.
    if (this.#requested === 'stop') return undefined;
    this.#scope.revoked.throwIfAborted();

    const server = await cloud.server(guest.id);
    if (server === undefined) return { how: 'deleted' };
    const isBeingPrepared = this.#requested === 'preparation' && PREPARATIONS.has(server.status);
    if (isBeingPrepared) return undefined;

    const permission = await this.#checkPermission(server);
    if (permission.kind === 'late') return permission.result;
    if (permission.kind === 'wait') this.#whyPending = permission.why;
    else if (PREPARATIONS.has(server.status)) await this.#prepare(server.status);
    else await this.#stop();
    return undefined;
  }

  /** Throws a permanent error if the server must keep running. */
  async #checkPermission(server: Server): Promise<Permission> {
    const { guest, settings } = this.#move;
    const decision = decideDrain(server, settings);
    const problem =
      'cause' in decision
        ? `it ${describeServerCause(decision.cause).problem}`
        : 'its drain policy has changed';
    // The operation in progress may be the stop that an earlier worker of this run requested.
    if (decision.does === 'waits') return { kind: 'wait', why: problem };
    if (decision.does !== 'stop')
      throw new PermanentError(`${guest.name} was not stopped, because ${problem}`);

    const whyWaiting = await this.#whyClusterNotReady();
    const late = tooLate(this.#move, this.#scope);
    if (late !== undefined) return { kind: 'late', result: late };
    if (whyWaiting !== undefined) return { kind: 'wait', why: whyWaiting };

    const whyCalledOff = await whyNoticeForbids(this.#ctx, this.#scope, server, settings);
    if (whyCalledOff !== undefined) throw new PermanentError(whyCalledOff);
    return { kind: 'granted' };
  }

  async #prepare(status: string): Promise<void> {
    const { guest } = this.#move;
    const { method, doing } = PREPARATIONS.get(status)!;
    await this.#ctx.cloud[method](guest.id);
    this.#requested = 'preparation';
    this.#whyPending = `it is still in the status ${status}`;
    this.#scope.log.info(`${doing} ${guest.name}.`, { server: guest.name });
  }

  async #stop(): Promise<void> {
    const { guest, from } = this.#move;
    await this.#ctx.handback.write(
      handbackSubject(guest),
      [`# ${guest.name} on ${from} was stopped for a reboot`, `openstack server start ${guest.id}`],
      recoveryOf(from, { kind: 'stopped server', id: guest.id, name: guest.name, action: guest.action }),
    );
    await this.#ctx.cloud.stop(guest.id);
    this.#requested = 'stop';
    this.#whyPending = DID_NOT_SHUT_DOWN;
    this.#scope.log.info(`Shutting down ${guest.name}.`, { server: guest.name });
  }
}

/**
 * Starts the server, unless somebody else has acted on it since we stopped it: then it is left to them. When repeated,
 * it waits for the start already requested. Permanent error when the server does not run.
 */
async function startAgain(
  ctx: Context<{ readonly pollMs: number }>,
  hypervisor: string,
  guest: ToStart,
): Promise<void> {
  const { id } = guest;
  const options = {
    ...CLEANUP,
    added: true,
    timeoutMs: START_MS + 5 * 60_000,
    label: `Start ${guest.name} again`,
    details: { id, by: 'start' },
  };
  const key = `start ${id} on ${hypervisor}`;
  const whyNotStarted = await ctx.step<string | null>(key, options, async (scope) => {
    const { signal, timers } = scope;
    const polling = { everyMs: ctx.options.pollMs, withinMs: START_MS, signal, timers };
    const ended = await poll(() => advanceStart(ctx, scope, hypervisor, guest), polling);
    if (ended === undefined) throw new PermanentError(`${guest.name} did not start in time`);
    await ctx.handback.clear(handbackSubject(guest));
    if (ended.kind === 'left') {
      scope.skipped(ended.why);
      return ended.why;
    }
    if (!guest.wasInError) watchServer(ctx, scope, { id, name: guest.name, work: 'restarted', hypervisor });
    return null;
  });
  ctx.note({
    subject: `server ${guest.name}`,
    verdict: whyNotStarted === null ? 'started again' : 'left',
    why: whyNotStarted ?? `it was stopped for the reboot of ${hypervisor}`,
  });
}

/** Requests the start if it is due. Returns undefined to be called again. */
async function advanceStart(
  ctx: Context<unknown>,
  { log }: StepScope,
  hypervisor: string,
  guest: ToStart,
): Promise<StartResult | undefined> {
  const leave = (why: string): StartResult => ({ kind: 'left', why });
  const server = await ctx.cloud.server(guest.id);
  if (server === undefined) return leave('it was deleted in the meantime');
  if (server.task !== undefined) return undefined;

  const acted = actionSinceStop(await ctx.cloud.actions(guest.id), guest.action);
  if (acted.is === 'nobody') return leave('Nightshift did not stop it');
  if (acted.is === 'somebody')
    return leave(`somebody has acted on it since (${acted.action}), so Nightshift did not start it`);
  if (server.status === 'ACTIVE') return { kind: 'started' };

  const isBroken = acted.started || server.status !== 'SHUTOFF';
  if (isBroken && guest.wasInError) return leave('it was in ERROR before, and does not start');
  if (server.status !== 'SHUTOFF') throw new PermanentError(`${guest.name} is in ${server.status}`);
  if (acted.started) throw new PermanentError(`${guest.name} stopped again after it was started`);

  await assertNotHeldByAnotherRun(ctx, hypervisor, guest);
  await ctx.cloud.start(guest.id);
  log.info(`Starting ${guest.name} again.`, { server: guest.name });
  return undefined;
}

/** Another run that has the hypervisor may have stopped the server again, and somebody may be repairing the host. */
async function assertNotHeldByAnotherRun(
  ctx: Context<unknown>,
  hypervisor: string,
  guest: ToStart,
): Promise<void> {
  const { disabled = '' } = await ctx.cloud.service(hypervisor);
  const holder = runOf(disabled);
  if (holder !== undefined && holder !== runOf(ownReason(ctx)))
    throw new PermanentError(
      `${guest.name} was not started, because ${hypervisor} is now ${describeCordon(disabled)}`,
    );
}

/** Starts every server that a drain has stopped. Tries all of them and returns the first error. */
export async function startAllAgain(
  ctx: Context<{ readonly pollMs: number }>,
  hypervisor: string,
  touched: readonly Moved[],
): Promise<Error | undefined> {
  const errors: Error[] = [];
  for (const guest of touched.filter(({ by }) => by === 'stop')) {
    const started = await tryStep(() => startAgain(ctx, hypervisor, guest));
    if (!started.ok) errors.push(started.error);
  }
  return errors[0];
}

/** `1 server is stopped because of the drain: db-1 3f2a…`; undefined if none is. */
export function formatStopped(touched: ReadonlyMap<string, Moved>): string | undefined {
  const names = [...touched.values()].filter(({ by }) => by === 'stop').map(({ name }) => name);
  if (names.length === 0) return undefined;
  const are = names.length === 1 ? 'is' : 'are';
  return `${formatCount(names.length, 'server')} ${are} stopped because of the drain: ${formatList(names, 3)}`;
}

/** Undefined while it runs, or while an operation on it is in progress. */
async function readShutdown(cloud: Cloud, { id }: Pick<Guest, 'id'>): Promise<Stopped['how'] | undefined> {
  const server = await cloud.server(id);
  if (server === undefined) return 'deleted';
  const isShutDown = decideDrain(server).does === 'stays';
  return isShutDown ? 'stopped' : undefined;
}

function handbackSubject({ name, id }: { readonly name: string; readonly id: string }): string {
  return `server ${name} ${id}`;
}
