/** Parsing of Range headers yields only non-empty ranges within the size. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRange } from '../../../src/core/http/byte-range.ts';

describe('parseRange', () => {
  it.each([
    ['from an offset', 'bytes=3-', { start: 3, end: 10 }],
    ['between two offsets', 'bytes=3-5', { start: 3, end: 6 }],
    ['one byte', 'bytes=0-0', { start: 0, end: 1 }],
    ['beyond the end', 'bytes=3-99', { start: 3, end: 10 }],
    ['the last four', 'bytes=-4', { start: 6, end: 10 }],
    ['more than the whole from the end', 'bytes=-99', { start: 0, end: 10 }],
    ['after the end', 'bytes=10-', 'none'],
    ['the last zero', 'bytes=-0', 'none'],
    ['no header', undefined, undefined],
    ['an empty range', 'bytes=-', undefined],
    ['reversed offsets', 'bytes=5-3', undefined],
    ['several ranges, which are ignored', 'bytes=0-1,3-4', undefined],
    ['another unit', 'lines=0-1', undefined],
    ['not a number', 'bytes=a-b', undefined],
  ])('parses a Range header for a file of ten bytes: %s', (_, header, range) => {
    expect(parseRange(header, 10)).toEqual(range);
  });

  it('returns only byte ranges that are not empty and lie within the file', async () => {
    const number = fc.option(fc.nat(50), { nil: '' });

    await fc.assert(
      fc.property(number, number, fc.nat(40), (first, last, size) => {
        const range = parseRange(`bytes=${first}-${last}`, size);
        if (range === undefined || range === 'none') return;
        expect(range.start).toBeGreaterThanOrEqual(0);
        expect(range.end).toBeGreaterThan(range.start);
        expect(range.end).toBeLessThanOrEqual(size);
      }),
    );
  });
});
