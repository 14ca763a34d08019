/** Runs the cloud contract against the simulator. */
// @module-tag slow

import { vi } from 'vitest';
import { networkAgents } from '../../../src/simulation/cloud/api/network-agents.ts';
import { NEWEST_MINOR } from '../../../src/simulation/cloud/api/nova-call.ts';
import { machineOf } from '../../../src/simulation/cloud/hosts/machine.ts';
import { SIMULATOR_PASSWORD } from '../../../src/simulation/cloud/password.ts';
import type { Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { openTestSimulator } from '../../support/simulator.ts';
import { cloudContract } from './contract.ts';
import type { Side } from './side.ts';

/** Timings of the lab, but longer for short-lived states, which a busy machine could miss. */
const PACE = {
  heartbeatMs: 2000,
  downAfterMs: 60_000,
  rpcMs: 10_000,
  mbPerSecond: 1_000_000,
  stopMs: 100,
  awayMs: 60_000,
  agentMs: 500,
};
const KERNELS = { old: '6.1.0-18-amd64', next: '6.1.0-28-amd64' };

async function openSimulatorSide(): Promise<Side & { simulator: Simulator }> {
  const opened = await openTestSimulator({ pace: PACE });
  const { simulator, settings, ssh } = opened;
  const { state } = simulator.world;
  const hypervisors = Object.values(state.hypervisors);
  for (const { stock } of hypervisors.slice(0, 2)) Object.assign(stock, { pcpus: 8 });

  return {
    simulator,
    settings,
    ssh,
    hypervisors: hypervisors.map(({ name }) => name) as [string, string, string, string, string],
    admin: { name: 'admin', password: SIMULATOR_PASSWORD, project: 'admin' },
    tenant: { name: 'alice', password: SIMULATOR_PASSWORD, project: 'alpha' },
    image: state.image,
    newestMinor: NEWEST_MINOR,
    kernels: KERNELS,
    agents: (name) =>
      networkAgents(simulator.world.named(name))
        .map(({ binary }) => binary)
        .toSorted(),
    until: (look) => vi.waitFor(look, { timeout: 120_000, interval: 10 }),
    async reset() {
      for (const id of Object.keys(state.servers)) simulator.world.plan(0, 'server deleted', id);
      for (const hypervisor of hypervisors) {
        hypervisor.disabled = false;
        hypervisor.disabledReason = null;
        hypervisor.boot = { ...hypervisor.boot, kernel: KERNELS.old };
        hypervisor.kernels = Object.values(KERNELS);
      }
      await simulator.world.until(() => Object.keys(state.servers).length === 0);
    },
    crash: (name) => systemd('stop', name),
    start: (name) => systemd('start', name),
    async loseCell(how) {
      simulator.faults.cells['cell1'] = how;
      return async () => {
        delete simulator.faults.cells['cell1'];
      };
    },
    async hangConductor() {
      simulator.faults.conductor = 'hangs';
      return async () => void (simulator.faults.conductor = 'works');
    },
    close: () => opened.close(),
  };

  async function systemd(verb: 'start' | 'stop', name: string): Promise<void> {
    const machine = machineOf(simulator.world, simulator.world.named(name));
    machine[verb]('nova-compute');
  }
}

cloudContract('the simulator', openSimulatorSide);

// Authentication is tested over the network only, because it needs a proxy in front of Keystone.
cloudContract('the simulator in process', async () => {
  const side = await openSimulatorSide();
  return { ...side, inProcess: side.simulator.inProcess };
}, ['signing in']);
