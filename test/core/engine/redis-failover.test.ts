/** The engine leaves a demoted Redis primary even if its connections stay open, as behind a proxy. */
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { eventually } from '../../support/engine.ts';
import { redisServer } from './support/redis-server.ts';

it('disconnects from a demoted Redis primary that keeps its connections open, as happens behind a proxy', async () => {
  const [demoted, promoted] = [await redisServer(), await redisServer()];
  const url = join(demoted.dir, 'primary.sock');
  symlinkSync(demoted.socket, url);
  const redis = (await openRedis({ url, stateDir: demoted.dir, onError: () => {} })).connect();
  onTestFinished(async () => {
    redis.disconnect();
    await Promise.all([demoted.remove(), promoted.remove()]);
  });

  await redis.replicaof('127.0.0.1', 0);
  rmSync(url);
  symlinkSync(promoted.socket, url);

  await eventually('a write', () => redis.eval("return redis.call('SET', 'a', 1)", 0).catch(() => undefined));
  expect(await redis.config('GET', 'unixsocket')).toContain(promoted.socket);
});
