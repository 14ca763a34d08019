/** Which lines of a step's output a page shows, and how an address names lines. Pure functions. */
import type { LineRange } from '../../actions/numbered-output.ts';
import type { FormValues } from '../parts/form-values.ts';

export interface Excerpt extends LineRange {
  /** The line that must not be left out. */
  readonly near: number;
}

/** A browser lays out this many lines without a noticeable pause, also on a phone. */
const EXCERPT_LINES = 400;
const CONTEXT_LINES = 2;

/** `12` or `12-20`, in either order. */
export function parseLineRange(text = ''): LineRange | undefined {
  const [, one, other = one] = /^([1-9]\d{0,8})(?:-([1-9]\d{0,8}))?$/.exec(text) ?? [];
  if (one === undefined) return undefined;
  const ends = [Number(one), Number(other)];
  return { first: Math.min(...ends), last: Math.max(...ends) };
}

/** The lines that start at `from` or end at `to`, or else those around `focus`, or else the end. */
export function excerptOf(
  count: number,
  { from, to }: FormValues,
  focus: number | undefined,
  size = EXCERPT_LINES,
): Excerpt {
  const [start, end] = [from, to].map((text) => parseLineRange(text)?.first);
  if (start !== undefined && start <= count)
    return { first: start, last: Math.min(count, start + size - 1), near: start };
  const near = Math.min(count, end ?? focus ?? count);
  const last = end === undefined ? Math.min(count, Math.max(size, near + size / 2)) : near;
  return { first: Math.max(1, last - size + 1), last, near };
}

/** The lines around each of the ascending numbers. Ranges that touch are joined. */
export function withContext(numbers: readonly number[], { first, last }: LineRange): LineRange[] {
  const ranges: { first: number; last: number }[] = [];
  for (const number of numbers) {
    const range = {
      first: Math.max(first, number - CONTEXT_LINES),
      last: Math.min(last, number + CONTEXT_LINES),
    };
    const previous = ranges.at(-1);
    if (previous !== undefined && range.first <= previous.last + 1) previous.last = range.last;
    else ranges.push(range);
  }
  return ranges;
}
