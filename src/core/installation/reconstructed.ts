/** Tells the reader of a report that its period lies before the time from which due dates were stored. */

import { formatDay } from '../../common/format.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { defineTable } from '../engine/table-name.ts';

export type Reconstruction = { readonly until: EpochMs };

/** By the name of the report. Only the migration writes a row, so a new installation has none. */
export const RECONSTRUCTED = defineTable<Reconstruction>('reconstructed');

/** Undefined unless the period that begins at `start` reaches back before the migration. */
export function describeReconstruction(
  row: Reconstruction | undefined,
  start: EpochMs,
  zone: string,
): string | undefined {
  if (row === undefined || start >= row.until) return undefined;
  return `The records before ${formatDay(row.until, zone)} were reconstructed with the settings of that day.`;
}
