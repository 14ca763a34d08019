/** What becomes of the deadlines and fixes that runs of `watch-deadline` were watching. */
import { expect, it, onTestFinished } from 'vitest';
import { convertDeadlines, convertFixWatches } from '../../../../src/migrations/format-2/runs/deadlines.ts';
import { readStoredRows, type StoredData } from '../../../../src/migrations/stored-data.ts';
import { openTestBed } from '../../../support/engine.ts';

it('keeps what open runs were watching, forgets what was cancelled, and can be repeated', async () => {
  const testBed = await openTestBed();
  const redis = testBed.redis.connect();
  onTestFinished(async () => {
    redis.disconnect();
    await testBed.close();
  });
  const data = { redis, prefix: 'p', now: new Date(9) } as StoredData;
  const write = (table: string, rows: object) =>
    redis.hset(
      `p:table:${table}`,
      new Map(Object.entries(rows).map(([key, row]) => [key, JSON.stringify(row)])),
    );
  const read = async (table: string) => Object.fromEntries(await readStoredRows(data, table));
  await redis.hset('p:run:open', { state: 'waiting', createdAt: 5 });
  await redis.hset('p:run:ended', { state: 'cancelled', createdAt: 5 });
  await write('deadlines', { open: { by: '1d', at: 0, due: ['a'] }, ended: { by: '2d', at: 1, due: ['b'] } });
  await write('fix-watches', { x: { run: 'open' }, y: { run: 'ended', met: 'key' } });

  for (const step of [convertDeadlines, convertFixWatches, convertDeadlines, convertFixWatches])
    await step(data);

  expect(await read('deadlines')).toEqual({
    '1970-01-01T00:00:00.000Z': { by: '1d', at: 0, since: 5, hosts: ['a'], due: ['a'] },
    '1970-01-01T00:00:00.001Z': { by: '2d', at: 1, since: 5, hosts: [], due: [] },
  });
  expect(await read('fix-watches')).toEqual({ x: { since: 5 } });
  expect(await read('deadline-reports')).toMatchObject({ y: { situation: 'met key' } });
});
