/** The demo's cloud is reproducible by seed. */
import { describe, expect, it } from 'vitest';
import { UserError } from '../../../src/common/user-error.ts';
import { NEW_KERNEL } from '../../../src/simulation/cloud/seed.ts';
import { seedFleet } from '../../../src/simulation/demo/fleet.ts';

const AT = Date.UTC(2026, 10, 24, 22, 29);
const defaultFleet = () => seedFleet({ seed: 7, hypervisors: 24, servers: 310, at: AT });

describe('the cloud of the demo', () => {
  it('builds the same demo cloud for the same seed', () => {
    expect(defaultFleet()).toEqual(defaultFleet());
  });

  it.each([7, 8, 9])(
    'the demo cloud for seed %i has 22 hypervisors to patch, of which one is blocked and none is disabled',
    (seed) => {
      const state = seedFleet({ seed, hypervisors: 24, servers: 310, at: AT });
      const hosts = Object.values(state.hypervisors);
      const toReboot = hosts.filter(({ boot }) => boot.kernel !== NEW_KERNEL);
      const serversOn = (host: string) =>
        Object.values(state.servers).filter((server) => server.host === host);

      expect(toReboot).toHaveLength(22);
      expect(toReboot.filter(({ disabled }) => disabled)).toEqual([]);
      expect(
        toReboot.filter(({ host }) => serversOn(host).some(({ flavor }) => flavor === 'g1.gpu')),
      ).toHaveLength(1);
      expect(toReboot.filter(({ host }) => serversOn(host).length > 5).length).toBeGreaterThan(5);
    },
  );
});

it('the demo cloud includes empty hypervisors that need a reboot', () => {
  const { hypervisors, servers } = defaultFleet();
  const toReboot = Object.values(hypervisors).filter(({ boot }) => boot.kernel !== NEW_KERNEL);
  const used = new Set(Object.values(servers).map(({ host }) => host));

  expect(toReboot.filter(({ host }) => !used.has(host))).toHaveLength(3);
});

it('has all its servers even if the seed leaves no memory on the GPU nodes', () => {
  const { servers } = seedFleet({ seed: 4821, hypervisors: 8, servers: 100, at: AT });

  expect(Object.values(servers).filter(({ host }) => host !== null)).toHaveLength(100);
});

it('refuses more servers than fit as bad input', () => {
  expect(() => seedFleet({ seed: 7, hypervisors: 6, servers: 5000, at: AT })).toThrow(UserError);
});
