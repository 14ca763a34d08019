/** A table that is read often: its rows stay in memory, but are never stale. */
import * as fc from 'fast-check';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { defineConvertedTable } from '../../../src/core/engine/table-name.ts';
import { tableIn } from '../../../src/core/engine/tables.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';

const TABLE = defineConvertedTable<{ notes: string[] }>('large', { isReadOften: true });
const HASH = '{nightshift}:table:large';

let bed: TestBed;
let redis: Redis;

beforeEach(async () => {
  bed = await openTestBed();
  redis = bed.redis.connect();
});
afterEach(async () => {
  redis.disconnect();
  await bed.close();
});

const open = () => tableIn(redis, '{nightshift}', TABLE, []);
const row = (note: string) => JSON.stringify({ notes: [note] });
const fill = (length: number) =>
  redis.hset(HASH, new Map(Array.from({ length }, (_, i) => [`server-${i}`, row('x'.repeat(400))])));

it('gives what Redis holds, whoever has added, changed or deleted rows since the last read', async () => {
  await fill(100);
  const change = fc.tuple(fc.nat(150), fc.option(fc.string({ unit: 'grapheme' }), { freq: 2 }));

  await fc.assert(
    fc.property(fc.array(change), async (changes) => {
      for (const [n, note] of changes)
        await (note === null ? redis.hdel(HASH, `server-${n}`) : redis.hset(HASH, `server-${n}`, row(note)));

      expect(await open().all()).toEqual(await tableIn(redis, '{nightshift}', 'large', []).all());
    }),
  );
});

it('is empty once Redis has lost the table and its scripts', async () => {
  await fill(10);
  await open().all();

  await redis.del(HASH);
  await redis.script('FLUSH');

  expect((await open().all()).size).toBe(0);
});

it('fetches only a small part of the table after one row has changed', async () => {
  const countBytesOfRead = async () => {
    const before = redis.stream.bytesRead;
    await open().all();
    return redis.stream.bytesRead - before;
  };
  await fill(4000);
  // Each lookup continues the rehashing of Redis, which changes the order of the rows.
  await redis.hmget(HASH, ...(await redis.hkeys(HASH)));
  const whole = await countBytesOfRead();

  await redis.hset(HASH, 'server-7', row('moved'));

  expect(await countBytesOfRead()).toBeLessThan(whole / 10);
});

it("shows a step its own writes, and keeps them out of other steps' rows", async () => {
  await fill(2);
  const own = open();
  own.delete('server-0');
  own.set('server-1', { notes: ['mine'] });

  expect([...(await own.all())]).toEqual([['server-1', { notes: ['mine'] }]]);
  const others = await open().all();
  expect(others.size).toBe(2);
  expect(() => others.get('server-1')!.notes.push('mine')).toThrow('not extensible');
});
