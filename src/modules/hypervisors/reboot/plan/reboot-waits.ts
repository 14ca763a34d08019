/**
 * Chooses the blocked hypervisors to wait for. During a wait, a run keeps the hypervisor disabled until the servers that
 * cannot be moved have ended, or their owners have agreed to a restart. Urgent waits go first, and then short ones.
 */

import { byName } from '../../../../common/names.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { expectedEndOf, idleDays } from '../../../openstack/fleet/server-lifetimes.ts';
import { rebootReason } from '../../compute-service/disable-reason.ts';
import { isAwaited } from '../../drain/drain-policy.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { NO_HOLDS } from '../../state/exclusions.ts';
import { byUrgency } from '../../state/urgency.ts';
import { findAbandonedReboot } from '../../tables/reboots.ts';
import type { KnownWait } from '../../tables/waits.ts';
import { PlannedFleet } from './planned-fleet.ts';
import type { PlannedReboot, PlannedWait, RebootPlanInput } from './reboot-plan.ts';
import { drainFailed, lastFailureMs } from './reboot-sort-order.ts';

/** Returns the wait that is keeping the hypervisor disabled, if there is one. */
export function knownWait(
  { waiting }: RebootPlanInput,
  { name, disabled }: Hypervisor,
): KnownWait | undefined {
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
  { lives = {}, holds = NO_HOLDS, policy }: RebootPlanInput,
  servers: readonly Server[],
): number | undefined {
  const awaited = servers.filter((server) => isAwaited(server, policy));
  const days = idleDays(awaited.map((server) => expectedEndOf(lives, server, holds.now)));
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
  const { holds = NO_HOLDS, needs } = input;
  const failedDrain = findAbandonedReboot(holds.records[name], needs[name]);
  const reasons = failedDrain === undefined ? [whyBlocked] : [whyBlocked, drainFailed(failedDrain)];
  return {
    name,
    ...withWhy(reasons, holds.zone),
    idleDays: estimateIdleDays(input, servers),
    givenBackAt: failedDrain?.at,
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
 * The `chosen` waits go on or begin. `tooMany` are over the limit, and `neededAsTargets` would leave a drain without
 * room.
 */
export function chooseWaits(input: RebootPlanInput, waits: readonly PlannedWait[]) {
  const { maxWaiting, urgencies = {}, holds: { zone } = NO_HOLDS } = input;
  const inOrder = waits.toSorted(
    (a, b) =>
      lastFailureMs(a) - lastFailureMs(b) ||
      byUrgency(urgencies[a.name], urgencies[b.name]) ||
      (a.idleDays ?? UNKNOWN_DAYS) - (b.idleDays ?? UNKNOWN_DAYS) ||
      byName(a.name, b.name),
  );
  const chosen = inOrder.filter(({ run }) => run !== undefined);
  const newWaits = inOrder.filter(({ run }) => run === undefined);
  const mayJoin = createRoomTest(input, chosen, newWaits.slice(0, Math.max(0, maxWaiting - chosen.length)));
  const tooMany: PlannedWait[] = [];
  const neededAsTargets: PlannedWait[] = [];
  for (const wait of newWaits) {
    if (chosen.length >= maxWaiting) tooMany.push(wait);
    else if (mayJoin(chosen, wait)) chosen.push(wait);
    else neededAsTargets.push(wait);
  }
  const hold = (held: readonly PlannedWait[], reason: Reason) =>
    held.map(({ name, reasons = [] }) => ({
      name,
      ...withWhy([...reasons, reason], zone),
      isBlocked: true as const,
    }));
  return {
    chosen,
    tooMany: hold(tooMany, { code: 'too-many-waits', facts: { waiting: chosen.length, maxWaiting } }),
    neededAsTargets: hold(neededAsTargets, NEEDED_AS_TARGET),
  };
}

/**
 * A waiting hypervisor is disabled, so it is no target for the others. Returns a test of whether one more may wait. If
 * too many did, their owners would agree to a restart for a drain that then finds no room.
 */
function createRoomTest(
  input: RebootPlanInput,
  runningWaits: readonly PlannedWait[],
  preferredNewWaits: readonly PlannedWait[],
): (waiting: readonly PlannedWait[], next: PlannedWait) => boolean {
  if (preferredNewWaits.length === 0 || runningWaits.length + preferredNewWaits.length < 2) return () => true;
  const fleetDuring = (waits: readonly PlannedWait[]) =>
    fleetWithDisabled(input, new Set(waits.map(({ name }) => name)));
  const fleetIfAllWait = fleetDuring(preferredNewWaits);
  // Usually there is room for all of them, and one look is enough.
  if (
    [...runningWaits, ...preferredNewWaits].every(({ name }) => fleetIfAllWait.findDrain(name) !== undefined)
  )
    return () => true;
  const presentFleet = fleetDuring([]);
  // A running wait that has no room even now is no reason to refuse a new one.
  const alreadyWithoutRoom = new Set(
    runningWaits.filter(({ name }) => presentFleet.findDrain(name) === undefined),
  );
  return (waiting, next) => {
    const fleet = fleetDuring([...waiting, next]);
    return [next, ...waiting].every(
      (wait) => alreadyWithoutRoom.has(wait) || fleet.findDrain(wait.name) !== undefined,
    );
  };
}

/** Returns the fleet with these hypervisors disabled as well. `disabled` holds the reason, and an empty one counts too. */
function fleetWithDisabled(input: RebootPlanInput, names: ReadonlySet<string>): PlannedFleet {
  const { fleet } = input;
  const hypervisors = fleet.hypervisors.map((host) =>
    names.has(host.name) ? { ...host, disabled: host.disabled ?? '' } : host,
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
  const newWaits = new Set(waits.flatMap(({ name, run }) => (run === undefined ? [name] : [])));
  if (newWaits.size === 0 || order.length === 0) return waits;
  const tonight = new Set(order.map(({ name }) => name));
  const drained = fleet.hypervisors.filter(({ name }) => tonight.has(name));
  const fleetDuringWaits = fleetWithDisabled(input, newWaits);
  const hasRoomForAllDrains = order.every(({ name, makesRoom = [] }) =>
    fleetDuringWaits.tryReboot(name, makesRoom.length),
  );
  const unusedAggregates = (room?.reach.isolatedAggregates ?? []).filter((isolated) =>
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
