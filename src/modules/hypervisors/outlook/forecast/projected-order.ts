/** The order in which a projected run takes its hypervisors, if some must wait for room or for a notice period. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { SAME_RUN_MS } from '../../options/timetable.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';

/** Puts each hypervisor behind the one whose reboot makes room for its servers. */
export function inRoomOrder(queue: readonly PlannedReboot[]): PlannedReboot[] {
  const byName = new Map(queue.map((planned) => [planned.name, planned]));
  const order = new Set<PlannedReboot>();
  const add = (planned: PlannedReboot | undefined): void => {
    if (planned === undefined || order.has(planned)) return;
    const { after: hypervisorThatFreesRoom } = planned;
    if (hypervisorThatFreesRoom !== undefined) add(byName.get(hypervisorThatFreesRoom));
    order.add(planned);
  };
  for (const planned of queue) add(planned);
  return [...order];
}

/**
 * Splits the order of a run by the time at which each hypervisor may begin, the earliest first. Like a real run, it
 * first reboots those that are ready, and then waits for each notice period that ends later in the night.
 */
export function groupByEndOfNotice(
  order: readonly PlannedReboot[],
  runStart: EpochMs,
): [EpochMs, PlannedReboot[]][] {
  const earliestStarts = new Map<string, EpochMs>();
  for (const { name, notBefore = runStart, after: hypervisorThatFreesRoom } of order) {
    const isReadyAtStart = notBefore < runStart + SAME_RUN_MS;
    const noticeEnd = isReadyAtStart ? runStart : notBefore;
    const roomFrom =
      hypervisorThatFreesRoom === undefined ? undefined : earliestStarts.get(hypervisorThatFreesRoom);
    earliestStarts.set(name, Math.max(noticeEnd, roomFrom ?? runStart));
  }
  return [...Map.groupBy(order, ({ name }) => earliestStarts.get(name)!)].toSorted(([a], [b]) => a - b);
}

/**
 * A hypervisor with a date goes as soon as its time has come. So a group stops at the next such time, and those that it
 * has not reached go behind that hypervisor.
 */
export function findTurnOfGroup(
  groups: readonly (readonly [EpochMs, readonly PlannedReboot[]])[],
  index: number,
  isRemaining: (name: string) => boolean,
): { readonly hypervisors: PlannedReboot[]; readonly startBy: EpochMs } {
  const [startBy = Infinity] =
    groups.slice(index + 1).find(([, group]) => group.some(({ keepsDate }) => keepsDate)) ?? [];
  const remaining = groups
    .slice(0, index + 1)
    .flatMap(([, group]) => group.filter(({ name }) => isRemaining(name)));
  const datedFirst = remaining.toSorted(
    (a, b) => Number(b.keepsDate ?? false) - Number(a.keepsDate ?? false),
  );
  return { hypervisors: index === 0 ? remaining : inRoomOrder(datedFirst), startBy };
}
