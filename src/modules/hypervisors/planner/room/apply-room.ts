/** The second stage of a plan: applies what the simulated drains have shown about room. */

import { formatCount } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { describeRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { whyNoRestartForRoom } from '../blocking-servers.ts';
import { estimateDrain } from '../estimate-reboot.ts';
import { predictSeconds } from '../prediction.ts';
import {
  asRoomMove,
  type DrainCheckInput,
  isUnderWay,
  type LeftOutHypervisor,
  type PlannedReboot,
  type PlannedWait,
  type RebootPlan,
  serversToNotify,
} from '../reboot-plan.ts';
import { ROOM_LATER, type RoomOrder } from './room-order.ts';

/** Adds the servers that are restarted for lack of room to those that block the hypervisor. */
export function withRestarts(roomOrder: RoomOrder, planned: PlannedReboot): PlannedReboot {
  const forRoom = roomOrder.restartsFor(planned.name).map(({ id, name }) => {
    const coldTo = roomOrder.olderTargetOf(planned.name, id);
    return { id, name, ...(coldTo && { coldTo }) };
  });
  const restarts = [...(planned.restarts ?? []), ...forRoom];
  if (restarts.length === 0) return planned;
  const why = joinClauses(
    planned.why,
    describeRestarts(restarts, {
      lacksRoom: forRoom.length === restarts.length,
      lostFeatures: roomOrder.lostFeaturesFor(planned.name),
      toOlderCpu: forRoom.some(({ coldTo }) => coldTo),
    }),
  );
  return {
    ...planned,
    why,
    restarts,
    restartsForRoom: forRoom.length > 0,
    stopsServers: true,
    keepsDate: true,
    ...(planned.ramMb === 0 && planned.awaitsBootOf === undefined && { leadsNight: true }),
  };
}

/** Orders the ready hypervisors by room. Without room, no hypervisor is waited for, and no owner gets a notice. */
export function applyRoom(
  input: DrainCheckInput,
  roomOrder: RoomOrder,
  { ready, waits, held }: Pick<RebootPlan, 'waits' | 'held'> & { readonly ready: readonly PlannedReboot[] },
) {
  const { zone } = input.exclusions;
  const readyByName = new Map(ready.map((reboot) => [reboot.name, reboot]));
  const namesWithoutRoom = new Set(readyByName.keys()).difference(new Set(roomOrder.names));
  const readyWithoutRoom = [...namesWithoutRoom].map((name) => leaveOutForRoom(input, roomOrder, name));
  const waitsWithoutRoom = waits.flatMap((wait) => leaveOutWaitWithoutRoom(roomOrder, wait, zone));
  const withOtherObstacles = held.map((hypervisor) => withoutFutileNotices(roomOrder, hypervisor, zone));
  return {
    drainable: roomOrder.names.map((name) => withRoom(input, roomOrder, readyByName.get(name)!)),
    waits: waits.filter(({ name }) => waitsWithoutRoom.every((wait) => wait.name !== name)),
    leftOut: [...withOtherObstacles, ...readyWithoutRoom, ...waitsWithoutRoom],
  };
}

function leaveOutForRoom(input: DrainCheckInput, roomOrder: RoomOrder, name: string): LeftOutHypervisor {
  const prohibited = whyNoRestartForRoom(input, roomOrder.listProhibitedRestarts(name));
  const reasons = prohibited.length > 0 ? prohibited : [roomOrder.whyNeverRoom(name) ?? ROOM_LATER];
  return { name, ...withWhy(reasons, input.exclusions.zone), lacksRoom: true };
}

/** Returns one entry if the wait is new and the other servers of its hypervisor have no room, and otherwise none. */
function leaveOutWaitWithoutRoom(roomOrder: RoomOrder, wait: PlannedWait, zone: string): LeftOutHypervisor[] {
  const { name, reasons: blocking = [] } = wait;
  const noRoom = isUnderWay(wait) ? undefined : roomOrder.whyNoRoomNow(name);
  return noRoom === undefined
    ? []
    : [{ name, why: withWhy([noRoom], zone).why, reasons: [noRoom, ...blocking] }];
}

/** If there will never be room, that becomes the hypervisor's only obstacle, so that nobody is notified in vain. */
function withoutFutileNotices(
  roomOrder: RoomOrder,
  hypervisor: LeftOutHypervisor,
  zone: string,
): LeftOutHypervisor {
  const { name } = hypervisor;
  const noRoom = serversToNotify(hypervisor) === undefined ? undefined : roomOrder.whyNeverRoom(name);
  return noRoom === undefined ? hypervisor : { name, ...withWhy([noRoom], zone) };
}

/** Adds how the hypervisor gets its room, and the time that this takes. */
export function withRoom(
  input: DrainCheckInput,
  roomOrder: RoomOrder,
  planned: PlannedReboot,
): PlannedReboot {
  const {
    exclusions,
    startLimits: { backSeconds },
  } = input;
  const { name } = planned;
  const after = roomOrder.findPredecessor(name);
  if (after !== undefined) return { ...planned, after };
  const makesRoom = roomOrder.movesFor(name).map(asRoomMove);
  if (makesRoom.length === 0) return planned;
  const drainSeconds = planned.drainSeconds + estimateDrain(input, name, makesRoom).drainSeconds;
  const needSeconds = predictSeconds(exclusions.records, { ...planned, drainSeconds, backSeconds });
  const why = joinClauses(
    planned.why,
    `${formatCount(makesRoom.length, 'server')} of other hypervisors must move first`,
  );
  return { ...planned, why, drainSeconds, needSeconds, makesRoom };
}

/** Sets `couldLoseRoom` in the order of a night. */
export function markScarceRoom(order: readonly PlannedReboot[]): PlannedReboot[] {
  const awaited = new Set(order.map(({ after }) => after));
  return order.map((planned, index) => {
    const { name, after, makesRoom, restartsForRoom, cpuFeatures = 0 } = planned;
    const isShort = restartsForRoom || makesRoom !== undefined || after !== undefined || awaited.has(name);
    const leavesOlderCpu = (other: PlannedReboot): boolean =>
      other.ramMb > 0 && (other.cpuFeatures ?? 0) < cpuFeatures;
    return isShort && order.findLastIndex(leavesOlderCpu) > index
      ? { ...planned, couldLoseRoom: true }
      : planned;
  });
}
