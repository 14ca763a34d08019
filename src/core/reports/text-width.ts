/** Measures, cuts and wraps text by the columns that it takes on a terminal. */
import { createRequire } from 'node:module';
import type stringWidth from 'string-width';

/** Latin letters and the signs of our own tables and progress bars, which take one column each. */
const NARROW = /^[ -~À-ž–…·└█░]*$/;
/** A single space: wider gaps separate columns and are not broken. */
const BETWEEN_WORDS = /(?<=\S) (?=\S)/;

/** Both are loaded on first use, because that would noticeably delay every command. */
let measure: typeof stringWidth | undefined;
let segmenter: Intl.Segmenter | undefined;

export function widthOf(text: string): number {
  if (NARROW.test(text)) return text.length;
  measure ??= (createRequire(import.meta.url)('string-width') as { default: typeof stringWidth }).default;
  return measure(text);
}

/** The text, cut to `width` and ending in `…` if it is too long. */
export function truncate(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  let kept = '';
  let left = width - 1;
  for (const grapheme of graphemesOf(text)) {
    left -= widthOf(grapheme);
    if (left < 0) break;
    kept += grapheme;
  }
  return `${kept.trimEnd()}…`;
}

export function pad(text: string, width: number, side: 'left' | 'right' = 'left'): string {
  const space = ' '.repeat(Math.max(0, width - widthOf(text)));
  return side === 'left' ? text + space : space + text;
}

/** Breaks text into lines no wider than `width`, except for longer words; all but the first are indented by `hang`. */
export function wrap(
  text: string,
  { width, hang, between = BETWEEN_WORDS }: { width: number; hang: number; between?: RegExp },
): string[] {
  const indent = ' '.repeat(hang < width / 2 ? hang : 2);
  const rows: string[] = [];
  let row = '';
  for (const word of text.split(between)) {
    const longer = row === '' ? word : `${row} ${word}`;
    if (row !== '' && widthOf(longer) > width) {
      rows.push(row);
      row = indent + word;
    } else row = longer;
  }
  return [...rows, row];
}

/** User-perceived characters, including accents and joined emoji. */
function graphemesOf(text: string): string[] {
  if (NARROW.test(text)) return text.split('');
  segmenter ??= new Intl.Segmenter('en', { granularity: 'grapheme' });
  return Array.from(segmenter.segment(text), ({ segment }) => segment);
}
