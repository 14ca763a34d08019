/** Gives the stored forecast the shape that the rules work with. */

import { type EpochMs, parseInstants } from '../../../../common/time/instant.ts';
import type { StoredForecast } from '../../tables/forecasts.ts';

export type ParsedForecast = Omit<StoredForecast, 'at' | 'finishAt' | 'latestFinishAt'> & {
  readonly at: EpochMs;
  readonly finishAt: EpochMs | null;
  readonly latestFinishAt?: EpochMs;
};

export function parseForecast(stored: StoredForecast): ParsedForecast {
  return parseInstants(stored, { at: true, finishAt: true, latestFinishAt: true });
}
