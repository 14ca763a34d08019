/** What a simulated update does to the CPU and to arriving guests, and what each network backend shows of a port. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import {
  isAnyTunnelUp,
  listConnectedPorts,
  SWITCH_PROBE,
} from '../../../src/modules/hypervisors/machine/probes/open-vswitch.ts';
import { installNetwork } from '../../../src/simulation/cloud/api/network-agents.ts';
import { cpuOfHost } from '../../../src/simulation/cloud/cpus.ts';
import type { KernelFault } from '../../../src/simulation/cloud/faults.ts';
import { isPortActive } from '../../../src/simulation/cloud/guest-life.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import { reboot } from '../../../src/simulation/cloud/power.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { fleetFile } from '../../support/fleet-file.ts';

const HOST = { cpu: ['HW_CPU_X86_MPX'], cpuInfo: { model: 'Skylake', features: ['aes', 'rtm'] } };
const FLEET = fleetFile({
  hypervisors: { old: HOST, updated: HOST },
  servers: { vm: { hypervisor: 'old' } },
});

function openCloud() {
  const { world, faults, inProcess } = openFleetSimulator(FLEET, { seed: 1, at: Date.now() });
  const [host, guest] = [world.named('updated'), world.server('vm')!];
  const settle = () => world.advance(world.now + 10 * MINUTE_MS);
  world.state.skipsCpuCheck = true;
  return {
    world,
    host,
    guest,
    inProcess,
    bootQemu(this: void, version: string, fault?: KernelFault) {
      if (fault !== undefined) faults.qemus = { [version]: fault };
      host.packages = { updated: { 'qemu-system-x86': { version, at: world.now } } };
      reboot(world, host);
      settle();
    },
    move(this: void) {
      beginLiveMigration(world, guest, host.host);
      settle();
      return world.migrationsOf(guest.id).at(-1)?.status;
    },
  };
}

it.each<[KernelFault, string[]]>([
  [{ what: 'loses CPU feature', feature: 'rtm' }, ['HW_CPU_X86_MPX', 'aes']],
  [{ what: 'loses CPU feature', feature: 'HW_CPU_X86_MPX' }, ['aes', 'rtm']],
  [{ what: 'guests cannot arrive' }, ['HW_CPU_X86_MPX', 'aes', 'rtm']],
])('fails migrations to a QEMU with the fault %j, until that is corrected', (fault, cpu) => {
  const { host, bootQemu, move } = openCloud();

  bootQemu('bad', fault);
  expect([cpuOfHost(host), move()]).toEqual([cpu, 'failed']);

  bootQemu('corrected');
  expect(move()).toBe('completed');
});

it('migrates a guest whose custom CPU model never had the lost feature', () => {
  const { world, bootQemu, move } = openCloud();
  world.state.customCpu = ['aes'];

  bootQemu('bad', { what: 'loses CPU feature', feature: 'rtm' });

  expect(move()).toBe('completed');
});

it.each([
  ['OVN', ['port-vm'], true],
  ['ML2/OVS', [], undefined],
] as const)('with %s, the host of a stale port shows %j as connected', async (backend, ports, hasTunnel) => {
  const { world, guest, inProcess, move } = openCloud();
  installNetwork(world, backend);
  world.state.faults.stalePorts = 1;

  move();
  const answer = await inProcess
    .host('updated')
    .run(SWITCH_PROBE, { timeoutMs: MINUTE_MS, signal: new AbortController().signal });

  expect(isPortActive(world, guest)).toBe(false);
  expect(answer.stdout).toContain('iface-id="port-vm"');
  expect([listConnectedPorts(answer), isAnyTunnelUp(answer)]).toEqual([ports, hasTunnel]);
});
