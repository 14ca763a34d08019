/** A daemon's health as seen from the command line over TLS, and the privacy of its state directory. */
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { openSite } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { makeCertificate } from '../../support/smtp.ts';
import { redisServer } from '../engine/support/redis-server.ts';

it('checks the health of a daemon whose API and Redis use TLS with a private certificate authority', async () => {
  const site = await openSite();
  for (const [name, pem] of Object.entries(makeCertificate())) site.write(name, pem);
  const redisPort = await freePort();
  const files = ['--tls-cert-file', join(site.dir, 'cert'), '--tls-key-file', join(site.dir, 'key')];
  const settings = `--bind 127.0.0.1 --tls-port ${redisPort} --tls-auth-clients no --appendfsync everysec`;
  const server = await redisServer(...files, ...settings.split(' '));
  const redis = new Redis(server.socket);
  onTestFinished(async () => {
    redis.disconnect();
    await site.close();
    await server.remove();
  });
  const listen = `127.0.0.1:${await freePort()}`;
  const config = `stateDir: state
redis: { url: 'rediss://127.0.0.1:${redisPort}', ca: ca }
http: { listen: '${listen}', tls: { cert: cert, key: 'file:key' } }
`;
  site.write('nightshift.yaml', config);
  const expectHealth = async (exit: number, says: string): Promise<void> => {
    await expect
      .poll(() => site.nightshift('health'), { interval: 1500 })
      .toMatchObject({ exit, out: expect.stringContaining(says) });
  };
  await expectHealth(1, 'is not ready. The request failed: connect ECONNREFUSED');

  expect((await site.nightshift('check-config', '--connect')).out).toContain('connected to rediss:');

  const daemon = site.start('daemon');
  await daemon.says('has appendfsync everysec');
  site.write('nightshift.yaml', `${config}jobs: { typo: 1 }\n`);
  await expectHealth(0, `The daemon at https://${listen} is ready.`);
  expect(await site.nightshift('freeze')).toMatchObject({ exit: 0 });

  await redis.config('SET', 'maxmemory-policy', 'allkeys-lru');
  await expectHealth(1, 'does not store runs reliably. maxmemory-policy is allkeys-lru');

  site.write('cert', makeCertificate().cert);
  await expectHealth(1, 'certificate');
});

it('other users cannot read any data in the state directory', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());

  const run = await site.ping();

  const files = globSync('state/**', { cwd: site.dir });
  const readable = files.filter((file) => {
    const { mode, size } = statSync(join(site.dir, file));
    return size > 0 && (mode & 0o077) !== 0;
  });
  expect(files).toContain(`state/logs/${run}.ndjson`);
  expect(readable).toEqual([]);
});
