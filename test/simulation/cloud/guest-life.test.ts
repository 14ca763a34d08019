/** Guests that are ACTIVE but unwell. The expected answers are those of real Linux guests on libvirt and OVN. */
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import { startServer, stopServer } from '../../../src/simulation/cloud/servers.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { connectInProcess } from '../../../src/simulation/rehearse/environment.ts';

function openCloud() {
  const simulator = openInProcessSimulator({ seed: 7, hypervisors: 6, servers: 30, at: Date.now() });
  const { world, faults } = simulator;
  const cloud = connectInProcess(simulator, tmpdir());
  const guest = world.listedOn('hv01').find(({ vmState, group }) => vmState === 'active' && !group)!;
  const settle = () => world.advance(world.now + 5 * MINUTE_MS);
  return {
    faults,
    guest,
    kernel: world.hypervisor('hv01').boot.kernel,
    move: () => beginLiveMigration(world, guest, null),
    start: () => startServer(world, guest),
    stop: () => stopServer(world, guest),
    async observe() {
      settle();
      const first = await cloud.diagnostics(guest.id);
      settle();
      const { heartbeatSeconds, hasSentPackets } = await cloud.diagnostics(guest.id);
      const beats = heartbeatSeconds !== first.heartbeatSeconds;
      return {
        state: guest.vmState,
        beats,
        hasSentPackets,
        hasPort: (await cloud.inactivePorts(guest.id))?.length === 0,
      };
    },
  };
}

const WELL = { state: 'active', beats: true, hasSentPackets: true, hasPort: true };

it.for([
  ['guests hang', 'move', { beats: false }],
  ['guests hang', 'start', { beats: false, hasSentPackets: false }],
  ['guests lose port', 'move', { hasPort: false }],
  ['guests do not boot', 'start', { hasSentPackets: false }],
  ['guests do not boot', 'move', {}],
] as const)('shows that %s after a %s as %j', async ([what, act, signs]) => {
  const site = openCloud();
  site.faults.guests = { [site.guest.id]: { what } };

  site[act]();

  expect(await site.observe()).toEqual({ ...WELL, ...signs });
});

it.for([
  ['hv01', false],
  ['hv02', true],
] as const)('limits the fault of a kernel to %s', async ([host, hasPort]) => {
  const site = openCloud();
  site.faults.kernels = { [site.kernel]: { what: 'guests lose port', hosts: [host] } };

  site.start();

  expect(await site.observe()).toEqual({ ...WELL, hasPort });
});

it('shows no heartbeat of a guest without a balloon', async () => {
  const site = openCloud();
  site.guest.lacksBalloon = true;

  expect(await site.observe()).toEqual({ ...WELL, beats: false });
});

it('shows neither packet counters nor a port of a server without a network', async () => {
  const site = openCloud();
  site.guest.lacksNetwork = true;

  expect(await site.observe()).toEqual({ ...WELL, hasSentPackets: undefined, hasPort: false });
});

it('refuses the diagnostics of a guest that does not run', async () => {
  const site = openCloud();
  site.stop();

  await expect(site.observe()).rejects.toMatchObject({ status: 409 });
});
