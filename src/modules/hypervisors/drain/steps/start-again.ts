/** Starts the servers that a drain has stopped, and records for each whether it is running again. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { poll } from '../../../../core/steps/pause.ts';
import { CLEANUP, tryStep } from '../../../../core/steps/try-step.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { describeDisabled, ownReason, runIdInReason } from '../../compute-service/disable-reason.ts';
import type { MovedServer } from '../../names/moved-server.ts';
import { actionSinceStop } from '../acted-since-stop.ts';
import { watchServer } from '../harm/steps/find-harm.ts';
import { type EndOfStop, recordEndOfStop } from './record-move.ts';

type Ctx = Context<{ readonly pollMs: number }>;

/** A server that the run `stoppedBy` has stopped, or may have. */
interface ToStart extends MovedServer {
  readonly hypervisor: string;
  readonly stoppedBy: string;
}

/** `never stopped`: Nova accepted our request to stop it, but it kept running. */
type StartResult =
  | { readonly kind: 'started' | 'never stopped' }
  | { readonly kind: 'left'; readonly why: string; readonly isRunning: boolean };

const START_MS = 10 * 60_000;

/** Starts every server that a drain has stopped, all at once. Waits for all of them, and returns the first error. */
export async function startAllAgain(
  ctx: Ctx,
  hypervisor: string,
  touched: readonly MovedServer[],
  stoppedBy = ctx.runId,
): Promise<Error | undefined> {
  const guests = touched
    .filter(({ by }) => by === 'stop')
    .map((guest) => ({ ...guest, hypervisor, stoppedBy }));
  await requestStarts(ctx, guests);
  const errors: Error[] = [];
  for (const guest of guests) {
    const started = await tryStep(() => startAgain(ctx, guest));
    if (started.ok) continue;
    errors.push(started.error);
    await recordFailedStart(ctx, guest, started.error);
  }
  return errors[0];
}

/** Only keeps the servers from waiting for each other. The step of each server makes up for a failed request. */
async function requestStarts(ctx: Ctx, guests: readonly ToStart[]): Promise<void> {
  const [first] = guests;
  if (first === undefined || guests.length === 1) return;
  const key = `start the servers on ${first.hypervisor}`;
  if (ctx.predates(key, startKey(first))) return;
  const label = `Start ${guests.length} servers again`;
  await tryStep(() =>
    ctx.step(key, { effect: 'idempotent', added: true, timeoutMs: START_MS, label }, async (scope) => {
      for (const guest of guests)
        await new StartAttempt(ctx, scope, guest).advance().catch(() => scope.signal.throwIfAborted());
    }),
  );
}

/**
 * Starts the server, unless somebody else has acted on it since we stopped it: then it is left to them. When repeated,
 * it waits for the start already requested. Permanent error when the server does not run.
 */
async function startAgain(ctx: Ctx, guest: ToStart): Promise<void> {
  const { id, name, hypervisor } = guest;
  const options = {
    ...CLEANUP,
    added: true,
    timeoutMs: START_MS + 5 * 60_000,
    label: `Start ${name} again`,
    details: { id, by: 'start' },
  };
  const whyNotStarted = await ctx.step<string | null>(startKey(guest), options, async (scope) => {
    const { signal, timers } = scope;
    const start = new StartAttempt(ctx, scope, guest);
    const ended = await poll(() => start.advance(), {
      everyMs: ctx.options.pollMs,
      withinMs: START_MS,
      signal,
      timers,
    });
    if (ended === undefined) throw new PermanentError(`the server ${name} did not start in time`);
    await ctx.handback.clear(stoppedServerSubject(guest));
    await recordEndOfStop(scope, guest, toEndOfStop(ended));
    if (ended.kind === 'started') {
      if (!guest.wasInError) watchServer(ctx, scope, { id, name, work: 'restarted', hypervisor });
      return null;
    }
    const why = ended.kind === 'left' ? ended.why : 'it has not shut down';
    scope.skipped(why);
    return why;
  });
  ctx.note({
    subject: `server ${name}`,
    verdict: whyNotStarted === null ? 'started again' : 'left',
    why: whyNotStarted ?? `it was stopped for the reboot of ${hypervisor}`,
  });
}

function toEndOfStop(ended: StartResult): EndOfStop {
  if (ended.kind === 'left' && !ended.isRunning) return { kind: 'left', why: ended.why };
  return { kind: ended.kind === 'never stopped' ? ended.kind : 'running' };
}

/** A step that fails writes no rows, so this takes a step of its own. */
async function recordFailedStart(ctx: Ctx, guest: ToStart, { message }: Error): Promise<void> {
  const options = { effect: 'read', label: `Record that ${guest.name} did not start` } as const;
  await ctx.step(`remember the failure to ${startKey(guest)}`, options, (scope) =>
    recordEndOfStop(scope, guest, { kind: 'failed', why: message }),
  );
}

/** One try to start a server. */
class StartAttempt {
  readonly #ctx: Ctx;
  readonly #scope: StepScope;
  readonly #guest: ToStart;
  /** A start that has failed is requested once more when an operator resumes the run. */
  #mayRepeat: boolean;

  constructor(ctx: Ctx, scope: StepScope, guest: ToStart) {
    this.#ctx = ctx;
    this.#scope = scope;
    this.#guest = guest;
    this.#mayRepeat = scope.resumed && scope.attempt > 1;
  }

  /** Requests the start if it is due. Returns undefined to be called again. */
  async advance(): Promise<StartResult | undefined> {
    const { cloud } = this.#ctx;
    const { id, name, action, wasInError } = this.#guest;
    const server = await cloud.server(id);
    const isRunning = server?.status === 'ACTIVE';
    const leave = (why: string): StartResult => ({ kind: 'left', why, isRunning });
    if (server === undefined) return leave('it was deleted in the meantime');
    if (server.task !== undefined) return undefined;

    const sinceStop = actionSinceStop(await cloud.actions(id), action);
    if (sinceStop.kind === 'no-action') return leave('Nightshift did not stop it');
    if (sinceStop.kind === 'foreign-action')
      return leave(`somebody has acted on it since (${sinceStop.action}), so Nightshift did not start it`);
    if (isRunning) return { kind: sinceStop.isStartedAgain ? 'started' : 'never stopped' };

    const hasFailed = (sinceStop.isStartedAgain && !this.#mayRepeat) || server.status !== 'SHUTOFF';
    if (hasFailed && wasInError) return leave('it was in ERROR before, and does not start');
    if (hasFailed) throw new PermanentError(await this.#explainFailure(server));

    await this.#assertNotHeldByAnotherRun();
    await cloud.start(id);
    this.#mayRepeat = false;
    this.#scope.log.info(`Starting ${name} again.`, { server: name });
    return undefined;
  }

  /** After a failed start, Nova leaves a server SHUTOFF. Only the events of the action tell that from a crash. */
  async #explainFailure({ status, fault }: Server): Promise<string> {
    const { id, name } = this.#guest;
    const message = (await this.#ctx.cloud.whyStartFailed(id).catch(() => undefined)) ?? fault;
    const novaSays = message && `Nova says "${message.replace(/\.$/, '')}"`;
    if (status !== 'SHUTOFF') return joinClauses(`the server ${name} is in ${status}`, novaSays);
    if (novaSays) return joinClauses(`the server ${name} could not be started`, novaSays);
    return `the server ${name} is off although it was started, and Nova gives no reason`;
  }

  /** Another run that has the hypervisor may have stopped the server again, and somebody may be repairing the host. */
  async #assertNotHeldByAnotherRun(): Promise<void> {
    const { name, hypervisor } = this.#guest;
    const { disabled = '' } = await this.#ctx.cloud.service(hypervisor);
    const holder = runIdInReason(disabled);
    if (holder !== undefined && holder !== runIdInReason(ownReason(this.#ctx)))
      throw new PermanentError(
        `the server ${name} was not started, because ${hypervisor} is now ${describeDisabled(disabled)}`,
      );
  }
}

function startKey({ id, hypervisor }: ToStart): string {
  return `start ${id} on ${hypervisor}`;
}

/** `1 server is stopped because of the drain: db-1 3f2a…`; undefined if none is. */
export function formatStopped(touched: ReadonlyMap<string, MovedServer>): string | undefined {
  const names = [...touched.values()].filter(({ by }) => by === 'stop').map(({ name }) => name);
  if (names.length === 0) return undefined;
  const are = names.length === 1 ? 'is' : 'are';
  return `${formatCount(names.length, 'server')} ${are} stopped because of the drain: ${formatList(names, 3)}`;
}

export function stoppedServerSubject({ name, id }: { readonly name: string; readonly id: string }): string {
  return `server ${name} ${id}`;
}
