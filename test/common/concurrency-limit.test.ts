/** Tests that concurrent work respects its limit, keeps its order, and stops after an error. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mapWithLimit } from '../../src/common/concurrency-limit.ts';

describe('running tasks in parallel', () => {
  it('returns the results of parallel tasks in order and never exceeds the concurrency limit', async () => {
    const cases = fc.tuple(fc.array(fc.integer({ min: 0, max: 5 })), fc.integer({ min: 1, max: 9 }));
    await fc.assert(
      fc.property(cases, async ([turns, limit]) => {
        let now = 0;
        let most = 0;

        const results = await mapWithLimit(turns, limit, async (count) => {
          now += 1;
          most = Math.max(most, now);
          for (let turn = 0; turn < count; turn++) await Promise.resolve();
          now -= 1;
          return count;
        });

        expect(results).toEqual(turns);
        expect(most).toBeLessThanOrEqual(limit);
      }),
    );
  });

  it('starts no more tasks after one task has failed', async () => {
    const begun: number[] = [];

    const work = mapWithLimit([1, 2, 3, 4, 5, 6], 2, async (item) => {
      begun.push(item);
      await Promise.resolve();
      if (item === 2) throw new Error('no');
    });

    await expect(work).rejects.toThrow('no');
    await Promise.resolve();
    expect(begun.length).toBeLessThan(5);
  });
});
