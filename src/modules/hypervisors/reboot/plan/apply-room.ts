/** The second stage of a plan: applies what the simulated drains have shown about room. */

import { formatCount } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { describeRestarts } from '../../state/describe-restarts.ts';
import { estimateDrain } from './estimate-reboot.ts';
import { predictSeconds } from './prediction.ts';
import {
  asRoomMove,
  isUnderWay,
  type PlannedReboot,
  type RebootPlan,
  type RebootPlanInput,
  serversToNotify,
} from './reboot-plan.ts';
import { ROOM_LATER, type RoomOrder } from './room-order.ts';
import { whyNoRestartForRoom } from './why-left-out.ts';

/** Adds the servers that are restarted for lack of room to those that block the hypervisor. */
export function withRestarts(roomOrder: RoomOrder, planned: PlannedReboot): PlannedReboot {
  const forRoom = roomOrder.restartsFor(planned.name).map(({ id, name }) => ({ id, name }));
  const restarts = [...(planned.restarts ?? []), ...forRoom];
  if (restarts.length === 0) return planned;
  const why = joinClauses(planned.why, describeRestarts(restarts, forRoom.length === restarts.length));
  return { ...planned, why, restarts, restartsForRoom: forRoom.length > 0 };
}

/** Orders the ready hypervisors by room. Without room, no hypervisor is waited for, and no owner gets a notice. */
export function applyRoom(
  input: RebootPlanInput,
  roomOrder: RoomOrder,
  { ready, waits, held }: Pick<RebootPlan, 'waits' | 'held'> & { readonly ready: readonly PlannedReboot[] },
) {
  const { zone } = input.exclusions;
  const heldFor = (name: string, reason: Reason | undefined) =>
    reason && { name, ...withWhy([reason], zone) };
  const readyByName = new Map(ready.map((reboot) => [reboot.name, reboot]));
  const namesWithoutRoom = new Set(readyByName.keys()).difference(new Set(roomOrder.names));
  const readyWithoutRoom = [...namesWithoutRoom].map((name) => {
    const bars = whyNoRestartForRoom(input, roomOrder.barredWithoutRoom(name));
    const reasons = bars.length > 0 ? bars : [roomOrder.whyNever(name) ?? ROOM_LATER];
    return { name, ...withWhy(reasons, zone), lacksRoom: true as const };
  });
  const newWaits = waits.filter((wait) => !isUnderWay(wait));
  const waitsWithoutRoom = newWaits.flatMap(({ name, reasons = [] }) => {
    const lacking = heldFor(name, roomOrder.whyNotNow(name));
    return lacking ? [{ ...lacking, reasons: [...lacking.reasons, ...reasons] }] : [];
  });
  const alreadyHeld = held.map((hypervisor) => {
    const hasOwnersToNotify = serversToNotify(hypervisor) !== undefined;
    if (!hasOwnersToNotify) return hypervisor;
    // If there will never be room, this entry is replaced, so that nobody is notified in vain.
    return heldFor(hypervisor.name, roomOrder.whyNever(hypervisor.name)) ?? hypervisor;
  });
  return {
    drainable: roomOrder.names.map((name) => withRoom(input, roomOrder, readyByName.get(name)!)),
    waits: waits.filter(({ name }) => waitsWithoutRoom.every((wait) => wait.name !== name)),
    heldByObstacles: [...alreadyHeld, ...readyWithoutRoom, ...waitsWithoutRoom],
  };
}

/** Adds how the hypervisor gets its room, and the time that this takes. */
export function withRoom(
  input: RebootPlanInput,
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
  const needSeconds = predictSeconds(exclusions.records, { name, drainSeconds, backSeconds });
  const why = joinClauses(
    planned.why,
    `${formatCount(makesRoom.length, 'server')} of other hypervisors must move first`,
  );
  return { ...planned, why, drainSeconds, needSeconds, makesRoom };
}
