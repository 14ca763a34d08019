/** The engine leaves a demoted or silent Redis even if its connections stay open, as behind a proxy. */
import { once } from 'node:events';
import { rmSync, symlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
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

it('replaces a connection that has fallen silent, and sends its command again', async () => {
  const server = await redisServer();
  const sockets: Socket[] = [];
  const proxy = createServer((client) => {
    const upstream = connect(server.socket);
    for (const socket of [client, upstream]) sockets.push(socket.on('error', () => {}));
    client.pipe(upstream).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const url = `redis://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const redis = (await openRedis({ url, stateDir: server.dir, onError: () => {} })).connect();
  onTestFinished(async () => {
    redis.disconnect();
    for (const socket of sockets) socket.destroy();
    proxy.close();
    await server.remove();
  });
  await redis.set('a', 'stored');

  for (const socket of sockets) socket.unpipe();
  vi.useFakeTimers();
  const reply = redis.get('a');
  vi.advanceTimersByTime(30_000).useRealTimers();

  expect(redis.stream.destroyed).toBe(true);
  expect(await reply).toBe('stored');
});
