/** Runs the contract of the signs of life against the simulator. */
import { tmpdir } from 'node:os';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import { deleteServer, startServer } from '../../../src/simulation/cloud/servers.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { connectInProcess } from '../../../src/simulation/rehearse/environment.ts';
import { guestSignsContract } from './guest-signs.ts';

guestSignsContract(async () => {
  const simulator = openInProcessSimulator({ seed: 7, hypervisors: 6, servers: 30, at: Date.now() });
  const { world, faults, inProcess } = simulator;
  const guest = world.listedOn('hv01').find(({ vmState, group }) => vmState === 'active' && !group)!;
  const pass = async (ms = 5 * MINUTE_MS) => world.advance(world.now + ms);
  for (const host of Object.values(world.state.hypervisors)) host.setup = { hasBfd: true };
  for (const other of world.listedOn('hv01').filter((server) => server !== guest)) deleteServer(world, other);
  await pass();
  return {
    cloud: connectInProcess(simulator, tmpdir()),
    id: guest.id,
    pass,
    async move(what) {
      if (what !== 'none') faults.kernels = { [world.hypervisor('hv01').boot.kernel]: { what } };
      beginLiveMigration(world, guest, null);
      await pass();
    },
    async restartIntoInitramfs() {
      faults.guests = { [guest.id]: { what: 'guests do not boot' } };
      startServer(world, guest);
      await pass();
    },
    spoilPortStatus: () => void Object.assign(guest.domain!, { hasStalePortStatus: true }),
    removeBalloon: async () => void Object.assign(guest, { lacksBalloon: true }),
    pause: async () => void Object.assign(guest, { vmState: 'paused', power: 3 }),
    async moveUntil() {
      beginLiveMigration(world, guest, null);
      await pass();
    },
    runOn: (host, argv) =>
      inProcess.host(host).run(argv, { timeoutMs: MINUTE_MS, signal: new AbortController().signal }),
  };
});
