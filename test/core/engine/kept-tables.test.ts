/** Tables that are read outside steps stay in memory, but are never stale. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { Job } from '../../../src/core/engine/job.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, KIM } from './support/jobs.ts';

const write: Job = {
  summary: 'Writes a row',
  options: z.object({}),
  run: (ctx) =>
    ctx.step('write', { effect: 'idempotent' }, async ({ table }) => table('notes').set('a', 'from a step')),
};

let bed: TestBed;
let reader: Engine;
let writer: Engine;

beforeEach(async () => {
  bed = await openTestBed();
  reader = (await bed.engine({ write })).engine;
  writer = (await bed.engine({ write })).engine;
  await writer.control.setRow({ table: 'notes', key: 'a', value: 'first' }, KIM);
});
afterEach(() => bed.close());

async function changeDirectly(meta: Readonly<Record<string, string>>, row = 'direct'): Promise<void> {
  const redis = bed.redis.connect();
  await redis.hset('{nightshift}:table:notes', 'a', JSON.stringify(row));
  await redis.hset('{nightshift}:meta', meta);
  redis.disconnect();
}

it('gives the same object while only other tables change', async () => {
  const before = await reader.control.rows('notes');

  await writer.control.setRow({ table: 'others', key: 'a', value: 1 }, KIM);

  expect(await reader.control.via('console').rows('notes')).toBe(before);
});

it.each<[string, () => Promise<unknown>, string | undefined]>([
  [
    'a person changes it',
    () => writer.control.setRow({ table: 'notes', key: 'a', value: 'new' }, KIM),
    'new',
  ],
  ['a person deletes it', () => writer.control.setRow({ table: 'notes', key: 'a' }, KIM), undefined],
  [
    'a step changes it',
    async () => writer.work(await writer.create({ ...CLI, job: 'write' })),
    'from a step',
  ],
  ['Redis is restored and accepted', () => changeDirectly({ epoch: 'another' }), 'direct'],
])('shows the present row after %s', async (_, change, row) => {
  await reader.control.rows('notes');

  await change();

  expect((await reader.control.rows('notes')).get('a')).toBe(row);
});

it.each<Record<string, string>>([{ format: '1' }, { migrating: '1' }])(
  'keeps nothing while the data has %o',
  async (meta) => {
    await changeDirectly(meta, 'earlier');
    await reader.control.rows('notes');

    await changeDirectly(meta);

    expect((await reader.control.rows('notes')).get('a')).toBe('direct');
  },
);

it('notices a write that takes the place of one that Redis has lost', async () => {
  await reader.control.rows('notes');

  await changeDirectly({ tableWrites: '0' });
  await writer.control.setRow({ table: 'notes', key: 'a', value: 'second' }, KIM);

  expect((await reader.control.rows('notes')).get('a')).toBe('second');
});

it('has only one place in the scripts that writes to a table', () => {
  const folder = join(import.meta.dirname, '../../../src/core/engine/lua');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.lua'),
  );

  const writers = files.filter((file) =>
    /(?<!'(?:HGET|HEXISTS|HKEYS|HGETALL|HLEN|HVALS|HMGET)', )key\('table'/.test(
      readFileSync(join(folder, file), 'utf8'),
    ),
  );

  expect(writers).toEqual(['prelude/basics.lua']);
});
