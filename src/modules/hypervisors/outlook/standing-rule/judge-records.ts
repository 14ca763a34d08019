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

/** The records that were open at any time in the period, as they were at its end, with the newest update first. */
export function recordsOfPeriod(
  records: readonly UpdateRecord[],
  { start, end }: Period,
  now: EpochMs,
): UpdateRecord[] {
  return records
    .filter((record) => start <= now && recordStart(record) < end && recordEnd(record) >= start)
    .map((record) => (recordEnd(record) < end ? record : asStillOpen(record)))
    .toSorted(
      (a, b) =>
        b.firstSeen - a.firstSeen ||
        byName(a.machine, b.machine) ||
        recordStart(b) - recordStart(a) ||
        byName(`${a.package ?? a.fix} ${a.version}`, `${b.package ?? b.fix} ${b.version}`),
    );
}

/** Returns the function that judges one of the records of a period. */
export function judgeAmong(
  records: readonly UpdateRecord[],
  asOf: EpochMs,
): (record: UpdateRecord) => JudgedRecord {
  const byMachine = Map.groupBy(records, ({ machine }) => machine);
  return (record) => ({ ...record, state: judgeRecord(record, byMachine.get(record.machine)!, asOf) });
}

export function isOpenRecord(record: UpdateRecord): boolean {
  return recordEnd(record) === Infinity;
}

function asStillOpen(record: UpdateRecord): UpdateRecord {
  const { machine, package: name, version, fix, firstSeen, due, since, isOutOfService } = record;
  return { machine, package: name, version, fix, firstSeen, due, since, isOutOfService };
}

function judgeRecord(
  record: UpdateRecord,
  ofMachine: readonly UpdateRecord[],
  asOf: EpochMs,
): JudgedRecord['state'] {
  const { due, isOutOfService, runningSince } = record;
  if (isOpenRecord(record) && isOutOfService) return 'out-of-service';
  if (isOpenRecord(record)) return due < asOf ? 'overdue' : 'due';
  if (due < recordEnd(record)) return isOutOfService ? 'ended' : 'late';
  if (runningSince === undefined) return 'ended';
  return ofMachine.some((later) => reopens(later, record)) ? 'rolled-back' : 'on-time';
}

/** A record without a version stands for all that a rejected kernel has brought. A rejection that was lifted undoes nothing. */
function reopens(later: UpdateRecord, met: UpdateRecord): boolean {
  if (later === met || recordStart(later) < recordEnd(met) || later.endReason === 'withdrawn') return false;
  if (later.package !== met.package || later.fix !== met.fix) return false;
  return later.version === undefined ? later.firstSeen <= met.firstSeen : later.version === met.version;
}
