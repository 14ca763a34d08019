/** A real daemon notices a server that dies after its run has ended. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../support/engine.ts';
import { openSite } from '../../../support/nightshift.ts';
import { fastClock, openTestSimulator } from '../../../support/simulator.ts';

it('mails the operators and opens the breaker, although no run is under way', async () => {
  const cloud = await openTestSimulator({ hypervisors: 3, servers: 4, clock: fastClock(1000) });
  const { env, ssh, world } = cloud.simulator;
  for (const hypervisor of Object.values(world.state.hypervisors)) hypervisor.disabled = false;
  const site = await openSite({ env: { ...env, KEY: ssh.key } });
  onTestFinished(async () => {
    await site.close();
    await cloud.close();
  });
  const config = {
    dryRun: false,
    stateDir: 'state',
    http: { listen: '127.0.0.1:0' },
    operators: { mail: ['ops@example.org'] },
    mail: { folder: '.', from: 'nightshift@example.org' },
    ssh: { user: ssh.user, key: 'env:KEY', knownHosts: cloud.ssh.knownHosts[0], addresses: ssh.addresses },
    jobs: { 'drain-hypervisor': { armed: true }, 'reboot-hypervisors': { options: { pollMs: 20 } } },
  };
  site.write('nightshift.yaml', JSON.stringify(config));
  const drained = await site.nightshift('drain', 'hv01', '--until', '2d', '--reason', 'disk swap', '--go');
  expect(drained.exit).toBe(0);

  const moved = world.server(world.log.find((event) => event.what === 'moved')!.server)!;
  world.plan(0, 'live crash', moved.id);
  await eventually(
    'Nova to show the death',
    async () => (await cloud.cloud.server(moved.id))?.status === 'SHUTOFF',
  );
  site.start('daemon');

  const readMails = () =>
    readdirSync(site.dir).flatMap((file) =>
      file.endsWith('.eml') ? readFileSync(join(site.dir, file), 'utf8') : [],
    );
  await eventually('the alarm', async () =>
    readMails().some((mail) => mail.includes('1 server went down on')),
  );
  expect((await site.nightshift('status')).out).toMatch(
    new RegExp(`${moved.name}.*All reboots and migrations are stopped`, 's'),
  );
});
