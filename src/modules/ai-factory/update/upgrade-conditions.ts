/** Conditions on the installed version in announcements, such as "Upgrade path: from 4.1.0 or later only". */
import { plainName } from '../../../common/names.ts';
import type { Channel } from '../announcements/channel.ts';
import { productPattern } from '../announcements/named-version.ts';
import type { ReleaseRecord } from '../releases/release-record.ts';
import { compareVersions, isInSeries } from '../releases/version.ts';

const MOST_TEXT = 50_000;
const MOST_CONDITIONS = 5;
const LONGEST = 200;

const NUMBER = String.raw`v?\d{1,9}\.(?:\d{1,9}|x)(?:\.(?:\d{1,9}|x))?`;
const NUMBERS = `${NUMBER}(?:(?:,|,? or|,? and) ${NUMBER}){0,5}`;
const OR_LATER = String.raw`(?: (?:or|and) (?:later|newer|higher|above)|\+)`;
const SOURCES = new RegExp(String.raw`\b(?:from|requires?) (\D{0,40}?)(${NUMBERS})(${OR_LATER})?`, 'i');
/** Words with which a sentence says something other than "these versions can be upgraded". */
const QUALIFIED =
  /\b(?:if|when|unless|except|not|cannot|unsupported|older|earlier|first|must|window|downtime|affect\w*)\b|n['’]t\b/i;

/** The sentences that make the update depend on the installed version, without links. */
export function conditionsIn(text: string, channel: Pick<Channel, 'products'>): string[] {
  const versions = `(?:(?:${productPattern(channel)}|version|release|at least) ){0,2}${NUMBERS}`;
  const condition = new RegExp(
    [
      `from ${versions}${OR_LATER}? only`,
      `\\b(?:only|upgrade path:?)(?: (?:be|possible|supported|upgraded?|updated?|directly)){0,3} from ${versions}`,
      `\\b(?:if|when|cannot|not)\\b.{0,40}\\bfrom ${versions}`,
      `\\bfrom ${versions}.{0,40}\\b(?:not supported|unsupported|must|first)\\b`,
      `\\brequires? ${versions}(?![\\d.]* ?[kmgt]i?b| hours)`,
    ].join('|'),
    'i',
  );
  const sentences = text
    .slice(0, MOST_TEXT)
    .split(/[.!?](?:\s|$)|\n[ \t]*(?:\n|[*-] )/)
    .map((sentence) =>
      sentence
        .split(/\s+/)
        .filter((word) => !word.includes('://'))
        .join(' ')
        .trim(),
    );
  const found = sentences.filter((one) => condition.test(one)).map((one) => plainName(one, LONGEST));
  return [...new Set(found)].slice(0, MOST_CONDITIONS);
}

/** Whether a version meets a condition; undefined if only a person can tell. */
export function meetsCondition(version: string, condition: string): boolean | undefined {
  const [, before = '', numbers, orLater] = SOURCES.exec(condition) ?? [];
  if (numbers === undefined || QUALIFIED.test(condition)) return undefined;
  const isMinimum = orLater !== undefined || /at least/i.test(before);
  return (numbers.match(/\d+(?:\.\d+)*/g) ?? []).some((source) =>
    isMinimum
      ? compareVersions(version, `${source}.0.0`.split('.', 3).join('.')) >= 0
      : isInSeries(version, source),
  );
}

/** The conditions in all announcements of these releases, each once. */
export function conditionsOf(releases: readonly ReleaseRecord[]): string[] {
  return [...new Set(releases.flatMap((one) => one.announcements).flatMap((one) => one.conditions ?? []))];
}
