/** Parses, formats and compares versions of releases. */
import { compareText } from '../../../common/text/compare-text.ts';
import type { Level } from '../announcements/announcement.ts';

/** `2.5.0-rc1` is 2, 5, 0 and `rc1`. */
export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  /** Suffix of a pre-release. */
  readonly preRelease?: string;
}

/** Nine digits at most, so that each part is an exact number. */
const VERSION = /^v?(\d{1,9})\.(\d{1,9})\.(\d{1,9})(?:-([0-9A-Za-z][0-9A-Za-z.-]{0,30}))?$/;

/** `2.4.0`, `v2.4.0`, `2.5.0-rc1`; undefined for anything else. Two numbers alone are a series, not a release. */
export function parseVersion(text: string): Version | undefined {
  const [whole, major, minor, patch, preRelease] = VERSION.exec(text) ?? [];
  if (whole === undefined) return undefined;
  return {
    major: Number(major),
    minor: Number(minor),
    patch: Number(patch),
    ...(preRelease !== undefined && { preRelease: preRelease.toLowerCase() }),
  };
}

/** The normalized form: without `v` and without leading zeros. */
export function formatVersion({ major, minor, patch, preRelease }: Version): string {
  return `${major}.${minor}.${patch}${preRelease === undefined ? '' : `-${preRelease}`}`;
}

/** For finding a version in a text, however it is spelt: `2027.01.1-RC1` becomes `2027.1.1-rc1`. */
export function plainSpelling(text: string): string {
  return text.toLowerCase().replaceAll(/(?<!\d)0+(?=\d)/g, '');
}

/** Whether a text contains a version, or a name with one, in any spelling. */
export function containsVersion(text: string, version: string): boolean {
  return plainSpelling(text).includes(plainSpelling(version));
}

/** Whether a version is `series`, or belongs to it: 2027.1.1 belongs to `2027.01`. */
export function isInSeries(version: string, series: string): boolean {
  return plainSpelling(`${version}.`).startsWith(plainSpelling(`${series}.`));
}

/**
 * Compares for sorting: negative if `a` is older. Like semver, a pre-release is older than its release; unlike semver,
 * numbers within a word are compared as numbers, so rc2 is older than rc10. Invalid versions are older than all others.
 */
export function compareVersions(a: string, b: string): number {
  const [one, other] = [parseVersion(a), parseVersion(b)];
  if (one === undefined || other === undefined)
    return Number(one !== undefined) - Number(other !== undefined) || compareText(a, b);
  return (
    one.major - other.major ||
    one.minor - other.minor ||
    one.patch - other.patch ||
    comparePreReleases(one.preRelease, other.preRelease)
  );
}

/** `3.0.0` is major, `2.4.0` minor, `2.4.1` patch, and `2.5.0-rc1` a pre-release; undefined for an invalid version. */
export function levelOf(version: string): Level | undefined {
  const parsed = parseVersion(version);
  if (parsed === undefined) return undefined;
  if (parsed.preRelease !== undefined) return 'pre-release';
  if (parsed.patch > 0) return 'patch';
  return parsed.minor > 0 ? 'minor' : 'major';
}

function comparePreReleases(a: string | undefined, b: string | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  const [ours, theirs] = [wordsOf(a), wordsOf(b)];
  for (let i = 0; i < Math.max(ours.length, theirs.length); i += 1) {
    const difference = compareWords(ours[i], theirs[i]);
    if (difference !== 0) return difference;
  }
  return compareText(a, b);
}

/** `rc1.2` is `rc`, 1, 2. */
function wordsOf(preRelease: string): readonly string[] {
  return preRelease.match(/\d+|[a-z]+/g) ?? [];
}

/** If one is the beginning of the other, the shorter comes first; a number comes before a word. */
function compareWords(a: string | undefined, b: string | undefined): number {
  if (a === undefined || b === undefined) return Number(a !== undefined) - Number(b !== undefined);
  const [isNumber, isOtherNumber] = [/\d/.test(a), /\d/.test(b)];
  if (isNumber !== isOtherNumber) return isNumber ? -1 : 1;
  return isNumber ? Math.sign(Number(a) - Number(b)) : compareText(a, b);
}
