/** Public knowledge about vulnerabilities: which are exploited (KEV), how they were assessed, and when to trust a list. */

import { formatDay } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';

export type KevList = {
  /** ISO 8601 in UTC. */
  readonly releasedAt: string;
  /** By CVE in upper case: CISA's due date, `2026-07-15`, or null. */
  readonly cves: Readonly<Record<string, string | null>>;
  /** Names the invalid or ambiguous values, if there are any. */
  readonly leftOut?: string;
};

/** The probability of exploitation within 30 days, from 0 to 1. */
export type EpssScores = {
  /** ISO 8601 in UTC; absent if the file does not say. */
  readonly scoredAt?: string;
  /** By CVE in upper case. */
  readonly scores: Readonly<Record<string, number>>;
};

/** The two decision points of SSVC that deadlines depend on. */
export type Assessment = { readonly automatable: 'yes' | 'no'; readonly impact: 'total' | 'partial' };

/** Each is absent if it is not configured, and throws an error for operators if its source is broken. */
export interface VulnerabilitySources {
  readonly kev?: (signal: AbortSignal) => Promise<KevList>;
  /** The scores of these CVEs, as far as they have one. */
  readonly epss?: (cves: ReadonlySet<string>, signal: AbortSignal) => Promise<EpssScores>;
  /** Undefined if the CVE has not been assessed. */
  readonly assessment?: (cve: string, signal: AbortSignal) => Promise<Assessment | undefined>;
}

export interface VulnerabilityFacts {
  readonly kev?: KevList | undefined;
  readonly epss?: EpssScores | undefined;
  /** By CVE in upper case. */
  readonly assessments?: ReadonlyMap<string, Assessment>;
}

export const CVE_ID = /^CVE-\d{4}-\d{4,19}$/;

/** CISA adds entries almost every week. */
const STALE_MS = 30 * DAY_MS;

/** The later release: a mirror may fall behind. One dated in the future does not block all others. */
export function currentKev(stored: KevList | undefined, read: KevList, now: Date): KevList {
  const isLater = stored && stored.releasedAt > read.releasedAt && stored.releasedAt <= now.toISOString();
  return isLater ? stored : read;
}

/** The text does not change from day to day, so that operators get it once. */
export function whyKevIsStale({ releasedAt }: KevList, now: Date): string | undefined {
  if (now.getTime() - Date.parse(releasedAt) <= STALE_MS) return undefined;
  return `the list of exploited vulnerabilities is from ${formatDay(new Date(releasedAt), 'UTC')}; check that the source in vulnerabilities.kev is still being updated`;
}

export function whyEpssIsStale({ scoredAt }: EpssScores, now: Date): string | undefined {
  if (scoredAt === undefined || now.getTime() - Date.parse(scoredAt) <= STALE_MS) return undefined;
  return `the EPSS scores are from ${formatDay(new Date(scoredAt), 'UTC')}; check that the source in vulnerabilities.epss is still being updated`;
}

/** Returns a test for CVEs in the list or in the policy's own `kev`. */
export function exploitedIn(list: KevList | undefined, own: readonly string[]): (id: string) => boolean {
  const ids = new Set([...Object.keys(list?.cves ?? {}), ...own.map((id) => id.toUpperCase())]);
  return (id) => ids.size > 0 && ids.has(id.toUpperCase());
}
