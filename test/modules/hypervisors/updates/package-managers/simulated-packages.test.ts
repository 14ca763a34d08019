/** The simulated apt and dnf pass the same tests as the real ones. */
import { describe } from 'vitest';
import { openInProcessSimulator } from '../../../../../src/simulation/cloud/simulator.ts';
import type { SimulatedPackages } from '../../../../../src/simulation/cloud/state.ts';
import {
  ALMALINUX,
  type ContractHost,
  DEBIAN,
  type Distribution,
  testPackageContract,
} from '../../../../support/package-contract.ts';

function openHost({ kernel: [old] }: Distribution): ContractHost {
  const { world, inProcess } = openInProcessSimulator({
    seed: 1,
    at: Date.UTC(2026, 10, 24),
    hypervisors: 1,
    servers: 0,
  });
  const hypervisor = Object.values(world.state.hypervisors)[0]!;
  const change = (more: SimulatedPackages): void => {
    hypervisor.packages = { ...hypervisor.packages, ...more };
    world.changed();
  };
  const boot = (kernel: string, at = world.now + 1000): void => {
    hypervisor.boot = { id: `${kernel} ${at}`, at, kernel };
    world.changed();
  };
  const refresh = () => change({ lists: { at: world.now, offers: { ...hypervisor.packages?.mirror } } });
  hypervisor.kernels = [old.source];
  boot(old.source, world.now - 1000);
  refresh();
  return {
    ...inProcess.host(hypervisor.name),
    publish(...packages) {
      const offers = packages.map(
        ({ name, version, source = '' }) => [name, name === 'kernel' ? source : version] as const,
      );
      change({ mirror: Object.fromEntries(offers) });
    },
    refresh,
    boot,
    hold: (name) => change({ held: [...(hypervisor.packages?.held ?? []), name] }),
    breakMirror: () => change({ fault: 'mirror down' }),
    [Symbol.dispose]() {},
  };
}

describe.each([DEBIAN, ALMALINUX])('a simulated host with $system', (distribution) => {
  testPackageContract(distribution, () => openHost(distribution));
});
