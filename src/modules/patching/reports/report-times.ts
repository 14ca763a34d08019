/** Comparisons of the times of findings and of machines' reports, all in ISO 8601 in UTC. */
import { MINUTE_MS } from '../../../common/time/duration.ts';

/** Scanners write a time for each finding, so times that are closer than this belong to one report. */
const REPORT_SPAN_MS = 60 * MINUTE_MS;

/** False if either time is unknown. */
export function isEarlierReport(time: string | undefined, than: string | undefined): boolean {
  return time !== than && Date.parse(than ?? '') - Date.parse(time ?? '') >= REPORT_SPAN_MS;
}

export function latestTime(times: Iterable<string | undefined>): string | undefined {
  let latest: string | undefined;
  for (const time of times)
    if (time !== undefined && time > (latest ?? '') && !Number.isNaN(Date.parse(time))) latest = time;
  return latest;
}

const MAX_PARSED_TIMES = 50_000;
const parsedTimes = new Map<string, number>();

/** `Date.parse` for the times of findings. Hundreds of thousands of them share the times of a few polls. */
export function parseFindingTime(time: string): number {
  const known = parsedTimes.get(time);
  if (known !== undefined) return known;
  if (parsedTimes.size >= MAX_PARSED_TIMES) parsedTimes.clear();
  const parsed = Date.parse(time);
  parsedTimes.set(time, parsed);
  return parsed;
}
