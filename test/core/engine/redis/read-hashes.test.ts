/** The script that reads many runs at once, on a real Redis that takes no writes. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readHashes } from '../../../../src/core/engine/redis/read-hashes.ts';
import { type RedisServer, redisServer } from '../support/redis-server.ts';

let server: RedisServer;
let admin: Redis;
let reader: Redis;
const read = () => readHashes(reader, ['run', 'none'], ['state', 'missing']);
const ROWS = [{ state: 'queued' }, {}];

beforeAll(async () => {
  server = await redisServer();
  [admin, reader] = [new Redis(server.socket), new Redis(server.socket)];
  await admin.hset('run', 'state', 'queued');
});
afterAll(async () => {
  for (const redis of [admin, reader]) redis.disconnect();
  await server.remove();
});

it.each(['maxmemory', 'min-replicas-to-write'])(
  'reads while %s makes Redis refuse writes',
  async (setting) => {
    await admin.config('SET', setting, '1');
    await expect(admin.hset('run', 'state', 'running')).rejects.toThrow(/OOM|NOREPLICAS/);

    expect(await read()).toEqual(ROWS);

    await admin.config('SET', setting, '0');
  },
);

it('answers when a pause of the writes has ended, as after a failover', async () => {
  await admin.client('PAUSE', 3_600_000, 'WRITE');
  const reading = read();
  await expect.poll(() => admin.info('clients')).toContain('blocked_clients:1');

  await admin.client('UNPAUSE');

  expect(await reading).toEqual(ROWS);
});
