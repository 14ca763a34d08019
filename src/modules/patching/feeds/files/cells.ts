/** Parsers for the cells of a patch list. Each returns undefined for a text that it cannot read. */
import { isDamaged, NOT_UTF8 } from '../../../../common/text/decode-text.ts';
import { canonicalFindingId } from '../../polls/patch-feed.ts';

const BLANK = /^(?:[-–—?]*|#?n\/a|n\.?a\.?|k\. ?a\.|null|nil|none|nan|never|\\N)$/i;
const YES = /^(?:true|t|yes|y|1|x|on|wahr|ja|j|vrai|oui|verdadero|vero|s[iíì]|waar)$/i;
const NO = /^(?:false|f|no|n|0|off|falsch|nein|faux|non|falso|onwaar|nee)$/i;
/** Control and replacement characters, UTF-8 that was read as Windows-1252, and the errors of spreadsheets. */
const GARBLED = /[\p{Cc}\uFFFD]|Ã[\u00A0-\u00BF]|^#/u;

/** Most cells are ASCII and begin with a letter or a digit. */
const PLAIN = /^(?:\w[ -~]*)?$/;

/** Without what spreadsheets add: padding, invisible characters, and the `="…"` or `'` that marks a text. */
export function cleanCell(cell: string): string {
  if (PLAIN.test(cell)) return cell.trim();
  return cell
    .replaceAll(/[\u00AD\u200B\u200E\u200F\u2060\uFEFF]/g, '')
    .replaceAll(/\p{Zs}/gu, ' ')
    .trim()
    .replace(/^="(.*)"$|^'(?!.*'$)/, '$1')
    .normalize();
}

/** Empty, or one of the words that people write for "no value". */
export function isBlank(text: string): boolean {
  return BLANK.test(text);
}

export function isGarbled(text: string): boolean {
  return GARBLED.test(text);
}

/** The likely cause of a value that cannot be read, to be put behind its fault. Empty if no byte of it is damaged. */
export function encodingHint(value: unknown): string {
  return typeof value === 'string' && isDamaged(value) ? `, because the file ${NOT_UTF8}` : '';
}

export function parseFlag(text: string): boolean | undefined {
  if (YES.test(text)) return true;
  return NO.test(text) ? false : undefined;
}

/** Scores are at most 10, so a comma is a decimal separator. */
export function parseScore(text: string): number | undefined {
  const score = Number(text.normalize('NFKC').replace(',', '.'));
  return score >= 0 && score <= 10 ? score : undefined;
}

/** Counts are whole, so `1,200` and `1.200` have a thousands separator. */
export function parseCountCell(text: string): number | undefined {
  const count = Number(
    text
      .normalize('NFKC')
      .replace(/^([1-9]\d{0,2})[,. '’](\d{3})(?!\d)/, '$1$2')
      .replace(',', '.'),
  );
  return Number.isInteger(count) && count >= 0 && count <= 100_000 ? count : undefined;
}

/** Spelled as in `known` if it is one of those: `high.` is `High`. */
export function parseTag(text: string, known: readonly string[]): string {
  const plain = text.normalize('NFKC').replace(/\.$/, '').toLowerCase();
  return known.find((tag) => tag.toLowerCase() === plain) ?? text.slice(0, 64);
}

/** One id, or several CVEs or advisories. Any other text is one id, as scanners name findings in words. */
export function parseIds(text: string): string[] | undefined {
  const words = text
    .replaceAll(/\p{Pd}/gu, '-')
    .split(/[\s,;|/&+]+/)
    .filter((word) => word !== '' && word !== 'and');
  const isList = words.length > 0 && words.every((word) => /^[a-z]+-\S+$/i.test(word));
  const cves = text.match(/\bCVE-\d{4}-\d{4,}/gi) ?? [];
  const idsInProse = cves.length > 1 ? cves : [text];
  const ids = isList ? words : idsInProse;
  if (ids.some((id) => isGarbled(id) || /^CVE-(?:\d+-)?$/i.test(id))) return undefined;
  return ids.map((id) => canonicalFindingId(id.slice(0, 128)));
}

/** An id or a rating that a spreadsheet has formatted as a number: `19,506`, `1.9506E+04` and `19506.00` are all `19506`. */
export function wholeNumberIn(text: string): string {
  if (/^\d(?:[.,]\d{1,15})?e\+?\d\d?$/i.test(text)) return String(Number(text.replace(',', '.')));
  const [, digits] =
    /^([1-9]\d{0,2}(?:[,. '’]\d{3})+|\d+)(?:[.,]00?)?$/.exec(text.length > 20 ? '' : text) ?? [];
  return digits?.replaceAll(/\D/g, '') ?? text;
}
