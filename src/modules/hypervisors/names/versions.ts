/**
 * The order of package versions, by the rules of dpkg and of RPM. npm has no maintained package with both rules, so
 * they are written here, and property tests compare them with the real programs.
 */

/** Negative if `a` is older than `b`, positive if it is newer, and 0 if they are the same version. */
export type CompareVersions = (a: string, b: string) => number;

interface VersionParts {
  readonly epoch: number;
  readonly upstream: string;
  /** Debian's revision, or RPM's release. Empty if there is none. */
  readonly release: string;
}

/** Splits `[EPOCH:]UPSTREAM[-RELEASE]`. */
export function splitVersion(version: string): VersionParts {
  const [, epoch = '0', rest = ''] = /^(?:(\d+):)?(.*)$/s.exec(version) ?? [];
  const dash = rest.lastIndexOf('-');
  if (dash === -1) return { epoch: Number(epoch), upstream: rest, release: '' };
  return { epoch: Number(epoch), upstream: rest.slice(0, dash), release: rest.slice(dash + 1) };
}

/** The version of the source that a package was built from. Debian adds `+b1` if it only builds the same source again. */
export function withoutRebuild(version: string): string {
  return version.replace(/\+b\d+$/, '');
}

export const compareDebVersions: CompareVersions = (a, b) => compareWith(compareDebPart, a, b);
export const compareRpmVersions: CompareVersions = (a, b) => compareWith(compareRpmPart, a, b);

function compareWith(comparePart: CompareVersions, a: string, b: string): number {
  // Most packages are up to date.
  if (a === b) return 0;
  const [left, right] = [splitVersion(a), splitVersion(b)];
  return (
    left.epoch - right.epoch ||
    comparePart(left.upstream, right.upstream) ||
    comparePart(left.release, right.release)
  );
}

/** dpkg alternates between a run of other characters and a run of digits. Either may be empty. */
function compareDebPart(a: string, b: string): number {
  const [left, right] = [[...a.matchAll(/(\D*)(\d*)/g)], [...b.matchAll(/(\D*)(\d*)/g)]];
  for (let i = 0; i < Math.max(left.length, right.length); i += 1) {
    const [, leftText = '', leftDigits = ''] = left[i] ?? [];
    const [, rightText = '', rightDigits = ''] = right[i] ?? [];
    const order = compareDebText(leftText, rightText) || compareDigits(leftDigits, rightDigits);
    if (order !== 0) return order;
  }
  return 0;
}

function compareDebText(a: string, b: string): number {
  for (let i = 0; i < Math.max(a.length, b.length); i += 1) {
    const order = debRank(a[i]) - debRank(b[i]);
    if (order !== 0) return order;
  }
  return 0;
}

/** The tilde comes first, then the end of the text, then letters, and then all other characters. */
function debRank(character: string | undefined): number {
  if (character === undefined) return 0;
  if (character === '~') return -1;
  return character.charCodeAt(0) + (/[a-z]/i.test(character) ? 0 : 256);
}

/** RPM compares runs of digits and runs of letters. Other characters only separate them, except for `~` and `^`. */
function compareRpmPart(a: string, b: string): number {
  const [left, right] = [a.match(/\d+|[a-z]+|[~^]/gi) ?? [], b.match(/\d+|[a-z]+|[~^]/gi) ?? []];
  for (let i = 0; i < Math.max(left.length, right.length); i += 1) {
    const order = compareRpmSegments(left[i] ?? '', right[i] ?? '');
    if (order !== 0) return order;
  }
  return 0;
}

/** The tilde comes first, then the end of the text, the caret, letters and digits. */
const RPM_SEGMENTS = [/^~/, /^$/, /^\^/, /^[a-z]/i, /^\d/];

function compareRpmSegments(a: string, b: string): number {
  const rank = (segment: string): number => RPM_SEGMENTS.findIndex((kind) => kind.test(segment));
  if (rank(a) !== rank(b)) return rank(a) - rank(b);
  return /^\d/.test(a) ? compareDigits(a, b) : compareCodeUnits(a, b);
}

/** A run of digits may be too long for a number. */
function compareDigits(a: string, b: string): number {
  const [left, right] = [a.replace(/^0+/, ''), b.replace(/^0+/, '')];
  return left.length - right.length || compareCodeUnits(left, right);
}

function compareCodeUnits(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
