/**
 * One try to start a server that a drain has stopped. It leaves the server alone if somebody else has acted on it
 * since.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { type Who, whoEndsWork } from '../../../names/hypervisor-work.ts';
import type { MovedServer } from '../../../names/moved-server.ts';
import { whyRefused } from '../../../obstacles/may-do.ts';
import { findWhoOutranksClaim } from '../../../obstacles/steps/ask-guards.ts';
import { describeDisabled, isOfAnotherRun, ownReason } from '../../../tables/disable-reason.ts';
import { readHost } from '../../../tables/read-host.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import { actionSinceStop, findStartTime } from '../acted-since-stop.ts';
import { isStorageOutage } from '../start-tries.ts';

/** A server that the run `stoppedBy` has stopped, or may have. */
export interface ToStart extends MovedServer {
  readonly hypervisor: string;
  readonly stoppedBy: string;
  /** On whose word it is started. */
  readonly who: Who;
  /** It has lost power instead, and `action` is the stop that Nova has recorded for that. */
  readonly hasCrashed?: boolean;
  /** An earlier run has failed to start it. */
  readonly hasFailedBefore?: boolean;
}

export type StartResult =
  | { readonly kind: 'started' }
  /** Nova accepted our request to stop it, but it kept running. */
  | { readonly kind: 'never stopped' }
  /** Nightshift has left it as it is. */
  | { readonly kind: 'left'; readonly why: string; readonly isRunning: boolean };

export class StartAttempt {
  readonly #ctx: Context<unknown>;
  readonly #scope: StepScope;
  readonly #guest: ToStart;
  /** A start that has failed is requested once more each time that the run is resumed. */
  #mayRepeat: boolean;
  /** Whether this try has requested the start. Otherwise it only waits for an earlier request. */
  hasRequested = false;
  /** Nova's time of the start, once the server runs. */
  startedAt: EpochMs | undefined;

  constructor(ctx: Context<unknown>, scope: StepScope, guest: ToStart) {
    this.#ctx = ctx;
    this.#scope = scope;
    this.#guest = guest;
    this.#mayRepeat = scope.resumed || scope.retriedFor !== undefined || guest.hasFailedBefore === true;
  }

  /** Requests the start if it is due. Returns undefined to be called again. */
  async advance(): Promise<StartResult | undefined> {
    const { cloud } = this.#ctx;
    const { id, name, action: lastActionBeforeStop, wasInError } = this.#guest;
    const server = await cloud.server(id);
    const isRunning = server?.status === 'ACTIVE';
    const leave = (why: string): StartResult => ({ kind: 'left', why, isRunning });
    if (server === undefined) return leave('it was deleted in the meantime');
    if (server.task !== undefined) return undefined;

    const history = await cloud.actions(id);
    if (isRunning) this.startedAt = findStartTime(history, lastActionBeforeStop);
    const actions = actionSinceStop(history, lastActionBeforeStop);
    const isOffSinceCrash = actions.kind === 'no-action' && this.#guest.hasCrashed;
    const sinceStop = isOffSinceCrash ? ({ kind: 'own-actions', isStartedAgain: false } as const) : actions;
    if (sinceStop.kind === 'no-action') return leave('Nightshift did not stop it');
    if (sinceStop.kind === 'foreign-action')
      return leave(`somebody has acted on it since (${sinceStop.action}), so Nightshift did not start it`);
    if (isRunning) return { kind: sinceStop.isStartedAgain ? 'started' : 'never stopped' };

    const isOffDespiteStart =
      sinceStop.isStartedAgain && !(this.#mayRepeat && (await this.#hasFailedBefore()));
    const hasFailed = isOffDespiteStart || server.status !== 'SHUTOFF';
    if (hasFailed && wasInError) return leave('it was in ERROR before, and does not start');
    if (hasFailed) {
      const why = await this.#explainFailure(server);
      throw new PermanentError(why, isStorageOutage(why) ? { code: CLOUD_UNAVAILABLE } : {});
    }

    await this.#assertNotHeldByAnotherRun();
    await this.#assertPermitted();
    await cloud.start(id);
    this.#mayRepeat = false;
    this.hasRequested = true;
    this.#scope.log.info(`Starting ${name} again.`, { server: name });
    return undefined;
  }

  /** A resume counts the attempts of the first failed step only, so the other servers are known by their history. */
  async #hasFailedBefore(): Promise<boolean> {
    const { attempt, table } = this.#scope;
    if (this.#guest.hasFailedBefore) return true;
    return (
      attempt > 1 || (await table(SERVER_MOVES).get(this.#guest.id))?.at(-1)?.notStarted?.kind === 'failed'
    );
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

  async #assertPermitted(): Promise<void> {
    const { name, hypervisor, stoppedBy, who } = this.#guest;
    const host = await readHost(this.#scope, hypervisor);
    const own = [host.maintenance, host.shutdown].find((row) => row?.run === stoppedBy);
    const callers = [whoEndsWork(this.#scope, who), ...findWhoOutranksClaim(own, hypervisor, host)];
    const why = whyRefused('start', { ...host, own }, callers, this.#ctx);
    if (why !== undefined)
      throw new PermanentError(joinClauses(`the server ${name} was not started on ${hypervisor}`, why));
  }

  /** Another run that has the hypervisor may have stopped the server again, and somebody may be repairing the host. */
  async #assertNotHeldByAnotherRun(): Promise<void> {
    const { name, hypervisor } = this.#guest;
    const { disabled = '' } = await this.#ctx.cloud.service(hypervisor);
    if (isOfAnotherRun(disabled, ownReason(this.#ctx)))
      throw new PermanentError(
        `the server ${name} was not started, because ${hypervisor} is now ${describeDisabled(disabled)}`,
      );
  }
}
