/** The work left for a campaign: hypervisors that it will reboot by itself, and those that need somebody to act. */

import { byName } from '../../../../common/names.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { withClaimsAt } from '../../drain/targets/avoided-targets.ts';
import type { Reason } from '../../names/reason.ts';
import { endOfNotice } from '../../notices/notice-delivery.ts';
import { findFittingNotice, hasMissedOwner } from '../../notices/owner-notices.ts';
import {
  decideDrain,
  losesNetworkWhileMoving,
  mayUnpauseBriefly,
} from '../../obstacles/servers/drain-policy.ts';
import { LONG_AGO } from '../../options/timetable.ts';
import { whyAllStopped } from '../../planner/exclusions.ts';
import { planReboots } from '../../planner/reboot-order.ts';
import { type PlannedReboot, type RebootPlan, type RebootPlanInput } from '../../planner/reboot-plan.ts';
import { withoutOverdueDates } from '../../planner/restarts/overdue-dates.ts';
import { claimOn } from '../../tables/claims.ts';

/** A hypervisor that the campaign will not reboot until somebody acts. */
export interface BlockedHypervisor {
  readonly name: string;
  readonly why: string;
  /** What `why` says, as data, if the planner has left it out. */
  readonly reasons?: readonly Reason[] | undefined;
  /** A stop holds it back, which the views read for themselves and which may end at any time. */
  readonly isStopped?: boolean | undefined;
  /** The member of an earlier ring whose fault holds it back. */
  readonly pausedBy?: string | undefined;
}

export type QueuedReboot = PlannedReboot & {
  /** When its notice periods have ended. A run waits for this time if it falls into its night. */
  readonly notBefore: EpochMs;
  /** When its claim has ended, and the times that its owners have chosen have come. Earlier runs leave it out. */
  readonly availableFrom: EpochMs;
};

export interface Backlog {
  /** The hypervisors that need no help, in the campaign's order. */
  readonly queue: readonly QueuedReboot[];
  readonly blocked: readonly BlockedHypervisor[];
  /** The names of the blocked hypervisors that have servers which cannot be migrated. */
  readonly withUnmovableServers: readonly string[];
}

/** Delays each hypervisor that restarts servers by one more notice period. */
export function withSecondNotice(backlog: Backlog, { lastResort: forcedRestarts }: RebootPlanInput): Backlog {
  const noticeMs = (forcedRestarts?.noticeHours ?? 0) * HOUR_MS;
  const queue = backlog.queue.map((reboot) =>
    reboot.restarts === undefined ? reboot : { ...reboot, notBefore: reboot.notBefore + noticeMs },
  );
  return { ...backlog, queue };
}

/** Plans the whole round without the limits of a single night. Missing notices are sent at the time `nextRun`. */
export function planBacklog(input: RebootPlanInput, nextRun: EpochMs): Backlog {
  const { plan, afterOutages } = planPastOutages(withoutOverdueDates(withoutDelays(input, nextRun)));
  const { order, waits: waitingForServers, held: leftOut } = plan;
  // A retirement needs no reboot, unless servers stay beyond a deadline.
  const needsReboot = ({ name }: { name: string }) =>
    !input.retirements?.[name] || input.retiring?.includes(name);
  const blocked = [...waitingForServers, ...leftOut.filter(needsReboot)].map(({ name, why, reasons }) => ({
    name,
    why,
    reasons,
    isStopped: reasons?.some(({ code }) => code === 'breaker-open') || undefined,
  }));
  const withUnmovableServers = waitingForServers.map(({ name }) => name);
  const whyStopped = whyAllStopped(input.exclusions);
  if (whyStopped !== undefined) {
    const stopped = order.map(({ name }) => ({ name, why: whyStopped, isStopped: true }));
    return { queue: [], blocked: [...blocked, ...stopped], withUnmovableServers };
  }

  const serversByHost = Map.groupBy(input.fleet.servers, ({ hypervisor }) => hypervisor);
  const queue = order.map((planned) => {
    // The plan has dated the restarts of the last resort, whose notice also covers a server with the drain policy `stop`.
    const restarted = new Set(planned.restarts?.map(({ id }) => id));
    const servers = (serversByHost.get(planned.name) ?? []).filter(({ id }) => !restarted.has(id));
    const noticeEnds = servers.flatMap((server) => findEndOfNotice(input, server, nextRun) ?? []);
    const notBefore = Math.max(planned.notBefore ?? LONG_AGO, ...noticeEnds);
    const availableFrom = Math.max(findWhenAvailable(input, planned.name), afterOutages(planned.name));
    return { ...planned, notBefore, availableFrom };
  });
  return { queue, blocked, withUnmovableServers };
}

/** An outage or a claim only delays the hypervisors that need the room on its hosts. */
function planPastOutages(input: RebootPlanInput): {
  readonly plan: RebootPlan;
  readonly afterOutages: (name: string) => EpochMs;
} {
  const plan = planReboots(input);
  const ends = plan.held
    .flatMap(({ reasons = [] }) => reasons)
    .flatMap(({ code, facts }) => {
      if (code === 'room-claimed') return facts.claims.map(({ until }) => Date.parse(until));
      return code === 'outage-ahead' ? Date.parse(facts.until) : [];
    });
  if (ends.length === 0) return { plan, afterOutages: () => LONG_AGO };
  const end = Math.max(...ends);
  const unhindered = new Set(plan.order.map(({ name }) => name));
  return {
    plan: planReboots({ ...input, avoided: { ...withClaimsAt(input.avoided, end), outages: undefined } }),
    afterOutages: (name) => (unhindered.has(name) ? LONG_AGO : end),
  };
}

/** Notice periods, claims and the limits of a night only delay a reboot, so the projection applies them later. */
function withoutDelays(input: RebootPlanInput, nextRun: EpochMs): RebootPlanInput {
  const { notice, lastResort: forcedRestarts, exclusions, startLimits } = input;
  return {
    ...input,
    // The forecast's fleet shows waiting hypervisors as enabled. The planner would take that for an operator's doing.
    waiting: {},
    limit: Number.POSITIVE_INFINITY,
    maxWaiting: Number.POSITIVE_INFINITY,
    notice: notice && { ...notice, noticeHours: 0 },
    lastResort: forcedRestarts && { ...forcedRestarts, notifiesAt: nextRun, looksAhead: true },
    exclusions: { ...exclusions, claims: {} },
    startLimits: { ...startLimits, rings: [], budgets: [], window: undefined },
  };
}

function findWhenAvailable(input: RebootPlanInput, name: string): EpochMs {
  const claim = claimOn(input.exclusions.claims, name);
  const chosenByOwners = Object.values(input.waiting[name]?.agreed ?? {}).flatMap(({ from }) => from ?? []);
  return Math.max(claim?.until ?? LONG_AGO, ...chosenByOwners);
}

function isInterruptedByDrain(server: Server, policy: RebootPlanInput['policy']): boolean {
  return ['stop', 'cold'].includes(decideDrain(server, policy).does);
}

/** Returns undefined if the server needs no notice. */
function findEndOfNotice(input: RebootPlanInput, server: Server, nextRun: EpochMs): EpochMs | undefined {
  const { notice, policy, exclusions } = input;
  const needsNotice = [isInterruptedByDrain, mayUnpauseBriefly, losesNetworkWhileMoving].some((applies) =>
    applies(server, policy),
  );
  if (!notice?.noticeHours || !needsNotice) return undefined;
  const endOfNewNotice = nextRun + notice.noticeHours * HOUR_MS;
  const sentNotice = findFittingNotice(notice.notices, server, exclusions.now, policy);
  if (sentNotice === undefined || hasMissedOwner(sentNotice)) return endOfNewNotice;
  const end = endOfNotice(sentNotice.delivery, notice.noticeHours, exclusions.now);
  // The period of a notice that could not be delivered never ends.
  return Number.isFinite(end) ? end : endOfNewNotice;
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
