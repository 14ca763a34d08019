/**
 * With the limits of `init`, a check every five minutes on 200 hosts, one of which is down, stops growing. A daemon makes
 * a few real runs. Copies of the first one, with earlier dates, then stand for the other runs of each day.
 */
import { copyFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { formatRunId } from '../../../src/common/run-names.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { parseInfo } from '../../../src/core/engine/redis/redis-requirements.ts';
import { formatStarterConfig } from '../../../src/modules/hypervisors/setup/starter.ts';
import { eventually } from '../../support/engine.ts';
import type { Site } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startQuickSshd } from '../../support/sshd.ts';

const HOSTS = 200;
const REAL_RUNS = 2;
const RUNS_PER_DAY = 288;
const DAYS = 5;
const PREFIX = '{nightshift}';

const STARTER = formatStarterConfig({
  reference: 'docs',
  timezone: 'UTC',
  stateDir: 'state',
  cloud: undefined,
  ssh: { user: 'nightshift', agent: 'agent' },
  tokenHash: '',
});

it('Redis and the logs stop growing below 500 MB each', { timeout: 3_600_000 }, async () => {
  const { keep } = parse(STARTER) as { keep: { failedRuns: number } };
  const sshd = await startQuickSshd([`MaxStartups ${HOSTS}`]);
  const site = await openSshSite([sshd], { keep, jobs: { check: { armed: true } } });
  onTestFinished(() => site.close());
  const ports = [await freePort(), ...Array.from({ length: HOSTS - 1 }, () => sshd.port)];
  const hosts = Object.fromEntries(ports.map((port, n) => [`host${n}`, { address: '127.0.0.1', port }]));
  site.write('hosts.yaml', stringify({ hosts }));
  site.write(
    'jobs/check.yaml',
    stringify({
      summary: 'Check the root file system',
      targets: { from: 'hosts', pool: 50, maxFailed: '100%', shared: true },
      steps: [{ ssh: ['df', '-P', '/'], effect: 'read' }],
    }),
  );
  await withDaemon(site, async () => {
    for (let n = 0; n < REAL_RUNS; n += 1) {
      const { out } = await site.start('run', 'check', '--go', '--follow').ended;
      expect(out).toContain(`${HOSTS - 1} hosts succeeded and 1 failed`);
    }
  });
  const [model] = await site.redis.zrange(`${PREFIX}:runs:check`, '0', '0');

  const days = [];
  for (let day = 0; day < DAYS; day += 1) {
    for (let n = 0; n < RUNS_PER_DAY; n += 1)
      await copyRun(site, model!, Math.round(Date.now() - (DAYS + 2 - day - n / RUNS_PER_DAY) * DAY_MS));
    // A daemon deletes records when it starts, and then every hour.
    await withDaemon(site, async () => {
      await eventually('the deletions', async () => (await measure(site)).logs <= keep.failedRuns);
    });
    days.push(await measure(site));
  }

  console.table(days);
  expect(days.map(({ runs }) => runs)).toEqual([RUNS_PER_DAY + REAL_RUNS, 500, 500, 500, 500]);
  expect(Math.max(...days.flatMap(({ redisMB, logsMB }) => [redisMB, logsMB]))).toBeLessThan(500);
});

async function withDaemon(site: Site, work: () => Promise<void>): Promise<void> {
  const daemon = site.start('daemon');
  await daemon.says('nightshift is ready');
  await work();
  daemon.child.kill();
  await daemon.ended;
}

async function copyRun({ redis, dir }: Site, run: string, at: number): Promise<void> {
  const copy = formatRunId('check', new Date(at), '');
  const keys = await redis.keys(`${PREFIX}:run:${run}*`);
  const transaction = redis.multi();
  for (const key of keys) transaction.copy(key, key.replace(run, copy));
  transaction.hset(`${PREFIX}:run:${copy}`, 'createdAt', at, 'endedAt', at);
  await transaction.zadd(`${PREFIX}:runs`, at, copy).zadd(`${PREFIX}:runs:check`, at, copy).exec();
  copyFileSync(join(dir, `state/logs/${run}.ndjson`), join(dir, `state/logs/${copy}.ndjson`));
}

async function measure({ redis, dir }: Site) {
  const folder = join(dir, 'state/logs');
  const sizes = readdirSync(folder).map(
    (file) => statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0,
  );
  return {
    runs: await redis.zcard(`${PREFIX}:runs:check`),
    redisMB: Math.round(Number(parseInfo(await redis.info('memory')).used_memory) / 1e6),
    logs: sizes.length,
    logsMB: Math.round(sizes.reduce((sum, size) => sum + size, 0) / 1e6),
  };
}
