/** A step reads its own writes before they are committed. */
import type { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { type TableWrite, tableIn } from '../../../src/core/engine/tables.ts';

const EMPTY_REDIS = { hget: async () => null, hgetall: async () => ({}) } as unknown as Redis;

it('sees the last write to each row, through any view of the same table', async () => {
  const writes: TableWrite[] = [];
  const open = (name: string) => tableIn<number>(EMPTY_REDIS, '{nightshift}', name, writes);
  open('hosts').set('hv1', 1);
  open('hosts').set('hv2', 2);
  expect(await open('hosts').get('hv1')).toBe(1);

  open('hosts').set('hv1', 3);
  open('hosts').delete('hv2');
  open('others').set('hv1', 4);

  expect(await open('hosts').all()).toEqual(new Map([['hv1', 3]]));
});

it('does not go through all earlier writes for each row that it reads', async () => {
  const hosts = 200;
  let looks = 0;
  const writes = new Proxy<TableWrite[]>([], {
    get(target, property) {
      if (/^\d+$/.test(String(property))) looks += 1;
      return Reflect.get(target, property);
    },
  });
  const table = tableIn<number>(EMPTY_REDIS, '{nightshift}', 'hosts', writes);

  for (let i = 0; i < hosts; i += 1) await table.update(`hv${i}`, () => i);

  expect(looks).toBeLessThanOrEqual(hosts);
});
