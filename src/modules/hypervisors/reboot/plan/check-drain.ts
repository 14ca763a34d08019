/**
 * Whether one hypervisor may be drained now. It applies the planner's rules about the hypervisor, its servers and their
 * room. The order, rings, budgets, the choice of waits and the dates of restarts are left to the campaign.
 */
import { formatList } from '../../../../common/format.ts';
import { mayRestartNow } from '../../drain/restart-notices.ts';
import { applyRoom, withRestarts } from './apply-room.ts';
import { classifyHypervisors } from './classify-hypervisors.ts';
import { prepareInput } from './prepare-input.ts';
import type { LeftOutHypervisor, PlannedReboot, RebootPlanInput } from './reboot-plan.ts';
import { RoomOrder } from './room-order.ts';

export type DrainCheck =
  | { readonly kind: 'ready'; readonly reboot: PlannedReboot }
  /** Servers that cannot be moved must end first, or their owners must agree to a restart. */
  | { readonly kind: 'must-wait'; readonly why: string }
  | ({ readonly kind: 'obstructed' } & Pick<LeftOutHypervisor, 'why' | 'lacksRoom' | 'tell'>);

/** `needs` has only that hypervisor. */
export function checkDrain(rawInput: RebootPlanInput): DrainCheck {
  const { input, serversByHost } = prepareInput(rawInput);
  const classified = classifyHypervisors(input, serversByHost);
  const roomOrder = new RoomOrder(input, classified.ready);
  const { drainable, waits, heldByObstacles } = applyRoom(input, roomOrder, classified);
  const [[ready], [wait], [held]] = [drainable, waits, heldByObstacles];
  if (wait !== undefined) return { kind: 'must-wait', why: wait.why };
  if (ready === undefined)
    return { kind: 'obstructed', why: 'Nova no longer lists this hypervisor', ...held };

  const reboot = withRestarts(roomOrder, ready);
  const { lastResort, exclusions } = input;
  const unannounced = (reboot.restarts ?? []).filter(
    ({ id }) => !mayRestartNow(lastResort?.statuses[id], exclusions.now),
  );
  if (unannounced.length === 0) return { kind: 'ready', reboot };
  const names = formatList(
    unannounced.map(({ name }) => name),
    3,
  );
  const why = `${names} cannot be moved, and no restart has been announced for this time`;
  return { kind: 'obstructed', why, lacksRoom: reboot.restartsForRoom || undefined };
}
