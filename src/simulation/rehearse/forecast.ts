/** Combines the rehearsals of a campaign, one per seed, into a forecast. */

/** The least memory that Placement had free at any time on hypervisors that accept servers. */
export interface LowestHeadroom {
  readonly freeGib: number;
  /** Share of the memory of all hypervisors, from 0 to 1. */
  readonly share: number;
  /** ISO 8601 in UTC. */
  readonly at: string;
}

export interface Unfinished {
  readonly hypervisor: string;
  readonly why: string;
  /** The state that `nightshift hypervisors` shows for it, if it has an obstacle. */
  readonly state?: string;
}

/** The outcome of one rehearsal. Times are ISO 8601 in UTC. */
export interface RehearsalOutcome {
  readonly seed: number;
  readonly from: string;
  /** Number of nights until nothing changed any more. */
  readonly nights: number;
  /** Why the rehearsal ended. */
  readonly end: 'done' | 'nothing changes' | 'no more nights';
  /** Hypervisors that needed a reboot at the start. `done`: rebooted and back; `unfinished`: the others. */
  readonly needed: number;
  readonly done: number;
  readonly unfinished: readonly Unfinished[];
  /** The number of unfinished ones that further nights would not finish either, unless somebody acts. */
  readonly blocked: number;
  /** When the last of them was back in service; absent if none was. */
  readonly lastBackAt?: string;
  readonly moves: number;
  readonly movedGib: number;
  /** Restarts of servers, including the `coldMoves`. */
  readonly restarts: number;
  readonly coldMoves: number;
  /** The highest use of physical memory on any hypervisor, where 1 is all of it. */
  readonly fullestShare: number;
  /** Servers that stopped because their hypervisor went down. */
  readonly died: number;
  readonly headroom?: LowestHeadroom;
  readonly mails: number;
  readonly ownersMailed: number;
  /** How often a person had to act: to reset a breaker or to decide about a step. */
  readonly calls: number;
}

/** Median and 90th percentile: half of the rehearsals, or nine in ten, went no worse. */
export interface Spread<T> {
  readonly p50: T;
  readonly p90: T;
}

export interface Forecast {
  /** The outcome of each rehearsal. */
  readonly courses: readonly RehearsalOutcome[];
  /** When everything possible is done, ISO 8601 in UTC; extrapolated if the nights ran out; null for never. */
  readonly finished: Spread<string | null>;
  readonly nights: Spread<number>;
  /** The number of hypervisors that were not finished. */
  readonly left: Spread<number>;
  readonly moves: Spread<number>;
  readonly movedGib: Spread<number>;
  readonly restarts: Spread<number>;
  readonly coldMoves: Spread<number>;
  readonly fullestShare: Spread<number>;
  readonly headroomShare: Spread<number>;
  readonly ownersMailed: Spread<number>;
  readonly calls: Spread<number>;
  /**
   * Hypervisors that some rehearsals did not finish, the most frequent first. Each has one of its reasons, and in
   * `courses` the number of those rehearsals.
   */
  readonly unfinished: readonly (Unfinished & { readonly courses: number })[];
}

/** Needs at least one rehearsal. */
export function forecastOf(courses: readonly RehearsalOutcome[]): Forecast {
  const spread = (of: (rehearsal: RehearsalOutcome) => number): Spread<number> => spreadOf(courses.map(of));
  const finished = spreadOf(courses.map(finishedAt));
  return {
    courses,
    finished: { p50: formatTime(finished.p50), p90: formatTime(finished.p90) },
    nights: spread(({ nights }) => nights),
    left: spread(({ unfinished }) => unfinished.length),
    moves: spread(({ moves }) => moves),
    movedGib: spread(({ movedGib }) => movedGib),
    restarts: spread(({ restarts }) => restarts),
    coldMoves: spread(({ coldMoves }) => coldMoves),
    fullestShare: spread(({ fullestShare }) => fullestShare),
    // Less headroom is worse.
    headroomShare: negated(spread(({ headroom }) => -(headroom?.share ?? 1))),
    ownersMailed: spread(({ ownersMailed }) => ownersMailed),
    calls: spread(({ calls }) => calls),
    unfinished: unfinishedIn(courses),
  };
}

/**
 * When everything possible is done, in ms since the epoch. If the nights ran out, those that are not blocked are
 * extrapolated at the pace so far; Infinity if nothing was done.
 */
export function finishedAt({ end, from, lastBackAt, done, unfinished, blocked }: RehearsalOutcome): number {
  if (lastBackAt === undefined) return end === 'no more nights' ? Number.POSITIVE_INFINITY : Date.parse(from);
  const last = Date.parse(lastBackAt);
  if (end !== 'no more nights' || unfinished.length === 0) return last;
  return last + ((last - Date.parse(from)) / done) * (unfinished.length - blocked);
}

/** Percentiles by nearest rank, so that each is one of the given values. */
export function spreadOf(numbers: readonly number[]): Spread<number> {
  const sorted = numbers.toSorted((a, b) => a - b);
  const at = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN;
  return { p50: at(0.5), p90: at(0.9) };
}

function unfinishedIn(courses: readonly RehearsalOutcome[]): Forecast['unfinished'] {
  const all = Map.groupBy(
    courses.flatMap(({ unfinished }) => unfinished),
    ({ hypervisor }) => hypervisor,
  );
  return [...all]
    .map(([hypervisor, those]) => ({ hypervisor, why: those[0]?.why ?? '', courses: those.length }))
    .toSorted((a, b) => b.courses - a.courses);
}

function negated({ p50, p90 }: Spread<number>): Spread<number> {
  return { p50: -p50, p90: -p90 };
}

function formatTime(at: number): string | null {
  return Number.isFinite(at) ? new Date(at).toISOString() : null;
}
