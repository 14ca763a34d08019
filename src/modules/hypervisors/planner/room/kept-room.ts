/** Keeps other drains from taking the room of hypervisors that wait for the date of a restart. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { canMigrateTo } from '../../../openstack/fleet/migration-compatibility.ts';
import { lastNightBefore } from '../../notices/restart-dates/restart-nights.ts';
import type { LastResortInput } from '../reboot-plan.ts';
import type { RoomOrder } from './room-order.ts';

export function whyGoesAfter(hypervisor: string): string {
  return `the reboot of ${hypervisor} comes first, so that fewer servers have to be restarted for lack of room`;
}

/**
 * The room on which postponed hypervisors depend. Servers cannot return from a newer CPU, so a drain that went ahead and
 * took that room would cause more restarts than have been announced.
 *
 * For example, hv1 has a new CPU and waits until Friday, when most of its servers will move to hv3. hv2 has an old CPU,
 * and its drain would fill hv3 too. hv1's servers cannot use the emptied hv2 instead, so hv2 also waits until Friday.
 */
export class KeptRoom {
  readonly #input: LastResortInput;
  readonly #hosts: ReadonlyMap<string, Hypervisor>;
  readonly #kept: { readonly hypervisor: string; readonly until: EpochMs }[] = [];

  constructor(input: LastResortInput) {
    this.#input = input;
    this.#hosts = new Map(input.fleet.hypervisors.map((host) => [host.name, host]));
  }

  keep(name: string, until: EpochMs): void {
    this.#kept.push({ hypervisor: name, until });
  }

  /**
   * Returns the postponed hypervisor whose room this drain would take, and until when that room is kept.
   * A drain never waits until the last night before its own due date.
   */
  findConflict(name: string, roomOrder: RoomOrder) {
    if (this.#kept.length === 0) return undefined;
    const targets = roomOrder.targetsOf(name);
    const { lastResort, urgencies } = this.#input;
    const lastNight = lastNightBefore(lastResort.nights, urgencies[name]?.dueAt);
    return this.#kept
      .filter(({ until }) => until < lastNight)
      .filter(({ hypervisor }) => this.wouldTakeRoomOf(hypervisor, name, targets))
      .toSorted((a, b) => b.until - a.until)[0];
  }

  /** Whether the drain of `name` to these targets would take room that the postponed hypervisor counts on. */
  wouldTakeRoomOf(postponed: string, name: string, targets: readonly string[]): boolean {
    const movesOntoIt = targets.includes(postponed);
    if (movesOntoIt) return true;
    const canUseFreedRoom = this.#canMigrate(postponed, name);
    return !canUseFreedRoom && targets.some((target) => this.#canMigrate(postponed, target));
  }

  sharePool(one: string, other: string): boolean {
    return this.#canMigrate(one, other) && this.#canMigrate(other, one);
  }

  #canMigrate(source: string, target: string): boolean {
    const [from, to] = [this.#hosts.get(source)!, this.#hosts.get(target)!];
    return from.zone === to.zone && canMigrateTo(from, to, this.#input.rules);
  }
}
