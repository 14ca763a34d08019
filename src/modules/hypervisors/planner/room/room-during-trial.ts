/**
 * Rings interrupt the reboots of a pool: for the trial of its kind, and for the first hypervisors of other kinds. Servers
 * of older CPUs could meanwhile fill the hypervisor that was emptied last. The rest of the pool would then lack room.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { isOfKind } from '../../../openstack/fleet/failure-domains.ts';
import { lastNightBefore } from '../../notices/restart-dates/restart-nights.ts';
import type { PlannedReboot, RebootPlanInput } from '../reboot-plan.ts';
import type { StartRule } from '../start-rules.ts';
import { whyGoesAfter } from './kept-room.ts';
import { PlannedFleet } from './planned-fleet.ts';
import type { RoomOrder } from './room-order.ts';

interface Night {
  /** In the order that the rings have not changed yet. */
  readonly queue: readonly PlannedReboot[];
  readonly roomOrder: RoomOrder;
  /** Whether the hypervisor goes later tonight, or at the end of the trial of its kind. */
  readonly followsSoon: (planned: PlannedReboot) => boolean;
}

/** Leaves out a drain that would cost such a pool restarts, unless it has a date to keep or no time to wait. */
export function keepRoomDuringTrial(
  input: RebootPlanInput,
  { queue, roomOrder, followsSoon }: Night,
): StartRule<PlannedReboot> {
  const lastNightNeeded = findNightAfterTrials(input);
  const pools = [...Map.groupBy(queue, poolOf).values()];
  const places = new Map(queue.map(({ name }, index) => [name, index]));
  // Most nights keep no room, so the drains are simulated only once that is in question.
  const unsimulated: string[] = [];
  const taken = new Set<string>();
  let tonight: PlannedFleet | undefined;
  const simulate = (): PlannedFleet => {
    tonight ??= new PlannedFleet(input);
    for (const name of unsimulated.splice(0)) {
      const drain = roomOrder.drainOf(name) ?? tonight.findDrain(name);
      if (drain !== undefined) tonight.reboot(name, drain);
    }
    return tonight;
  };
  return {
    code: 'room-later',
    whyNot(candidate) {
      const { name, cpuFeatures = Infinity, dueAt, keepsDate } = candidate;
      if (keepsDate || lastNightNeeded >= lastNightBefore(input.lastResort?.nights ?? [], dueAt))
        return undefined;
      // The next hypervisor of a pool leaves room for the one after it.
      const waiting = pools
        .filter(([first]) => zoneOf(first!) === zoneOf(candidate) && (first!.cpuFeatures ?? 0) > cpuFeatures)
        .flatMap((pool) => pool.find((other) => !taken.has(other.name)) ?? [])
        .filter((other) => places.get(other.name)! < places.get(name)! && followsSoon(other));
      if (waiting.length === 0) return undefined;
      const fleet = simulate();
      const drain = fleet.findDrain(name);
      const loser = drain && waiting.find((other) => fleet.takesRoomOf(other.name, drain));
      return loser && whyGoesAfter(loser.name);
    },
    take({ name }) {
      taken.add(name);
      unsimulated.push(name);
    },
  };
}

/** The night in which a kind would be done if it waited for the trial of another, and then had its own. */
function findNightAfterTrials({ lastResort, startLimits, exclusions }: RebootPlanInput): EpochMs {
  const afterTrial = (at: EpochMs): EpochMs =>
    lastResort?.nights.find(
      ({ start, startBy }) => start > at && startBy > at + startLimits.ringDays * DAY_MS,
    )?.start ?? Infinity;
  return afterTrial(afterTrial(exclusions.now));
}

function poolOf(planned: PlannedReboot): string {
  return `${zoneOf(planned)} ${planned.cpuFeatures}`;
}

function zoneOf({ domains }: PlannedReboot): string | undefined {
  return domains.find((domain) => isOfKind(domain, 'zone'));
}
