/** Parsers for text, links and times in patch feeds. Limits the length of untrusted text. */
import { compareText } from '../../../common/text/compare-text.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import { instantOf } from '../../../common/time/local-time.ts';

/** For names; the limit of DNS. */
const MAX_CHARACTERS = 255;
const MAX_ADDRESS = 2048;

/** Default order of tags, worst first. */
export const USUAL_TAGS = ['EGI-Critical', 'Critical', 'EGI-High', 'High', 'Moderate', 'Medium', 'Low'];

/** Trims a text and cuts it to the maximum length. Undefined if it is empty. */
export function bounded(text: string | undefined, most = MAX_CHARACTERS): string | undefined {
  const trimmed = text?.trim() ?? '';
  return trimmed === '' ? undefined : trimmed.slice(0, most);
}

/** Undefined if it is not an http or https URL. */
export function webLink(text: string | undefined): string | undefined {
  const link = bounded(text, MAX_ADDRESS + 1);
  if (link === undefined || link.length > MAX_ADDRESS) return undefined;
  const url = URL.parse(link);
  return url !== null && ['http:', 'https:'].includes(url.protocol) ? url.href : undefined;
}

const ESCAPED: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Reverses PHP's htmlspecialchars once: `&amp;lt;` becomes `&lt;`. */
export function unescapeHtml(text: string): string {
  if (!text.includes('&')) return text;
  return text.replaceAll(/&(amp|lt|gt|quot|apos|#0?39);/g, (_, name: string) => ESCAPED[name] ?? "'");
}

/** Comparator for tags by this order. Tags that are not in it come last, by name. */
export function worstTagFirst(order: readonly string[]): (a: string, b: string) => number {
  const ranks = new Map(order.map((tag, rank) => [tag, rank]));
  const rankOf = (tag: string) => ranks.get(tag) ?? order.length;
  return (a, b) => rankOf(a) - rankOf(b) || compareText(a, b);
}

const LOCAL = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(?::(\d\d)(?:\.\d+)?)?$/;
const ZONED = /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)$/;

/**
 * Parses `2026-11-21 09:39:38` as local time in `zone`, and ISO 8601 with an offset. Returns ISO 8601 in UTC; undefined if
 * the time is not valid. If a local time occurs twice, takes the first.
 */
export function timeReader(zone: string): (text: string) => string | undefined {
  // Cached by minute, because Intl is slow and most reports fall into the same few minutes.
  const minutes = new Map<string, number>();
  const minuteOf = (day: string, time: string) => {
    const key = `${day}T${time}`;
    const known = minutes.get(key);
    if (known !== undefined) return known;
    const wall = Date.parse(`${key}Z`);
    const isReal = !Number.isNaN(wall) && new Date(wall).toISOString().startsWith(key);
    const instant = isReal ? instantOf(wall, zone) : Number.NaN;
    minutes.set(key, instant);
    return instant;
  };
  return (text) => {
    const [, day, time, second = '0'] = LOCAL.exec(text) ?? [];
    if (day === undefined || time === undefined)
      return ZONED.test(text) ? isoOf(Date.parse(text.replace(' ', 'T'))) : undefined;
    return Number(second) < 60 ? isoOf(minuteOf(day, time) + Number(second) * 1000) : undefined;
  };
}

/** Tolerated clock skew. */
const CLOCK_SKEW_MS = 5 * MINUTE_MS;

/** A warning if the newest report is later than the poll. */
export function futureFault(newest: string | undefined, takenAt: string): string[] {
  if (newest === undefined || Date.parse(newest) <= Date.parse(takenAt) + CLOCK_SKEW_MS) return [];
  return [
    `the newest report is from ${newest}, which is in the future; check \`timezone\` in the feed settings`,
  ];
}

function isoOf(instant: number): string | undefined {
  return Number.isNaN(instant) ? undefined : new Date(instant).toISOString();
}
