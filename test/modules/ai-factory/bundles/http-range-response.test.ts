/** Interpretation of Retry-After headers and of responses to range requests. */
// @module-tag slow
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRetryAfter } from '../../../../src/core/http-client/retry-after.ts';
import {
  parseRangeResponse,
  strongEtag,
} from '../../../../src/modules/ai-factory/bundles/http-range-response.ts';

const now = new Date('2026-11-24T10:00:00Z');

describe('parsing the Retry-After header', () => {
  it.each<[string | undefined, number | undefined]>([
    ['120', 120_000],
    ['0', 0],
    [' 5 ', 5000],
    ['Tue, 24 Nov 2026 10:01:00 GMT', 60_000],
    ['Tuesday, 24-Nov-26 10:01:00 GMT', 60_000],
    ['Tue Nov 24 10:01:00 2026', 60_000],
    ['Tue, 24 Nov 2026 09:00:00 GMT', 0],
    ['Wed, 24 Nov 2027 10:00:00 GMT', 86_400_000],
    ['9999999999', 86_400_000],
    ['99999999999', undefined],
    ['soon', undefined],
    ['-5', undefined],
    ['1.5', 1500],
    ['2026', 2_026_000],
    ['', undefined],
    [undefined, undefined],
  ])('parses the Retry-After value %j as %j ms', (field, ms) => {
    expect(parseRetryAfter(field, now)).toBe(ms);
  });

  it('limits the Retry-After delay to between zero and one day for any input', async () => {
    const field = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.integer().map(String),
      fc.date({ noInvalidDate: true }).map((date) => date.toUTCString()),
    );
    await fc.assert(
      fc.property(field, (field) => {
        const ms = parseRetryAfter(field, now) ?? 0;
        expect(ms).toBeGreaterThanOrEqual(0);
        expect(ms).toBeLessThanOrEqual(86_400_000);
      }),
    );
  });
});

describe('interpreting the response to a range request', () => {
  const part = { bytes: 100, etag: '"a"' };

  it('appends a partial response only if it starts where the download stopped and reaches the end of the file', async () => {
    const number = fc.nat({ max: 300 });
    await fc.assert(
      fc.property(
        number,
        number,
        number,
        fc.constantFrom('"a"', '"b"', 'W/"a"', undefined),
        (from, to, total, etag) => {
          const answer = { status: 206, contentRange: `bytes ${from}-${to}/${total}`, etag };
          const { kind } = parseRangeResponse(answer, part, now);
          const fits = from === 100 && to >= from && to + 1 === total && etag !== '"b"';
          expect(kind).toBe(fits ? 'append' : 'restart');
        },
      ),
      { examples: [[100, 199, 200, '"a"']] },
    );
  });

  it.each<[number, string]>([
    [200, 'whole'],
    [404, 'absent'],
    [410, 'absent'],
    [408, 'later'],
    [429, 'later'],
    [500, 'later'],
    [503, 'later'],
    [400, 'never'],
    [401, 'never'],
    [403, 'never'],
    [204, 'never'],
    [304, 'never'],
  ])('classifies HTTP status %i as "%s"', (status, kind) => {
    expect(parseRangeResponse({ status }, part, now).kind).toBe(kind);
  });

  it('treats an HTML response to a bundle download as a missing bundle', () => {
    const page = { status: 200, contentType: 'text/html; charset=utf-8' };

    expect(parseRangeResponse(page, part, now).kind).toBe('absent');
  });

  it.each([
    ['bytes */99', 'smaller'],
    ['bytes */101', 'refused'],
    ['', 'refused'],
  ])('given an HTTP 416 response with the Content-Range %j, reports "%s"', (contentRange, word) => {
    expect(parseRangeResponse({ status: 416, contentRange }, part, now)).toMatchObject({
      why: expect.stringContaining(word),
    });
  });

  it('treats HTTP 416 as a complete download only if the local and remote sizes are equal', () => {
    const answer = (contentRange: string) =>
      parseRangeResponse({ status: 416, contentRange }, part, now).kind;

    expect([answer('bytes */100'), answer('bytes */101'), answer('bytes */*'), answer('')]).toEqual([
      'complete',
      'restart',
      'restart',
      'restart',
    ]);
    expect(parseRangeResponse({ status: 416, contentRange: 'bytes */0' }, { bytes: 0 }, now).kind).toBe(
      'restart',
    );
  });

  it('accepts only strong ETags for resuming a download', () => {
    expect(['"a"', 'W/"a"', 'a', '""', '"a"b"', undefined].map(strongEtag)).toEqual([
      '"a"',
      undefined,
      undefined,
      undefined,
      undefined,
      undefined,
    ]);
  });
});
