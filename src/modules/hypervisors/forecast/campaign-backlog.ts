/** The work left for a campaign: hypervisors that it will reboot by itself, and those that need somebody to act. */

import { byName } from '../../../common/names.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Fleet, Server } from '../../openstack/fleet/cloud.ts';
import { rebootRunOf, runOf } from '../compute-service/disable-reason.ts';
import { decideDrain } from '../drain/drain-policy.ts';
import { unexpiredNotice } from '../drain/owner-notices.ts';
import type { Reason } from '../names/reason.ts';
import { planReboots } from '../reboot/plan/reboot-order.ts';
import type { PlannedReboot, RebootPlanInput } from '../reboot/plan/reboot-plan.ts';
import { whyAllStopped } from '../state/exclusions.ts';
import { endOfNotice } from '../state/notice-delivery.ts';
import { namesIn, type Obstructed } from '../state/obstructed.ts';
import { claimOn } from '../tables/claims.ts';
import type { Maintenance } from '../tables/maintenances.ts';
import { notReadyForReboot } from '../tables/reboot-need.ts';

/** A hypervisor that the campaign will not reboot until somebody acts. */
export interface BlockedHypervisor {
  readonly name: string;
  readonly why: string;
  /** What `why` says, as data, if the planner has left it out. */
  readonly reasons?: readonly Reason[] | undefined;
}

export type QueuedReboot = PlannedReboot & {
  /** When its notice periods have ended. A run waits for this time if it falls into its night. */
  readonly notBefore: EpochMs;
  /** When its claim has ended, and the times that its owners have chosen have come. Earlier runs leave it out. */
  readonly freeFrom: EpochMs;
};

export interface Backlog {
  /** The hypervisors that need no help, in the campaign's order. */
  readonly queue: readonly QueuedReboot[];
  readonly blocked: readonly BlockedHypervisor[];
  /** The names of the blocked hypervisors that have servers which cannot be moved. */
  readonly waiting: readonly string[];
}

/** The fleet as it will be once the current operations on servers and the current reboots have finished. */
export function fleetAfterCurrentWork({ fleet, ended }: RebootPlanInput): Fleet {
  const hypervisors = fleet.hypervisors.map((host) => {
    const { disabled = '', ...enabled } = host;
    const run = rebootRunOf(disabled);
    const isBeingRebooted = run !== undefined && !ended.includes(run);
    return isBeingRebooted ? { ...enabled, up: true } : host;
  });
  const servers = fleet.servers.map((server) => {
    const { task: _, ...idle } = server;
    const isBusy = decideDrain(server).does === 'waits';
    return isBusy ? { ...idle, status: 'ACTIVE' } : server;
  });
  return { ...fleet, hypervisors, servers };
}

/** A maintenance that ends by itself only delays its hypervisor, as a claim does. */
export function withMaintenancesAsClaims<Input extends RebootPlanInput>(
  input: Input,
  maintenances: ReadonlyMap<string, Maintenance>,
): Input {
  const { fleet, exclusions, ended } = input;
  const claims = { ...exclusions.claims };
  const hypervisors = fleet.hypervisors.map((host) => {
    const { disabled = '', ...enabled } = host;
    const maintenance = maintenances.get(host.name);
    if (!maintenance?.until) return host;
    const { by, reason, run, until } = maintenance;
    const isUnderWay = runOf(disabled) === run && !ended.includes(run);
    if (!isUnderWay) return host;
    const outlastsClaim = (claimOn(claims, host.name)?.until ?? 0) < until;
    if (outlastsClaim) claims[host.name] = { by, reason, since: exclusions.now, until };
    return enabled;
  });
  return { ...input, fleet: { ...fleet, hypervisors }, exclusions: { ...exclusions, claims } };
}

/**
 * Marks hypervisors as not ready if earlier nights have shown that somebody has to act before they can be drained. A plan
 * would otherwise reboot them, and the forecast would promise a date.
 */
export function markUndrainableAsNotReady(
  needs: RebootPlanInput['needs'],
  obstructed: readonly Obstructed[],
): RebootPlanInput['needs'] {
  const failing = obstructed.filter(cannotBeDrained);
  const notReady = notReadyForReboot('it has not been possible to drain it');
  return { ...needs, ...Object.fromEntries(namesIn(failing).map((name) => [name, notReady])) };
}

function cannotBeDrained({ obstacles }: Obstructed): boolean {
  const needingAction = obstacles.filter(({ who }) => who !== 'nobody');
  const failsEveryNight = needingAction.some(({ code }) => code === 'drain-failed' || code === 'busy');
  // Once owners have agreed, a plan counts on their restarts, even if an operator must first fix the host itself.
  const ownersHaveAgreed = obstacles.some(({ server, who }) => server !== undefined && who === 'nobody');
  const isUpToOperators =
    needingAction.length > 0 && needingAction.every(({ server }) => server === undefined);
  return failsEveryNight || (ownersHaveAgreed && isUpToOperators);
}

/** Delays each hypervisor that restarts servers by one more notice period. */
export function withSecondNotice(backlog: Backlog, { lastResort }: RebootPlanInput): Backlog {
  const noticeMs = (lastResort?.noticeHours ?? 0) * HOUR_MS;
  const queue = backlog.queue.map((reboot) =>
    reboot.restarts === undefined ? reboot : { ...reboot, notBefore: reboot.notBefore + noticeMs },
  );
  return { ...backlog, queue };
}

/** Plans the whole round without the limits of a single night. Missing notices are sent at the time `nextRun`. */
export function planBacklog(input: RebootPlanInput, nextRun: EpochMs): Backlog {
  const { exclusions, startLimits, fleet } = input;
  // Notice periods, claims and the limits of a night only delay a reboot, so the projection applies them later.
  const { order, waits, held } = planReboots({
    ...input,
    // The settled fleet has enabled the hypervisors that are waiting, which must not look like somebody's interference.
    waiting: {},
    limit: Number.POSITIVE_INFINITY,
    maxWaiting: Number.POSITIVE_INFINITY,
    notice: input.notice && { ...input.notice, noticeHours: 0 },
    lastResort: input.lastResort && { ...input.lastResort, notifiesAt: nextRun, looksAhead: true },
    exclusions: { ...exclusions, claims: {} },
    startLimits: { ...startLimits, rings: [], budgets: [], window: undefined },
  });
  const blocked = [...waits, ...held].map(({ name, why, reasons }) => ({ name, why, reasons }));
  const waiting = waits.map(({ name }) => name);
  const whyStopped = whyAllStopped(exclusions);
  if (whyStopped !== undefined)
    return {
      queue: [],
      blocked: [...blocked, ...order.map(({ name }) => ({ name, why: whyStopped }))],
      waiting,
    };

  const serversByHost = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const queue = order.map((planned) => {
    const noticeEnds = (serversByHost.get(planned.name) ?? []).map((server) =>
      earliestInterruption(input, server, nextRun),
    );
    const notBefore = Math.max(planned.notBefore ?? 0, ...noticeEnds);
    return { ...planned, notBefore, freeFrom: findWhenFree(input, planned.name) };
  });
  return { queue, blocked, waiting };
}

function findWhenFree(input: RebootPlanInput, name: string): EpochMs {
  const claim = claimOn(input.exclusions.claims, name);
  const chosenTimes = Object.values(input.waiting[name]?.agreed ?? {}).flatMap(({ from }) => from ?? []);
  return Math.max(claim?.until ?? 0, ...chosenTimes);
}

const NO_WAIT: EpochMs = 0;

function isInterruptedByDrain(server: Server, policy: RebootPlanInput['policy']): boolean {
  return ['stop', 'cold'].includes(decideDrain(server, policy).does);
}

/** When the notice period for this server ends. */
function earliestInterruption(input: RebootPlanInput, server: Server, nextRun: EpochMs): EpochMs {
  const { notice, policy, exclusions } = input;
  if (!notice?.noticeHours) return NO_WAIT;
  if (!isInterruptedByDrain(server, policy)) return NO_WAIT;
  const sentNotice = unexpiredNotice(notice.notices, server.id, exclusions);
  const end =
    sentNotice === undefined
      ? Infinity
      : endOfNotice(sentNotice.delivery, notice.noticeHours, exclusions.now);
  return Number.isFinite(end) ? end : nextRun + notice.noticeHours * HOUR_MS;
}

/** The names of the servers that the planned reboots interrupt, by hypervisor. Hypervisors without any are left out. */
export function listRestarts(
  { fleet, policy }: RebootPlanInput,
  { queue }: Backlog,
): Record<string, string[]> {
  const restartedByNotice = new Set(queue.flatMap(({ restarts = [] }) => restarts.map(({ id }) => id)));
  const interrupted = fleet.servers.filter(
    (server) => restartedByNotice.has(server.id) || isInterruptedByDrain(server, policy),
  );
  const byHypervisor = Map.groupBy(interrupted, ({ hypervisor }) => hypervisor);
  return Object.fromEntries(
    Array.from(byHypervisor, ([host, servers]) => [host, servers.map(({ name }) => name).toSorted(byName)]),
  );
}

/** Returns the servers that cannot leave blocked hypervisors, and the planner's input if their owners shut them down. */
export function withOwnersHelp(
  input: RebootPlanInput,
  backlog: Backlog,
): { readonly plannerInput: RebootPlanInput; readonly servers: readonly Server[] } {
  const { fleet, policy } = input;
  const blocked = new Set(backlog.blocked.map(({ name }) => name));
  const isInTheWay = (server: Server): boolean =>
    blocked.has(server.hypervisor) && server.status === 'ACTIVE' && 'cause' in decideDrain(server, policy);
  const servers = fleet.servers.map((guest) => (isInTheWay(guest) ? { ...guest, status: 'SHUTOFF' } : guest));
  return {
    plannerInput: { ...input, fleet: { ...fleet, servers } },
    servers: fleet.servers.filter(isInTheWay),
  };
}
