/** Reads the records of a period month by month, so that a long period needs no more memory than a short one. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { sliceInTurns } from '../../../../core/actions/listing.ts';
import type { RunControl } from '../../../../core/engine/runs/run-control.ts';
import { FIX_EVIDENCE } from '../../tables/fix-evidence.ts';
import { endedRecordsTable, recordKey, type UpdateRecord } from '../../tables/security-updates.ts';
import {
  byNewestUpdate,
  isOpenRecord,
  type JudgedRecord,
  type Period,
  PeriodJudge,
} from './judge-records.ts';

export type RecordSource = Pick<RunControl, 'rows' | 'scanRows'>;

/** A page shows the last 30 days at every update, so their months are worth keeping in memory. */
const RECENT_MS = 62 * DAY_MS;

/**
 * Yields the judged records in small batches, with the newest update first. It yields at least once for each month, so
 * that a reader can stop there.
 */
export async function* readRecords(
  source: RecordSource,
  period: Period,
  now: EpochMs,
): AsyncGenerator<JudgedRecord[]> {
  const judge = new PeriodJudge(period, now);
  const unsent = new Map<string, UpdateRecord>();
  function take(record: UpdateRecord): void {
    const key = recordKey(record);
    const known = unsent.get(key);
    if (known !== undefined && !isOpenRecord(known)) return;
    const inPeriod = judge.admit(record);
    if (inPeriod === undefined) unsent.delete(key);
    else unsent.set(key, inPeriod);
  }

  // These come first, so that a record that ends meanwhile is read twice, and never missed.
  for (const [machine, { records = [] }] of await source.rows(FIX_EVIDENCE))
    for (const record of records) take({ ...record, machine });

  const months = listMonths(period.start, now);
  for (const month of months) {
    for await (const records of readMonth(source, month, now)) for (const record of records) take(record);
    // A record is stored under the month of its end, so earlier months have no update that was first seen in this one.
    const complete = [...unsent].filter(([, { firstSeen }]) => firstSeen >= month || month === months.at(-1));
    for (const [key] of complete) unsent.delete(key);
    const sorted = complete.map(([, record]) => record).toSorted(byNewestUpdate);
    for await (const records of sliceInTurns(sorted)) yield records.map((record) => judge.judge(record));
  }
}

async function* readMonth(
  source: RecordSource,
  month: EpochMs,
  now: EpochMs,
): AsyncGenerator<readonly UpdateRecord[]> {
  const table = endedRecordsTable(month);
  if (now - month > RECENT_MS) yield* source.scanRows(table);
  else yield* sliceInTurns([...(await source.rows(table)).values()]);
}

/** The starts of the months from that of `start` until now, in UTC, with the latest first. */
function listMonths(start: EpochMs, now: EpochMs): EpochMs[] {
  const months: EpochMs[] = [];
  const month = new Date(toIso(start).slice(0, 7));
  while (month.getTime() <= now) {
    months.push(month.getTime());
    month.setUTCMonth(month.getUTCMonth() + 1);
  }
  return months.toReversed();
}
