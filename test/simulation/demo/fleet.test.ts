/** The demo's cloud is reproducible by seed, and the changes of a night are counted correctly. */
import { describe, expect, it } from 'vitest';
import type { SimulatorState } from '../../../src/simulation/cloud/state.ts';
import { countChanges, seedFleet } from '../../../src/simulation/demo/fleet.ts';

const AT = Date.UTC(2026, 10, 24, 22, 29);
const defaultFleet = () => seedFleet({ seed: 7, hypervisors: 24, servers: 310, at: AT });

describe('the cloud of the demo', () => {
  it('builds the same demo cloud for the same seed', () => {
    expect(defaultFleet()).toEqual(defaultFleet());
  });

  it.each([7, 8, 9])(
    'the demo cloud for seed %i has 23 hypervisors to reboot, of which one is blocked and one is disabled',
    (seed) => {
      const state = seedFleet({ seed, hypervisors: 24, servers: 310, at: AT });
      const hosts = Object.values(state.hypervisors);
      const toReboot = hosts.filter(({ boot, kernels }) => boot.kernel !== kernels.at(-1));
      const serversOn = (host: string) =>
        Object.values(state.servers).filter((server) => server.host === host);

      expect(toReboot).toHaveLength(23);
      expect(toReboot.filter(({ disabled }) => disabled)).toHaveLength(1);
      expect(
        toReboot.filter(({ host }) => serversOn(host).some(({ flavor }) => flavor === 'g1.gpu')),
      ).toHaveLength(1);
      expect(toReboot.filter(({ host }) => serversOn(host).length > 5).length).toBeGreaterThan(5);
    },
  );
});

it('the demo cloud includes empty hypervisors that need a reboot', () => {
  const { hypervisors, servers } = defaultFleet();
  const toReboot = Object.values(hypervisors).filter(({ boot, kernels }) => boot.kernel !== kernels.at(-1));
  const used = new Set(Object.values(servers).map(({ host }) => host));

  expect(toReboot.filter(({ host }) => !used.has(host))).toHaveLength(3);
});

describe('the changes of a night', () => {
  interface Reboot {
    readonly host: string;
    /** Seconds after the start. */
    readonly backAt: number;
  }
  function after(...reboots: readonly Reboot[]): SimulatorState {
    const state = defaultFleet();
    for (const { host, backAt } of reboots) {
      const hypervisor = state.hypervisors[host]!;
      hypervisor.boot = { ...hypervisor.boot, at: AT + backAt * 1000 };
      hypervisor.boots += 1;
    }
    return state;
  }

  it.each([
    { what: 'nothing', reboots: [], awayAtOnce: 0 },
    {
      what: 'one after the other',
      reboots: [
        { host: 'hv01', backAt: 100 },
        { host: 'hv02', backAt: 175 },
      ],
      awayAtOnce: 1,
    },
    {
      what: 'two of three at once',
      reboots: [
        { host: 'hv01', backAt: 100 },
        { host: 'hv02', backAt: 174 },
        { host: 'hv03', backAt: 400 },
      ],
      awayAtOnce: 2,
    },
  ])('counts how many hypervisors were down at the same time: $what', ({ reboots, awayAtOnce }) => {
    expect(countChanges(defaultFleet(), after(...reboots))).toEqual({
      rebooted: reboots.length,
      awayAtOnce,
      migrated: 0,
      stopped: 0,
    });
  });

  it('counts a server that was migrated twice only once, and counts the servers that are no longer running', () => {
    const before = defaultFleet();
    const state = defaultFleet();
    const running = Object.values(state.servers).filter(({ domain }) => domain?.running);
    const [moved, stopped, deleted] = running as [
      (typeof running)[0],
      (typeof running)[0],
      (typeof running)[0],
    ];
    for (const status of ['completed', 'completed', 'failed'] as const)
      state.migrations.push({
        server: moved.id,
        kind: 'live-migration',
        status,
      } as SimulatorState['migrations'][0]);
    state.migrations.push({
      server: stopped.id,
      kind: 'live-migration',
      status: 'failed',
    } as SimulatorState['migrations'][0]);
    stopped.domain!.running = false;
    delete state.servers[deleted.id];

    expect(countChanges(before, state)).toMatchObject({ migrated: 1, stopped: 2 });
  });
});
