/**
 * Chooses the blocked hypervisors to wait for. During a wait, a run keeps the hypervisor disabled until the servers that
 * cannot be moved have ended, or their owners have agreed to a restart.
 */

import { byName } from '../../../../common/names.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { expectedEndOf, idleDays } from '../../../openstack/fleet/server-lifetimes.ts';
import { rebootReason } from '../../compute-service/disable-reason.ts';
import { isAwaited } from '../../drain/drain-policy.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { byUrgency } from '../../state/urgency.ts';
import { failedDrainSinceBoot } from '../../tables/reboots.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';
import { PlannedFleet } from './planned-fleet.ts';
import { isUnderWay, type PlannedReboot, type PlannedWait, type RebootPlanInput } from './reboot-plan.ts';
import { drainFailedReason, timeOfLastFailure } from './reboot-sort-order.ts';

/** Returns the wait that is keeping the hypervisor disabled, if there is one. */
export function findRunningWait(
  { waiting }: RebootPlanInput,
  { name, disabled }: Hypervisor,
): WaitingHypervisor | undefined {
  const known = waiting[name];
  return known !== undefined && disabled === rebootReason(known.run) ? known : undefined;
}

/** If somebody has enabled a hypervisor during its wait, no new wait begins until the run of the old one has ended. */
export function whyNoSecondWait({ waiting }: RebootPlanInput, { name }: Hypervisor): Reason | undefined {
  const known = waiting[name];
  return known && { code: 'enabled-during-wait', facts: { run: known.run } };
}

/** Sorts unknown idle times behind all known ones. */
const UNKNOWN_DAYS = 1e6;

/** Estimates how long the devices of a hypervisor will be idle until the last of its blocking servers ends. */
function estimateIdleDays(
  { lives, exclusions, policy }: RebootPlanInput,
  servers: readonly Server[],
): number | undefined {
  const awaited = servers.filter((server) => isAwaited(server, policy));
  const days = idleDays(awaited.map((server) => expectedEndOf(lives, server, exclusions.now)));
  return Number.isFinite(days) ? days : undefined;
}

export function plannedWait(
  input: RebootPlanInput,
  {
    hypervisor,
    whyBlocked,
    servers,
  }: { hypervisor: Hypervisor; whyBlocked: Reason; servers: readonly Server[] },
): PlannedWait {
  const { name } = hypervisor;
  const { exclusions, needs } = input;
  const failedDrain = failedDrainSinceBoot(exclusions.records[name], needs[name]);
  const reasons = failedDrain === undefined ? [whyBlocked] : [whyBlocked, drainFailedReason(failedDrain)];
  return {
    name,
    ...withWhy(reasons, exclusions.zone),
    idleDays: estimateIdleDays(input, servers),
    givenBackAt: toIso(failedDrain?.at),
  };
}

const NEEDED_AS_TARGET: Reason = {
  code: 'room-later',
  facts: {
    finding:
      'its wait starts later, because hypervisors that wait at the same time cannot take servers from each other',
  },
};

/**
 * Running waits always go on. New ones are taken in this order: those without a failed drain, then the most urgent, then
 * those with the fewest idle days. `tooMany` are over the limit, and `neededAsTargets` would leave a drain without room.
 */
export function chooseWaits(input: RebootPlanInput, waits: readonly PlannedWait[]) {
  const {
    maxWaiting,
    urgencies,
    exclusions: { zone },
  } = input;
  const inOrder = waits.toSorted(
    (a, b) =>
      timeOfLastFailure(a) - timeOfLastFailure(b) ||
      byUrgency(urgencies[a.name], urgencies[b.name]) ||
      (a.idleDays ?? UNKNOWN_DAYS) - (b.idleDays ?? UNKNOWN_DAYS) ||
      byName(a.name, b.name),
  );
  const runningWaits = inOrder.filter(isUnderWay);
  const newWaits = inOrder.filter((wait) => !isUnderWay(wait));
  const freeSlots = Math.max(0, maxWaiting - runningWaits.length);
  const leavesRoom = createRoomTest(input, runningWaits, newWaits.slice(0, freeSlots));
  const chosen = [...runningWaits];
  const tooMany: PlannedWait[] = [];
  const neededAsTargets: PlannedWait[] = [];
  for (const wait of newWaits) {
    if (chosen.length >= maxWaiting) tooMany.push(wait);
    else if (leavesRoom([wait, ...chosen])) chosen.push(wait);
    else neededAsTargets.push(wait);
  }
  const holdBack = (held: readonly PlannedWait[], reason: Reason) =>
    held.map(({ name, reasons = [] }) => ({
      name,
      ...withWhy([...reasons, reason], zone),
      isBlocked: true as const,
    }));
  return {
    chosen,
    tooMany: holdBack(tooMany, { code: 'too-many-waits', facts: { waiting: chosen.length, maxWaiting } }),
    neededAsTargets: holdBack(neededAsTargets, NEEDED_AS_TARGET),
  };
}

/**
 * A waiting hypervisor is disabled, so it is no target for the others. If too many waited, their owners would agree to
 * a restart for a drain that then finds no room. Returns a test of whether these hypervisors can all wait at once.
 */
function createRoomTest(
  input: RebootPlanInput,
  runningWaits: readonly PlannedWait[],
  preferredNewWaits: readonly PlannedWait[],
): (waits: readonly PlannedWait[]) => boolean {
  const preferredWaits = [...runningWaits, ...preferredNewWaits];
  if (preferredNewWaits.length === 0 || preferredWaits.length < 2) return () => true;
  const fleetDuring = (waits: readonly PlannedWait[]) =>
    fleetWithDisabled(input, new Set(waits.map(({ name }) => name)));
  // Usually there is room for all of them, and one simulation is enough.
  const fleetIfAllWait = fleetDuring(preferredWaits);
  if (preferredWaits.every(({ name }) => fleetIfAllWait.findDrain(name) !== undefined)) return () => true;
  const presentFleet = fleetDuring(runningWaits);
  // A running wait that has no room even now is no reason to refuse a new one.
  const alreadyWithoutRoom = new Set(
    runningWaits.filter(({ name }) => presentFleet.findDrain(name) === undefined),
  );
  return (waits) => {
    const fleet = fleetDuring(waits);
    return waits.every((wait) => alreadyWithoutRoom.has(wait) || fleet.findDrain(wait.name) !== undefined);
  };
}

function fleetWithDisabled(input: RebootPlanInput, names: ReadonlySet<string>): PlannedFleet {
  const { fleet } = input;
  const hypervisors = fleet.hypervisors.map((host) =>
    names.has(host.name) ? { ...host, disabled: host.disabled ?? 'planned wait' } : host,
  );
  return new PlannedFleet({ ...input, fleet: { ...fleet, hypervisors } });
}

/**
 * Marks the new waits that can start before tonight's drains. Waits take longest, and a night may end before its last
 * drain. All new waits start early if every drain finds room without their hypervisors. Otherwise, only those in an
 * isolated aggregate that no drain needs do.
 */
export function withEarlyStarts(
  input: RebootPlanInput,
  waits: readonly PlannedWait[],
  order: readonly PlannedReboot[],
): readonly PlannedWait[] {
  const { fleet, room } = input;
  const newWaits = new Set(waits.filter((wait) => !isUnderWay(wait)).map(({ name }) => name));
  if (newWaits.size === 0 || order.length === 0) return waits;
  const tonight = new Set(order.map(({ name }) => name));
  const drained = fleet.hypervisors.filter(({ name }) => tonight.has(name));
  const fleetDuringWaits = fleetWithDisabled(input, newWaits);
  const hasRoomForAllDrains = order.every(({ name, makesRoom = [] }) =>
    fleetDuringWaits.tryReboot(name, makesRoom.length),
  );
  const unusedAggregates = (room.reach.isolatedAggregates ?? []).filter((isolated) =>
    drained.every(({ aggregates }) => !aggregates.includes(isolated)),
  );
  const early = fleet.hypervisors.filter(
    ({ name, aggregates }) =>
      newWaits.has(name) &&
      (hasRoomForAllDrains || aggregates.some((aggregate) => unusedAggregates.includes(aggregate))),
  );
  return waits.map((wait) =>
    early.some(({ name }) => name === wait.name) ? { ...wait, startsFirst: true } : wait,
  );
}
