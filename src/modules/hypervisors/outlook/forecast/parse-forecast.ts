/** Gives the stored forecast the shape that the rules work with. */

import { type EpochMs, parseInstants } from '../../../../common/time/instant.ts';
import type { StoredForecast } from '../../tables/forecasts.ts';

export type ParsedForecast = Omit<StoredForecast, 'at' | 'finishAt' | 'latestFinishAt' | 'dates'> & {
  readonly at: EpochMs;
  readonly finishAt: EpochMs | null;
  readonly latestFinishAt?: EpochMs;
  /** When each hypervisor that the forecast covers should be back in service. */
  readonly dates: Readonly<Record<string, EpochMs>>;
};

export function parseForecast(stored: StoredForecast, hypervisors: readonly string[]): ParsedForecast {
  const forecast = parseInstants(stored, { at: true, finishAt: true, latestFinishAt: true });
  return { ...forecast, dates: forecast.dates ?? datesOfEarlierRelease(forecast, hypervisors) };
}

/** Earlier releases stored only the end of the campaign, which covers every hypervisor that is not listed as undated. */
function datesOfEarlierRelease(
  { finishAt, undated = [] }: Pick<ParsedForecast, 'finishAt' | 'undated'>,
  hypervisors: readonly string[],
): ParsedForecast['dates'] {
  if (finishAt === null) return {};
  const covered = hypervisors.filter((name) => !undated.includes(name));
  return Object.fromEntries(covered.map((name) => [name, finishAt]));
}
