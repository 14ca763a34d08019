import { describe, expect, it } from 'vitest';
import { toIso, withInstants } from '../../../src/common/time/instant.ts';

describe('withInstants', () => {
  it('parses only the named fields, and leaves absent and null ones as they are', () => {
    const row: { at: string; seenAt: string; until?: string; endedAt: string | null } = {
      at: '1970-01-01T00:00:01.000Z',
      seenAt: '1970-01-01T00:00:02.000Z',
      endedAt: null,
    };

    expect(withInstants(row, 'at', 'until', 'endedAt')).toStrictEqual({ ...row, at: 1000 });
  });

  it('is undone by toIso', () => {
    const at = '2026-11-24T22:30:00.000Z';

    expect(toIso(withInstants({ at }, 'at').at)).toBe(at);
  });
});
