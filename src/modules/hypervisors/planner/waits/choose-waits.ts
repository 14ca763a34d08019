/**
 * Chooses the blocked hypervisors to wait for. During a wait, the hypervisor stays disabled until the servers that
 * cannot be moved have ended, or their owners have agreed to a restart.
 */

import { byName } from '../../../../common/names.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import {
  isUnderWay,
  type PlannedReboot,
  type PlannedWait,
  type RebootPlanInput,
  timeOfLastFailure,
} from '../reboot-plan.ts';
import { PlannedFleet } from '../room/planned-fleet.ts';
import { byUrgency } from '../urgency.ts';

/** Sorts unknown idle times behind all known ones. */
const UNKNOWN_DAYS = 1e6;

const NEEDED_AS_TARGET: Reason = {
  code: 'room-later',
  facts: {
    finding:
      'its wait starts later, because hypervisors that wait at the same time cannot take servers from each other',
  },
};

/**
 * Waits that are under way always go on. New ones are taken in this order: those without a failed drain, then the most
 * urgent, then those with the fewest idle days. `tooMany` are over the limit, and `neededAsTargets` would leave a
 * drain without room.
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
  const waitsUnderWay = inOrder.filter(isUnderWay);
  const newWaits = inOrder.filter((wait) => !isUnderWay(wait));
  // These are only waiting for their turn, or this plan is not about them.
  const others = Object.keys(input.waiting).filter((name) =>
    waitsUnderWay.every((wait) => wait.name !== name),
  );
  const freeSlots = Math.max(0, maxWaiting - others.length - waitsUnderWay.length);
  const leavesRoom = createRoomTest(input, waitsUnderWay, newWaits.slice(0, freeSlots));
  const leavesLikeTargets = createLikeTargetTest(input, newWaits);
  const chosen = [...waitsUnderWay];
  const tooMany: PlannedWait[] = [];
  const neededAsTargets: PlannedWait[] = [];
  for (const wait of newWaits) {
    if (others.length + chosen.length >= maxWaiting) tooMany.push(wait);
    else if (leavesRoom([wait, ...chosen]) && leavesLikeTargets([wait, ...chosen])) chosen.push(wait);
    else neededAsTargets.push(wait);
  }
  const leaveOut = (refused: readonly PlannedWait[], reason: Reason) =>
    refused.map(({ name, reasons = [] }) => ({
      name,
      ...withWhy([...reasons, reason], zone),
      isBlocked: true as const,
    }));
  return {
    chosen,
    tooMany: leaveOut(tooMany, {
      code: 'too-many-waits',
      facts: { waiting: others.length + chosen.length, maxWaiting },
    }),
    neededAsTargets: leaveOut(neededAsTargets, NEEDED_AS_TARGET),
  };
}

/**
 * A waiting hypervisor is disabled, so it is no target for the others. If too many waited, their owners would agree to
 * a restart for a drain that then finds no room. Returns a test of whether these hypervisors can all wait at once.
 */
function createRoomTest(
  input: RebootPlanInput,
  waitsUnderWay: readonly PlannedWait[],
  preferredNewWaits: readonly PlannedWait[],
): (waits: readonly PlannedWait[]) => boolean {
  const preferredWaits = [...waitsUnderWay, ...preferredNewWaits];
  if (preferredNewWaits.length === 0 || preferredWaits.length < 2) return () => true;
  const fleetDuring = (waits: readonly PlannedWait[]) =>
    fleetWithDisabled(input, new Set(waits.map(({ name }) => name)));
  // Usually there is room for all of them, and one simulation is enough.
  const fleetIfAllWait = fleetDuring(preferredWaits);
  if (preferredWaits.every(({ name }) => fleetIfAllWait.findDrain(name) !== undefined)) return () => true;
  const presentFleet = fleetDuring(waitsUnderWay);
  // A running wait that has no room even now is no reason to refuse a new one.
  const alreadyWithoutRoom = new Set(
    waitsUnderWay.filter(({ name }) => presentFleet.findDrain(name) === undefined),
  );
  return (waits) => {
    const fleet = fleetDuring(waits);
    return waits.every((wait) => alreadyWithoutRoom.has(wait) || fleet.findDrain(wait.name) !== undefined);
  };
}

/**
 * Room is not enough if it is on a CPU that the servers may fail to reach, and servers that keep failing need targets
 * for their nightly tries. Returns a test of whether each waiting hypervisor that has such targets would keep them.
 */
function createLikeTargetTest(
  input: RebootPlanInput,
  newWaits: readonly PlannedWait[],
): (waits: readonly PlannedWait[]) => boolean {
  const namesWith = (waits: readonly PlannedWait[]) =>
    new Set([...Object.keys(input.waiting), ...waits.map(({ name }) => name)]);
  const all = namesWith(newWaits);
  if (newWaits.length === 0 || all.size < 2) return () => true;
  const hopeful = { ...input, policy: { ...input.policy, serversThatKeepFailing: [] } };
  const hasTargets = (fleet: PlannedFleet, name: string): boolean =>
    fleet.findDrainWithinTypes(name, input.rules.makeRoom) !== undefined;
  const [present, ifAllWait] = [new PlannedFleet(hopeful), fleetWithDisabled(hopeful, all)];
  const atRisk = input.fleet.hypervisors.filter(
    ({ name }) => all.has(name) && !hasTargets(ifAllWait, name) && hasTargets(present, name),
  );
  if (atRisk.length === 0) return () => true;
  return (waits) => {
    const waiting = namesWith(waits);
    const fleet = fleetWithDisabled(hopeful, waiting);
    return atRisk.every(({ name }) => !waiting.has(name) || hasTargets(fleet, name));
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
  const { fleet, rules } = input;
  const newWaits = new Set(waits.filter((wait) => !isUnderWay(wait)).map(({ name }) => name));
  if (newWaits.size === 0 || order.length === 0) return waits;
  const tonight = new Set(order.map(({ name }) => name));
  const drained = fleet.hypervisors.filter(({ name }) => tonight.has(name));
  const fleetDuringWaits = fleetWithDisabled(input, newWaits);
  const hasRoomForAllDrains = order.every(({ name, makesRoom = [] }) =>
    fleetDuringWaits.tryReboot(name, makesRoom.length),
  );
  const unusedAggregates = rules.isolatedAggregates.filter((isolated) =>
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
