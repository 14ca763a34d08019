/** Fault rules, and the event log over HTTP. */
import { afterEach, describe, expect, it } from 'vitest';
import type { FaultRule } from '../../../src/simulation/cloud/failures.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { openTestSimulator, type TestSimulator } from '../../support/simulator.ts';

/** Requests migration of every guest of hv01 and returns those that did not move. */
function unmoved(rules: readonly FaultRule[], seed = 7): readonly string[] {
  const { world, faults } = openInProcessSimulator({ seed, hypervisors: 6, servers: 60, at: 0 });
  faults.rules.push(...structuredClone(rules));
  const guests = world.listedOn('hv01').filter(({ vmState, group }) => vmState === 'active' && !group);
  for (const guest of guests) beginLiveMigration(world, guest, null);
  world.advance(3_600_000);
  return guests.filter(({ host }) => host === 'hv01').map(({ name }) => name);
}

describe('a fault injection rule', () => {
  const all = unmoved([{ what: 'refuse' }]);

  it('applies a fault injection rule without conditions to every server and hypervisor', () => {
    expect(all.length).toBeGreaterThan(4);
    expect(unmoved([])).toEqual([]);
  });

  it('applies a fault injection rule only to matching servers or hypervisors', () => {
    const [one = ''] = all;

    expect(unmoved([{ when: { server: one }, what: 'refuse' }])).toEqual([one]);
    expect(unmoved([{ when: { server: '*-?*' }, what: 'refuse' }])).toEqual(all);
    expect(unmoved([{ when: { hypervisor: 'hv0[2-9]' }, what: 'refuse' }])).toEqual([]);
    expect(unmoved([{ when: { hypervisor: 'hv?1' }, what: 'refuse' }])).toEqual(all);
  });

  it('applies a fault injection rule only to its nth match', () => {
    expect(unmoved([{ when: { nth: 3 }, what: 'refuse' }])).toEqual([all[2]]);
  });

  it('applies a fault injection rule at random, but to the same servers for the same seed', () => {
    const by = (probability: number) => unmoved([{ when: { probability }, what: 'refuse' }]);

    expect(by(0.5)).toEqual(by(0.5));
    expect(by(0.5).length).toBeGreaterThan(0);
    expect(by(0.5).length).toBeLessThan(all.length);
    expect([by(0), by(1)]).toEqual([[], all]);
  });

  it('gives an earlier fault injection rule priority over later rules', () => {
    const rules: FaultRule[] = [{ when: { nth: 1 }, what: 'slow', seconds: 1 }, { what: 'refuse' }];

    expect(unmoved(rules)).toEqual(all.slice(1));
  });
});

describe('the log over HTTP', () => {
  let world: TestSimulator | undefined;
  afterEach(() => world?.close());

  it('the event log of the simulated cloud returns only the events since the previous request', async () => {
    world = await openTestSimulator();
    const { cloud, simulator } = world;
    const read = async (after: number) => {
      const response = await fetch(new URL(`/simulator/log?after=${after}`, simulator.authUrl));
      return (await response.json()) as { happenings: LoggedEvent[]; next: number };
    };
    await cloud.cordon('hv01.site.example', 'a test');
    const first = await read(0);

    await cloud.uncordon('hv01.site.example');

    expect(first.happenings).toMatchObject([
      { what: 'cordoned', hypervisor: 'hv01.site.example', reason: 'a test' },
    ]);
    expect((await read(first.next)).happenings).toMatchObject([{ what: 'uncordoned' }]);
  });
});
