import { expect, it } from 'vitest';
import { formatInstants, parseInstants } from '../../../src/common/time/instant.ts';

const [FIRST, SECOND] = ['1970-01-01T00:00:01.000Z', '1970-01-01T00:00:02.000Z'];
const ROW = { at: FIRST, seenAt: FIRST, endedAt: null, boot: { at: FIRST, crashes: [{ at: SECOND }] } };
const MARKS = { at: true, until: true, endedAt: true, boot: { crashes: { at: true } } } as const;

it('parses only the marked fields, and leaves absent and null ones as they are', () => {
  expect(parseInstants(ROW, MARKS)).toStrictEqual({
    at: 1000,
    seenAt: FIRST,
    endedAt: null,
    boot: { at: FIRST, crashes: [{ at: 2000 }] },
  });
});

it('formats a parsed value as it was', () => {
  expect(JSON.stringify(formatInstants(parseInstants(ROW, MARKS), MARKS))).toBe(JSON.stringify(ROW));
});
