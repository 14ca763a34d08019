/** A guest that shuts itself down has come to no harm. In the twin of each story, its QEMU dies. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { WATCHED_MACHINES } from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { LOST_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { crashGuest, powerOffGuest } from '../../../../src/simulation/cloud/crashes.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import type { HostSetup, SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

type Act = (world: World, server: SimulatedServer) => void;

const BOTH_BREAKERS = [`kernel ${NEW_KERNEL}`, 'reboot-hypervisors'];

/** `act` happens to the first guest of the first rebooted hypervisor, `afterMs` after its arrival. */
async function playNight(act: Act, afterMs: number, setup: HostSetup = {}) {
  const options = { limit: 3, rings: [], pollMs: 10_000 };
  const site = await openDaemonSite({
    hosts: 3,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  const { world } = site;
  for (const host of Object.values(world.state.hypervisors)) host.setup = setup;
  site.onEvent('booted', () =>
    site.onEvent('moved', ({ server }) => site.after(afterMs, () => act(world, world.server(server)!))),
  );
  await site.pass(1.5 * HOUR_MS);
  return site;
}

describe.for(['host', 'docker', 'pod'] as const)('with libvirt in the place "%s"', (libvirt) => {
  it('a CI runner that powers off and is deleted soon after its move stops nothing', async () => {
    const endJob: Act = (world, server) => {
      powerOffGuest(world, server);
      void world.sleep(MINUTE_MS).then(() => deleteServer(world, server));
    };

    const site = await playNight(endJob, 2 * MINUTE_MS, { libvirt });

    expect([site.events('guest powered off').length, site.patched().length]).toEqual([1, 3]);
    expect([await site.openBreakers(), site.disabled(), site.mailsToOwners()]).toEqual([[], [], []]);
  });
});

it('a guest whose QEMU dies at that moment stops the rollout', async () => {
  const site = await playNight(crashGuest, 2 * MINUTE_MS);

  expect([await site.openBreakers(), site.patched().length]).toEqual([BOTH_BREAKERS, 2]);
  expect(site.mailsToOperators()[0]?.text).toContain('its QEMU crashed or was killed');
});

it.for<[string, Act, object[]]>([
  ['shuts itself down', powerOffGuest, []],
  ['loses its QEMU', crashGuest, [{ symptom: { isQemuLost: true } }]],
])('judges a guest that %s hours after its move, once SSH is back', async ([, act, losses]) => {
  const site = await playNight(() => {}, 0);
  await site.skip(2 * HOUR_MS);
  const check = async () => {
    await site.engine.create({
      job: 'check-moved-servers',
      options: {},
      acting: true,
      trigger: { kind: 'cli' },
    });
    await site.pass(20 * MINUTE_MS);
  };
  const reconnect = site.network.cutSsh();
  act(site.world, site.world.server(site.events('moved')[0]!.server)!);
  await site.skip(15 * MINUTE_MS);

  await check();
  reconnect();
  await check();

  expect([...(await site.engine.control.rows(LOST_SERVERS)).values()]).toMatchObject(losses);
  expect(await site.openBreakers()).toEqual(losses.map(() => expect.stringMatching(/^kernel /)));
});

it('without the right to read the log, a shutdown counts as a loss, and the alarm names the sudo rule', async () => {
  const sudoRules = ['/usr/bin/virsh list --name', '/usr/bin/systemctl reboot'];

  const site = await playNight(powerOffGuest, 2 * MINUTE_MS, { sudoRules });

  expect(await site.openBreakers()).toEqual(BOTH_BREAKERS);
  expect(site.mailsToOperators()[0]?.text).toContain(
    '/usr/bin/grep -r -e -uuid -e terminating -e shutting /var/log/libvirt/qemu',
  );
});

it.for<[string, Act, true | undefined]>([
  ['stays well', () => {}, true],
  ['shuts itself down', powerOffGuest, undefined],
  ['is deleted', deleteServer, undefined],
])('decides whether a first guest proves its host if it %s', async ([, act, hasKeptFirstGuest]) => {
  const options = { hosts: ['hv1', 'hv2'], pollMs: 10_000 };
  const site = await openDaemonSite({
    hosts: 3,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  let verdict: Promise<unknown> | undefined;
  site.onEvent('booted', ({ hypervisor }) =>
    site.onEvent('moved', ({ server }) => {
      site.after(20_000, () => act(site.world, site.world.server(server)!));
      // By then the watch of this guest is over, and that of the next one is not.
      site.after(100_000, () => {
        verdict = site.engine.control
          .row(WATCHED_MACHINES, hypervisor)
          .then((row) => [row?.hasKeptFirstGuest]);
      });
    }),
  );

  await site.pass(HOUR_MS);

  expect([await verdict, await site.openBreakers()]).toEqual([[hasKeptFirstGuest], []]);
});
