/** Keeps the dates of restarts in step with the ring of each kind, so that the ring postpones no announced restart. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { lastNightBefore } from '../../notices/restart-dates/restart-nights.ts';
import { isRingOfKinds } from '../../options/start-limit-options.ts';
import type { LastResortInput } from '../reboot-plan.ts';
import { type KindRollout, traceKinds } from '../rings/kind-rings.ts';

export class RingDates {
  readonly #input: LastResortInput;
  readonly #findRollout: ReturnType<typeof traceKinds> | undefined;
  /** When each hypervisor of a kind is to be rebooted, and whether it has running servers. */
  readonly #booked = new Map<KindRollout, { readonly at: EpochMs; readonly hasGuests: boolean }[]>();

  constructor(input: LastResortInput) {
    const { startLimits, exclusions, fleet, needs, lost, rules: reach } = input;
    const ring = startLimits.rings.find(isRingOfKinds);
    this.#input = input;
    this.#findRollout =
      ring &&
      traceKinds(
        { hosts: ring.perKind, guestsMs: startLimits.ringDays * DAY_MS },
        {
          ...exclusions,
          fleet,
          needs,
          lost,
          reach,
          ready: [],
          sources: [],
          underWay: [],
        },
      );
  }

  book(hypervisor: string, at: EpochMs, hasGuests: boolean): void {
    const rollout = this.#findRollout?.(hypervisor);
    if (rollout !== undefined)
      this.#booked.set(rollout, [...(this.#booked.get(rollout) ?? []), { at, hasGuests }]);
  }

  /** Returns `wanted`, unless the ring is full by then and still on trial. No date is put beyond the due date. */
  adjust(hypervisor: string, wanted: EpochMs): EpochMs {
    const rollout = this.#findRollout?.(hypervisor);
    const triedAt = rollout && this.#expectEndOfTrial(rollout, wanted);
    if (triedAt === undefined || triedAt < wanted) return wanted;
    const {
      lastResort: { nights },
      urgencies,
    } = this.#input;
    const next = nights.find(({ start }) => start > triedAt)?.start ?? wanted;
    return next <= lastNightBefore(nights, urgencies[hypervisor]?.dueAt) ? next : wanted;
  }

  /** Undefined if the hypervisors that go `until` then leave the ring without enough members, or without guests. */
  #expectEndOfTrial(rollout: KindRollout, until: EpochMs): EpochMs | undefined {
    const { ringDays } = this.#input.startLimits;
    const known = rollout.triedAt;
    if (known !== undefined) return known;
    const before = (this.#booked.get(rollout) ?? [])
      .filter(({ at }) => at <= until)
      .toSorted((a, b) => a.at - b.at);
    const fullAt = rollout.completed.length > 0 ? 0 : before[rollout.freePlaces - 1]?.at;
    const guestsAt = rollout.guests.since ?? before.find(({ hasGuests }) => hasGuests)?.at;
    return fullAt === undefined || guestsAt === undefined
      ? undefined
      : Math.max(fullAt, guestsAt + ringDays * DAY_MS);
  }
}
