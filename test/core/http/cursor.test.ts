/** Paging cursors survive a round trip, and invalid ones are rejected without throwing. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readCursor, writeCursor } from '../../../src/core/http/cursor.ts';

describe('a cursor', () => {
  it('a page cursor is unchanged after encoding and decoding', async () => {
    await fc.assert(
      fc.property(fc.record({ atMs: fc.maxSafeNat(), id: fc.string() }), (position) => {
        expect(readCursor(writeCursor(position))).toEqual(position);
      }),
    );
  });

  it.each(['', 'x', 'bnVsbA', btoa('[1]'), btoa('["1","a"]'), btoa('[1.5,"a"]'), btoa('{}'), btoa('[1,"a"')])(
    'decoding the invalid cursor %j returns undefined',
    (cursor) => {
      expect(readCursor(cursor)).toBeUndefined();
    },
  );

  it('decoding a cursor never throws, whatever the input', async () => {
    await fc.assert(fc.property(fc.string(), (text) => void readCursor(text)));
  });
});
