/** The commands and the daemon on the data of the previous release, before it has been migrated. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { OPERATE, TOKENS } from '../core/http/support/server.ts';
import { openSite } from '../support/nightshift.ts';
import { freePort } from '../support/ports.ts';
import { PREFIX } from './installation.ts';
import { loadUnmigrated } from './migrate-sample.ts';
import { dumpLastingKeys } from './sample.ts';

async function openOldSite() {
  const site = await openSite();
  onTestFinished(() => site.close());
  const stateDir = join(site.dir, 'state');
  await loadUnmigrated({ redis: { connect: () => site.redis.duplicate() }, stateDir }, '0.10.0', 'cloud');
  const formats = async () => [
    await site.redis.hget(`${PREFIX}:meta`, 'format'),
    readFileSync(join(stateDir, 'format'), 'utf8').trim(),
  ];
  return { ...site, formats };
}

it('changes nothing for a check, a dry run or a query, and says what to do', async () => {
  const site = await openOldSite();
  const before = await dumpLastingKeys(site.redis, PREFIX);

  expect(await site.nightshift('check-config')).toMatchObject({
    exit: 0,
    err: expect.stringContaining('make a backup first'),
  });
  for (const command of ['run send-ping', 'status', 'runs', 'resume rotate-keys'])
    expect(await site.nightshift(...command.split(' ')), command).toMatchObject({
      exit: 78,
      err: expect.stringMatching(/has not been migrated.*If you use no service.*nightshift\s+daemon/s),
    });

  expect(await dumpLastingKeys(site.redis, PREFIX)).toBe(before);
  expect(await site.formats()).toEqual(['1', '1']);
});

it('takes freeze, halt, thaw, cancel and kill, and leaves the format alone', async () => {
  const site = await openOldSite();
  const [cancelled, killed] = ['restart-agents~20261123T120000Z', 'rotate-keys~20261123T120000Z'];

  for (const command of ['freeze', 'thaw', 'halt', `cancel ${cancelled}`, `kill ${killed}`])
    expect(await site.nightshift(...command.split(' ')), command).toMatchObject({ exit: 0, err: '' });

  expect(await site.redis.hget(`${PREFIX}:meta`, 'mode')).toBe('halt');
  expect(await site.redis.hget(`${PREFIX}:run:${cancelled}`, 'cancel')).toContain('kim');
  expect(await site.redis.hget(`${PREFIX}:run:${killed}`, 'state')).toBe('cancelled');
  expect(await site.formats()).toEqual(['1', '1']);
});

it('lets a daemon wait for an older one, answer its health checks meanwhile, and migrate a restored backup', async () => {
  const site = await openOldSite();
  const port = await freePort();
  site.write('nightshift.yaml', `stateDir: state\nhttp: { listen: '127.0.0.1:${port}', ${TOKENS} }\n`);
  const statusOf = async (path: string, method = 'GET') => {
    const headers = { authorization: `Bearer ${OPERATE}` };
    return (await fetch(`http://127.0.0.1:${port}${path}`, { method, headers })).status;
  };
  expect(await site.nightshift('accept-redis', '--restored')).toMatchObject({ exit: 0 });
  await site.redis.zadd(`${PREFIX}:nodes`, Date.now() + 3_600_000, 'old1.42.ab12');

  const stopped = site.start('daemon');
  await stopped.says('running as old1:42');
  stopped.child.kill('SIGTERM');
  expect(await stopped.ended).toMatchObject({ exit: 0 });

  const daemon = site.start('daemon');
  await daemon.says('running as old1:42');
  expect(await statusOf('/healthz')).toBe(200);
  expect(await statusOf('/api/v1/runs')).toBe(503);
  expect(await statusOf('/api/v1/halt', 'POST')).toBe(200);
  const { exit, out, err } = await site.nightshift('health');
  expect([exit === 0, out + err]).toEqual([false, expect.stringContaining('old1:42')]);
  expect(await site.formats()).toEqual(['1', '1']);

  await site.redis.del(`${PREFIX}:nodes`);
  await daemon.says('nightshift is ready');
  expect(await site.formats()).toEqual(['4', '4']);
  expect(await statusOf('/api/v1/runs')).toBe(200);
});
