/** The engine on each supported server, which it reaches through a socket in a mounted folder. */
import { join } from 'node:path';
import { GenericContainer, Wait } from 'testcontainers';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { CLI, gate, jobOf, KIM } from '../../core/engine/support/jobs.ts';
import { eventually, openTestBed } from '../../support/engine.ts';
import { start, useContainerEngine } from './support/container-engine.ts';
import { sharedFolder } from './support/deployment.ts';

const { missing, docker } = await useContainerEngine('redis:6.2');
const timings = { leaseMs: 60_000, reconcileMs: 100 };

describe.skipIf(missing).each([
  { image: 'redis:6.2', program: 'redis-server', version: 'redis_version:6.2.' },
  { image: 'redis:7', program: 'redis-server', version: 'redis_version:7.' },
  { image: 'redis:8', program: 'redis-server', version: 'redis_version:8.' },
  { image: 'valkey/valkey:9', program: 'valkey-server', version: 'valkey_version:9.' },
])('$image', ({ image, program, version }) => {
  beforeAll(async () => {
    await docker('pull', image);
  });

  async function startServer(settings: string, ...args: string[]) {
    const dir = sharedFolder();
    const content = `unixsocket /socket/redis\nunixsocketperm 777\n${settings}\n`;
    const container = await start(
      new GenericContainer(image)
        .withNetworkMode('none')
        .withBindMounts([{ source: dir, target: '/socket' }])
        .withCopyContentToContainer([{ content, target: '/data/server.conf', mode: 0o666 }])
        .withCommand([program, '/data/server.conf', ...args])
        .withWaitStrategy(Wait.forLogMessage(/ready to accept|Sentinel ID/i)),
    );
    return { container, url: join(dir, 'redis'), stateDir: dir };
  }

  it('completes a run although Redis runs out of memory and then crashes', async () => {
    const { container, url } = await startServer('appendonly yes\nappendfsync always');
    const testBed = await openTestBed({ url });
    const redis = testBed.redis.connect();
    onTestFinished(async () => {
      redis.disconnect();
      await testBed.close();
    });
    const effects: string[] = [];
    const full = gate();
    const child = jobOf((ctx) => ctx.step('child', { effect: 'once' }, async () => effects.push('child')));
    const parent = jobOf(async (ctx) => {
      await ctx.lease('fleet', 'it is changed');
      await ctx.step('fill', { effect: 'once' }, async () => {
        effects.push('fill');
        await redis.config('SET', 'maxmemory', '1');
        full.open();
      });
      await ctx.approval('go', { question: 'Go?', withinMs: 600_000, otherwise: 'no' });
      await ctx.call('child', 'child', {});
      await ctx.mail('done', { to: ['ops@example.org'], subject: 'done', text: 'done' });
    });
    const { engine } = await testBed.engine({ parent, child }, { timings });
    const run = await engine.create({ job: 'parent', ...CLI });
    expect(await redis.info('server')).toContain(version);

    const worked = engine.work(run);
    await full.passed;
    await eventually('a refused write', async () =>
      /_eval.*failed_calls=[1-9]/.test(await redis.info('commandstats')),
    );
    expect((await engine.vitals.redis()).problem).toContain('It is out of memory');
    await redis.config('SET', 'maxmemory', '0');
    await worked;
    await docker('kill', container.getId());
    await docker('restart', container.getId());
    await engine.control.approve(run, { key: 'go', answer: 'yes', ...KIM });
    await engine.start();

    await eventually('the end', async () => (await engine.runs.state(run)) === 'succeeded');
    await eventually('the mail', async () => testBed.sent.length === 1);
    expect(effects).toEqual(['fill', 'child']);
  });

  it.each([
    { settings: 'cluster-enabled yes', args: [], says: 'it is a node of a Redis Cluster' },
    {
      settings: 'sentinel monitor main 127.0.0.1 6379 1',
      args: ['--sentinel'],
      says: 'it is a Sentinel; add the name of the primary to redis.url: ?sentinel=main',
    },
  ])(
    'refuses to use a Redis server that has $settings, and names the setting in the error',
    async ({ settings, args, says }) => {
      const { url, stateDir } = await startServer(settings, ...args);

      await expect(openRedis({ url, stateDir, onError: () => {} })).rejects.toThrow(says);
    },
  );
});
