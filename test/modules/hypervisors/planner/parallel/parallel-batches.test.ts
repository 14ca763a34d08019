/** Reboot batches include each hypervisor once, stay within the limits, and keep drained ones alone. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { batchesOf } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-batches.ts';
import type { FailureDomain } from '../../../../../src/modules/openstack/fleet/failure-domains.ts';

function one(name: string, guests: number, ...domains: FailureDomain[]) {
  return { name, guests, domains };
}

function names(waves: readonly { name: string }[][]): string[][] {
  return waves.map((wave) => wave.map(({ name }) => name));
}

describe('batchesOf', () => {
  const order = [
    one('a1', 0, 'zone a', 'rack r1'),
    one('a2', 0, 'zone a', 'rack r2'),
    one('b1', 0, 'zone b', 'rack r1'),
    one('b2', 0, 'zone b', 'rack r3'),
    one('full', 7, 'zone c'),
  ];

  it.each([
    { limits: { atOnce: 1, perZone: 1, perRack: 1 }, waves: [['a1'], ['a2'], ['b1'], ['b2'], ['full']] },
    { limits: { atOnce: 4, perZone: 1, perRack: 1 }, waves: [['a1', 'b2'], ['a2', 'b1'], ['full']] },
    { limits: { atOnce: 4, perZone: 2, perRack: 1 }, waves: [['a1', 'a2', 'b2'], ['b1'], ['full']] },
    { limits: { atOnce: 4, perZone: 9, perRack: 9 }, waves: [['a1', 'a2', 'b1', 'b2'], ['full']] },
    { limits: { atOnce: 3, perZone: 9, perRack: 9 }, waves: [['a1', 'a2', 'b1'], ['b2'], ['full']] },
  ])('keeps each batch of reboots within the limits $limits', ({ limits, waves }) => {
    expect(names(batchesOf(order, limits))).toEqual(waves);
  });

  it('schedules hypervisors last, in their existing order, if an earlier drain of them failed', () => {
    const givenBackAt = '2026-11-24T23:00:00.000Z';
    const [a1, a2, ...others] = order;

    const waves = batchesOf([...others, { ...a1!, guests: 3, givenBackAt }, { ...a2!, givenBackAt }], {
      atOnce: 9,
      perZone: 9,
      perRack: 9,
    });

    expect(names(waves)).toEqual([['b1', 'b2'], ['full'], ['a1'], ['a2']]);
  });

  it('reboots each hypervisor once within the concurrency limits, leaving those that need a drain until last, one at a time', async () => {
    const domain = fc.constantFrom<FailureDomain>('zone a', 'zone b', 'rack r1', 'rack r2', 'aggregate x');
    const fleet = fc.array(fc.tuple(fc.nat(1), fc.uniqueArray(domain, { maxLength: 3 })), { maxLength: 12 });
    const most = fc.integer({ min: 1, max: 4 });
    await fc.assert(
      fc.property(fleet, fc.tuple(most, most, most), (spec, [atOnce, perZone, perRack]) => {
        const order = spec.map(([guests, domains], i) => one(`hv${i}`, guests, ...domains));

        const waves = batchesOf(order, { atOnce, perZone, perRack });

        expect(names(waves).flat().toSorted()).toEqual(order.map(({ name }) => name).toSorted());
        for (const wave of waves) {
          expect(wave.length).toBeLessThanOrEqual(wave.some(({ guests }) => guests > 0) ? 1 : atOnce);
          const domains = wave.flatMap(({ domains }) => domains);
          for (const [kind, limit] of [
            ['zone', perZone],
            ['rack', perRack],
          ] as const)
            for (const domain of domains.filter((name) => name.startsWith(kind)))
              expect(domains.filter((name) => name === domain).length).toBeLessThanOrEqual(limit);
        }
        expect(batchesOf(waves.flat(), { atOnce, perZone, perRack })).toEqual(waves);
      }),
    );
  });
});
