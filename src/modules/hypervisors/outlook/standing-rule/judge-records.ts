/** Judges the records of a period as of its end, so that nothing that happens later changes the result. */

import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { recordEnd, recordStart, type UpdateRecord } from '../../tables/security-updates.ts';

export const CLOSED_STATES = ['on-time', 'late', 'rolled-back', 'ended'] as const;

export type JudgedRecord = UpdateRecord & {
  readonly state: (typeof CLOSED_STATES)[number] | 'due' | 'overdue' | 'out-of-service';
};

export interface Period {
  readonly start: EpochMs;
  /** The first instant after it. */
  readonly end: EpochMs;
}

/** Judges records that arrive one by one. Those that began after the end of a record must be admitted before it is judged. */
export class PeriodJudge {
  readonly #period: Period;
  readonly #now: EpochMs;
  readonly #machineNumbers = new Map<string, number>();
  /** For each version, when its latest record began on each machine. Numbers take a fiftieth of the room of records. */
  readonly #latestStarts = new Map<string, EpochMs[]>();
  /** By machine. */
  readonly #withoutVersion = new Map<string, UpdateRecord[]>();

  constructor(period: Period, now: EpochMs) {
    this.#period = period;
    this.#now = now;
  }

  /** Returns the record as it was at the end of the period, or undefined if it was not open at any time in it. */
  admit(stored: UpdateRecord): UpdateRecord | undefined {
    const { start, end } = this.#period;
    if (start > this.#now || recordStart(stored) >= end || recordEnd(stored) < start) return undefined;
    const record = recordEnd(stored) < end ? stored : asStillOpen(stored);
    // A rejection that was lifted undoes nothing.
    if (record.endReason !== 'withdrawn') this.#remember(record);
    return record;
  }

  judge(record: UpdateRecord): JudgedRecord {
    return { ...record, state: this.#stateOf(record) };
  }

  #stateOf(record: UpdateRecord): JudgedRecord['state'] {
    const { due, isOutOfService, runningSince } = record;
    if (isOpenRecord(record) && isOutOfService) return 'out-of-service';
    if (isOpenRecord(record)) return due < Math.min(this.#period.end, this.#now) ? 'overdue' : 'due';
    if (due < recordEnd(record)) return isOutOfService ? 'ended' : 'late';
    if (runningSince === undefined) return 'ended';
    return this.#isReopened(record) ? 'rolled-back' : 'on-time';
  }

  #remember(record: UpdateRecord): void {
    if (record.version === undefined) {
      this.#withoutVersion.getOrInsert(record.machine, []).push(record);
      return;
    }
    const [starts, machine] = this.#latestStartOf(record);
    starts[machine] = Math.max(starts[machine] ?? 0, recordStart(record));
  }

  /** A record without a version stands for all that a rejected kernel has brought. */
  #isReopened(met: UpdateRecord): boolean {
    const [starts, machine] = this.#latestStartOf(met);
    const latest = starts[machine] ?? 0;
    if (latest >= recordEnd(met) && latest > recordStart(met)) return true;
    return (this.#withoutVersion.get(met.machine) ?? []).some(
      (later) =>
        (met.version !== undefined || recordStart(later) !== recordStart(met)) &&
        later.package === met.package &&
        later.fix === met.fix &&
        recordStart(later) >= recordEnd(met) &&
        later.firstSeen <= met.firstSeen,
    );
  }

  #latestStartOf({
    machine,
    package: name,
    fix,
    version,
  }: UpdateRecord): [starts: EpochMs[], machine: number] {
    return [
      this.#latestStarts.getOrInsert(`${name} ${fix} ${version}`, []),
      this.#machineNumbers.getOrInsert(machine, this.#machineNumbers.size),
    ];
  }
}

export function byNewestUpdate(a: UpdateRecord, b: UpdateRecord): number {
  return (
    b.firstSeen - a.firstSeen ||
    byName(a.machine, b.machine) ||
    recordStart(b) - recordStart(a) ||
    byName(`${a.package ?? a.fix} ${a.version}`, `${b.package ?? b.fix} ${b.version}`)
  );
}

export function isOpenRecord(record: UpdateRecord): boolean {
  return recordEnd(record) === Infinity;
}

function asStillOpen(record: UpdateRecord): UpdateRecord {
  const { machine, package: name, version, fix, firstSeen, due, since, isOutOfService } = record;
  return { machine, package: name, version, fix, firstSeen, due, since, isOutOfService };
}
