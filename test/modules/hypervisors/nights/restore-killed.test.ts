/** The steps of the guide to restoring a backup, with real daemons and the simulated cloud. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../support/engine.ts';
import { openSite } from '../../../support/nightshift.ts';
import { openTestSimulator } from '../../../support/simulator.ts';

const [HV1, HV2, HV3] = ['hv01.site.example', 'hv02.site.example', 'hv03.site.example'] as const;

/** Returns the function that restores the backup. */
async function backUp(redis: Redis): Promise<() => Promise<void>> {
  const keys = await redis.keys('*');
  const dumps = await Promise.all(keys.map((key) => redis.dumpBuffer(key)));
  return async () => {
    await redis.flushall();
    await Promise.all(keys.map((key, index) => redis.restore(key, 0, dumps[index]!)));
  };
}

it('accounts for every hypervisor after Redis is restored from a backup, and returns all of them to service', async () => {
  const world = await openTestSimulator();
  const { env, ssh } = world.simulator;
  const rules = `{ pollMs: 20, hosts: [${HV1}], checks: { ready: "test -e /ready" } }`;
  const site = await openSite({
    env,
    settings: [
      `  reboot-hypervisors: { armed: true, options: ${rules} }`,
      '  drain-hypervisor: { armed: true }',
      'operators: { mail: [ops@example.org] }',
      `ssh: { user: ${ssh.user}, key: file:key, knownHosts: known_hosts, addresses: ${JSON.stringify(ssh.addresses)} }`,
      // No run is taken over here, and a busy machine must not cost a lease.
      'engine: { leaseMs: 120000, reconcileMs: 200 }',
    ].join('\n'),
  });
  onTestFinished(() => site.close().then(() => world.close()));
  const { nightshift, json, redis, dir } = site;
  site.write('known_hosts', ssh.knownHosts);
  writeFileSync(join(dir, 'key'), ssh.key, { mode: 0o600 });
  const machines = Object.values(world.simulator.world.state.hypervisors);
  for (const machine of machines) machine.disabled = false;
  const first = machines.find(({ name }) => name === HV1)!;
  first.boot = { ...first.boot, kernel: '6.1.0-18-amd64' };
  first.kernels = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
  const disabled = () => machines.filter((machine) => machine.disabled).map(({ name }) => name);

  await nightshift('claim', HV3, '--until', '1d', '--reason', 'before the backup');
  const restore = await backUp(redis);
  const before = site.start('daemon');
  await before.says('nightshift is ready');
  await nightshift('claim', HV3, '--until', '2d', '--reason', 'memory test');
  await nightshift('drain', HV2, '--until', '2h', '--reason', 'disk swap', '--go');
  await eventually('the drain', async () => (await nightshift('drains')).out.includes('empty'));
  // The check `ready` fails, so the campaign cannot finish with its hypervisor.
  const campaign = site.start('run', 'reboot-hypervisors', '--go');
  await eventually('the reboot', async () => first.boot.kernel === '6.1.0-28-amd64');
  await nightshift('freeze');
  for (const { child, ended } of [before, campaign]) {
    child.kill('SIGKILL');
    await ended;
  }
  await restore();
  // Only Nova still knows about the drain.
  rmSync(join(dir, `state/handback/hypervisor-${HV2}.txt`));
  const config = readFileSync(join(dir, 'nightshift.yaml'), 'utf8');
  site.write('nightshift.yaml', config.replace('test -e /ready', 'true'));

  const accepted = await nightshift('accept-redis');
  site.start('daemon');

  expect(accepted.out).toMatch(/kim claimed hv03\.site\.example, ending on .*memory test/);
  expect(accepted.out).not.toContain('before the backup');
  expect(accepted.out).toContain(`nightshift orphan return ${HV1}`);
  await eventually('both orphans', async () => (await json<unknown[]>('orphan', 'list')).length === 2);
  expect(await redis.hget('{nightshift}:meta', 'mode')).toBe('freeze');
  expect(disabled().toSorted()).toEqual([HV1, HV2]);

  for (const name of ['hv01', 'hv02']) expect((await nightshift('orphan', 'return', name)).exit).toBe(0);
  await eventually('all to be in service', async () => disabled().length === 0);
  await eventually('no orphans', async () => (await json<unknown[]>('orphan', 'list')).length === 0);
  // Without the soft line breaks of quoted-printable.
  const mails = () =>
    readdirSync(join(dir, 'state/mail')).map((file) =>
      readFileSync(join(dir, 'state/mail', file), 'utf8').replaceAll(/=\r?\n/g, ''),
    );
  for (const name of [HV1, HV2])
    await eventually(`the mail about ${name}`, async () =>
      mails().some((mail) => mail.includes(`orphan return ${name}`)),
    );
});
