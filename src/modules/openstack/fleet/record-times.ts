/** Reads the times in the cloud's records. Those are ISO strings, because jobs get them from `ctx.cloud` and store them. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Migration, Occupancy } from './cloud.ts';

export function lastUpdateOf({ updatedAt }: Pick<Migration, 'updatedAt'>): EpochMs {
  return Date.parse(updatedAt);
}

export function startOfReading({ from }: Occupancy): EpochMs {
  return Date.parse(from);
}
