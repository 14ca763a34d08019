/**
 * Rings let hypervisors overtake others that wait for a trial. Their servers could fill hypervisors of another kind and be
 * unable to return, such as from a newer CPU. Those that were overtaken would then never have room.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { canMigrateTo } from '../../../openstack/fleet/migration-compatibility.ts';
import { lastNightBefore } from '../../notices/restart-dates/restart-nights.ts';
import type { PlannedReboot, RebootPlanInput } from '../reboot-plan.ts';
import type { StartRule } from '../start-rules.ts';
import { whyGoesAfter } from './kept-room.ts';
import { PlannedFleet } from './planned-fleet.ts';
import type { RoomOrder } from './room-order.ts';

/** So many drains of each kind are tried. Each leaves an empty hypervisor for the next, so a shortage shows early. */
const DRAINS_AHEAD = 4;

interface Night {
  /** In the order that the rings have not changed yet. */
  readonly queue: readonly PlannedReboot[];
  readonly roomOrder: RoomOrder;
  /** Whether room is kept for the hypervisor, if it has not gone yet. */
  readonly follows: (planned: PlannedReboot) => boolean;
}

interface RoomRule extends StartRule<PlannedReboot> {
  /** The hypervisors that the rule has left out so far. */
  readonly refused: ReadonlySet<string>;
}

/** Leaves out a drain that would cost an overtaken hypervisor its room, unless it has a date to keep or no time to wait. */
export function keepRoomDuringTrial(input: RebootPlanInput, { queue, roomOrder, follows }: Night): RoomRule {
  const hosts = new Map(input.fleet.hypervisors.map((host) => [host.name, host]));
  const kinds = new Map(input.fleet.hypervisors.map((host) => [host.name, kindOf(host)]));
  const places = new Map(queue.map(({ name }, index) => [name, index]));
  const pools = Map.groupBy(queue, ({ name }) => `${hosts.get(name)!.zone} ${kinds.get(name)}`);
  const mayWait = createTimeCheck(input);
  const taken = new Set<string>();
  const refused = new Set<string>();
  // Most nights keep no room, so the drains are simulated only once that is in question.
  const unsimulated: string[] = [];
  let tonight: PlannedFleet | undefined;
  const simulate = (): PlannedFleet => {
    tonight ??= new PlannedFleet(input);
    for (const name of unsimulated.splice(0)) {
      const drain = roomOrder.drainOf(name) ?? tonight.findDrain(name);
      if (drain !== undefined) tonight.reboot(name, drain);
    }
    return tonight;
  };
  // A drain leaves an empty hypervisor to its own kind.
  const listOvertaken = (name: string): string[] =>
    [...pools.values()]
      .filter(([first]) => hosts.get(first!.name)!.zone === hosts.get(name)!.zone)
      .filter(([first]) => kinds.get(first!.name) !== kinds.get(name))
      .flatMap((pool) =>
        pool
          .filter((other) => !taken.has(other.name) && places.get(other.name)! < places.get(name)!)
          .slice(0, DRAINS_AHEAD),
      )
      .filter(follows)
      .map((other) => other.name)
      .toSorted((a, b) => places.get(a)! - places.get(b)!);
  const findLoser = (name: string): string | undefined => {
    const overtaken = listOvertaken(name);
    const drain = overtaken.length === 0 ? undefined : simulate().findDrain(name);
    if (drain === undefined) return undefined;
    const targets = [...drain.firstMoves.map(({ to }) => to), ...drain.places.values()];
    const unlike = targets.filter((to) => kinds.get(to) !== kinds.get(name));
    const rivals = overtaken.filter((other) =>
      unlike.some((to) => canMigrateTo(hosts.get(other)!, hosts.get(to)!, input.rules)),
    );
    return simulate().findLoserOfRoom(name, drain, rivals);
  };
  return {
    code: 'room-later',
    refused,
    whyNot({ name, dueAt, keepsDate }) {
      const loser = keepsDate || taken.size >= input.limit || !mayWait(dueAt) ? undefined : findLoser(name);
      if (loser === undefined) return undefined;
      refused.add(name);
      return whyGoesAfter(loser);
    },
    take({ name }) {
      taken.add(name);
      unsimulated.push(name);
    },
  };
}

/**
 * With the last resort, lost room costs only restarts, which a deadline outweighs. A hypervisor then waits only if it has
 * time for the trial of another kind and for its own. Without the last resort, the other would stay blocked for good.
 */
function createTimeCheck({ lastResort, startLimits, exclusions }: RebootPlanInput) {
  if (lastResort === undefined) return () => true;
  const { nights } = lastResort;
  const afterTrial = (at: EpochMs): EpochMs =>
    nights.find(({ start, startBy }) => start > at && startBy > at + startLimits.ringDays * DAY_MS)?.start ??
    Infinity;
  const lastNightNeeded = afterTrial(afterTrial(exclusions.now));
  return (dueAt: EpochMs | undefined): boolean => lastNightNeeded < lastNightBefore(nights, dueAt);
}
