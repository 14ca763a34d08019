/** Paging through runs returns each run once and in order, even while runs are created or deleted. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { RunFilter, RunPlace } from '../../../src/core/engine/runs/runs.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, jobOf, KIM } from './support/jobs.ts';

let testBed: TestBed;
let engine: Engine;
let newestFirst: string[];

const IDS = Array.from({ length: 230 }, (_, i) => `${i % 3 === 0 ? 'thirds' : 'others'}~${i}`);

beforeAll(async () => {
  testBed = await openTestBed();
  const quiet = jobOf(async () => {});
  ({ engine } = await testBed.engine({ thirds: quiet, others: quiet }));
  // Made at once, so that many share their millisecond.
  await Promise.all(
    IDS.map((id) => engine.create({ job: id.startsWith('thirds') ? 'thirds' : 'others', ...CLI, id })),
  );
  newestFirst = (await engine.runs.list({ limit: 1000 })).map(({ id }) => id);
});

afterAll(() => testBed.close());

async function idsByPages(filter: RunFilter): Promise<string[]> {
  const ids: string[] = [];
  let next: RunPlace | undefined;
  do {
    const page = await engine.runs.page(filter, next);
    expect(page.runs.length).toBeLessThanOrEqual(filter.limit ?? 50);
    ids.push(...page.runs.map(({ id }) => id));
    next = page.next;
  } while (next !== undefined);
  return ids;
}

describe('pages of runs', () => {
  it.each([1, 7, 100, 229, 230, 1000])(
    'paging through the list of runs, %i at a time, returns every run once and in order',
    async (limit) => {
      const ids = await idsByPages({ limit });

      expect(ids).toEqual(newestFirst);
      expect(ids.toSorted()).toEqual(IDS.toSorted());
    },
  );

  it('paging through runs with a job filter returns only the runs of that job', async () => {
    expect(await idsByPages({ job: 'thirds', limit: 10 })).toEqual(
      newestFirst.filter((id) => id.startsWith('thirds')),
    );
  });

  it('paging through runs with a state filter finds the runs in that state, even if they are rare', async () => {
    const rare = [newestFirst[3], newestFirst[120], newestFirst.at(-1)] as string[];
    for (const id of rare) await engine.control.cancel(id, KIM);

    expect(await idsByPages({ state: 'cancelled', limit: 2 })).toEqual(rare);
    expect(await idsByPages({ state: 'failed' })).toEqual([]);
  });

  it('the next page of runs continues at the same position, even if runs were created or deleted in the meantime', async () => {
    const first = await engine.runs.page({ limit: 10 });
    const last = first.runs.at(-1)?.id ?? '';
    const redis = testBed.redis.connect();
    await redis.zrem('{nightshift}:runs', last);
    await engine.create({ job: 'others', ...CLI, id: 'others~late' });

    const second = await engine.runs.page({ limit: 10 }, first.next);
    await redis.zadd('{nightshift}:runs', first.next?.atMs ?? 0, last);
    await redis.zrem('{nightshift}:runs', 'others~late');
    redis.disconnect();

    expect(second.runs.map(({ id }) => id)).toEqual(newestFirst.slice(10, 20));
  });
});
