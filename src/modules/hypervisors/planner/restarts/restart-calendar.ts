/** Spreads the hypervisors that need restarts over the coming nights, so that owners get dates that can be kept. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { periodFrom, type RestartNight } from '../../notices/restart-dates/restart-nights.ts';

interface Capacity {
  /** The option `limit`. */
  readonly limit: number;
  readonly hasWindow: boolean;
}

type BookedNight = RestartNight & { hypervisors: number; workMs: number };

export class RestartCalendar {
  readonly #nights: BookedNight[];
  readonly #capacity: Capacity;

  constructor(nights: readonly RestartNight[], capacity: Capacity) {
    this.#nights = nights.map((night) => ({ ...night, hypervisors: 0, workMs: 0 }));
    this.#capacity = capacity;
  }

  /**
   * Returns the first time from `earliest` on in a night that can take one more hypervisor. `lastNight` is the last one
   * before the due date. Durations are only estimates, so from that night on, only the limit can make a night full.
   */
  findFreeTime(earliest: EpochMs, lastNight: EpochMs): EpochMs {
    const freeNight = this.#nights.find((night) =>
      this.#hasRoom(night, earliest, { cannotWaitLonger: night.start >= lastNight }),
    );
    return periodFrom(this.#nights, Math.max(earliest, freeNight?.start ?? earliest)).from;
  }

  /** Returns the start of the last night between the two times that can take one more hypervisor. */
  findLateTime(earliest: EpochMs, latest: EpochMs): EpochMs | undefined {
    return this.#nights.findLast(
      (night) => earliest < night.start && night.start <= latest && this.#hasRoom(night, earliest),
    )?.start;
  }

  #hasRoom(
    { start, startBy, hypervisors, workMs }: BookedNight,
    earliest: EpochMs,
    { cannotWaitLonger = false } = {},
  ): boolean {
    const { limit, hasWindow } = this.#capacity;
    const isWindowFull = hasWindow && Math.max(start, earliest) + workMs >= startBy;
    return earliest < startBy && hypervisors < limit && (!isWindowFull || cannotWaitLonger);
  }

  /** Adds one hypervisor and its expected duration to the night that contains the time `at`. */
  book(at: EpochMs, workMs: number): void {
    const night = this.#nights.find(({ start, startBy }) => start <= at && at < startBy);
    if (night === undefined) return;
    night.hypervisors += 1;
    night.workMs += workMs;
  }
}
