/** Rehearsals run the real jobs, are deterministic, and explain what stays unfinished. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { faultRules } from '../../../src/simulation/rehearse/faults.ts';
import type { Forecast } from '../../../src/simulation/rehearse/forecast.ts';
import { type RehearsalOptions, rehearse } from '../../../src/simulation/rehearse/rehearse.ts';
import { readSite, withCampaignOptions } from '../../../src/simulation/rehearse/site.ts';
import { fleetFile } from '../../support/fleet-file.ts';

const FROM = Date.UTC(2026, 10, 23);
const usual = await readSite(undefined, ['reboot-hypervisors']);

function play(fleet: FleetFile, wish: Partial<RehearsalOptions> = {}): Promise<Forecast> {
  return rehearse({ fleet, site: usual, from: FROM, nights: 30, faults: [], seeds: [1], ...wish });
}

/** `count` hypervisors with the given numbers of servers. */
function fleetOf(guests: readonly number[], more: Partial<Parameters<typeof fleetFile>[0]> = {}): FleetFile {
  const name = (i: number) => `hv${i + 1}`;
  return fleetFile({
    hypervisors: Object.fromEntries(guests.map((_, i) => [name(i), {}])),
    servers: Object.fromEntries(
      guests.flatMap((count, i) =>
        Array.from({ length: count }, (_, k) => [`${name(i)}-${k}`, { hypervisor: name(i) }] as const),
      ),
    ),
    ...more,
  });
}

describe('a rehearsal', () => {
  it('a rehearsal reboots simulated hypervisors on the configured schedule, and predicts when the campaign ends', async () => {
    const { courses, finished } = await play(fleetOf([2, 0, 3]));

    const [rehearsal] = courses;
    expect(rehearsal).toMatchObject({ needed: 3, done: 3, end: 'done', nights: 2, unfinished: [], died: 0 });
    expect(rehearsal?.moves).toBeGreaterThanOrEqual(5);
    expect(rehearsal?.movedGib).toBe((rehearsal?.moves ?? 0) * 4);
    // Monday to Thursday, 22:30 in London. The first ring takes the first night.
    expect(finished.p50).toMatch(/^2026-11-(24T2[23]|25T0)/);
    expect(rehearsal?.headroom?.share).toBeLessThan(1);
  });

  it('restarts servers for the standing rule, and counts cold migrations and physical memory', async () => {
    const old = { ramMb: 49_152, reservedRamMb: 0, ramRatio: 2, cpu: ['HW_CPU_X86_AVX2'] };
    const newer = { ramMb: 65_536, reservedRamMb: 0, cpu: [...old.cpu, 'HW_CPU_X86_AVX512F'] };
    const fleet = fleetFile({
      hypervisors: { new1: newer, new2: newer, old },
      servers: { a: { hypervisor: 'new1', ramMb: 49_152 }, b: { hypervisor: 'new2', ramMb: 49_152 } },
    });
    const options = {
      owners: { ask: true, otherwise: 'restart' },
      allow: { olderCpu: true },
      pollMs: 60_000,
    };
    const deadlines = { patchWithinMs: 14 * 86_400_000, fixes: {} };

    const { courses } = await play(fleet, { site: { ...withCampaignOptions(usual, options), deadlines } });

    expect(courses).toMatchObject([{ done: 3, restarts: 1, coldMoves: 1, fullestShare: 1 }]);
  });

  it('does not count a hypervisor with a locked server as finished', async () => {
    const a = { movable: false, pinned: 'is locked', hasDevice: false, locked: true };

    const { courses } = await play(fleetOf([0, 0], { servers: { a } }));

    expect(courses).toMatchObject([{ done: 1, blocked: 1, unfinished: [{ hypervisor: 'hv1' }] }]);
  });

  it('for any fleet, two rehearsals give the same result', async () => {
    const fleets = fc.array(fc.integer({ min: 0, max: 4 }), { minLength: 2, maxLength: 4 });
    await fc.assert(
      fc.property(fleets, fc.integer({ min: 1, max: 1000 }), async (guests, seed) => {
        const wish = { seeds: [seed], faults: faultRules('harsh'), nights: 2 };
        const fleet = fleetOf(guests);

        expect(await play(fleet, wish)).toEqual(await play(fleet, wish));
      }),
      { numRuns: 3 },
    );
  });

  it('a rehearsed campaign finishes after the servers with passthrough devices have been deleted', async () => {
    const createdAt = new Date(FROM - 3 * 86_400_000).toISOString();
    const young = Object.fromEntries(
      Array.from({ length: 6 }, (_, i) => [`young-${i}`, { hypervisor: 'hv2', pinned: 'gpu', createdAt }]),
    );
    const fleet = fleetFile({
      hypervisors: { hv1: {}, hv2: { kernel: { running: '6.1', next: '6.1' } } },
      servers: { ...young, gpu: { hypervisor: 'hv1', pinned: 'gpu', createdAt } },
    });

    const schedules = usual.schedules.map((one) => ({
      ...one,
      options: { waitDays: 7, waitPollSeconds: 3600 },
    }));
    const { courses } = await play(fleet, { site: { ...usual, schedules } });

    expect(courses[0]).toMatchObject({ needed: 1, done: 1, end: 'done' });
    // Given the age of the others, it has three days left.
    expect(courses[0]?.lastBackAt).toMatch(/^2026-11-26T/);
  });

  it('a rehearsal stops when no further progress is possible, and gives the reason for each unfinished hypervisor', async () => {
    const fleet = fleetFile({
      hypervisors: { hv1: {}, hv2: {}, hv3: { enabled: false, disabledReason: 'disk swap, ask Kim' } },
      servers: { a: { hypervisor: 'hv1', movable: false } },
    });

    const { courses, unfinished } = await play(fleet);

    expect(courses[0]).toMatchObject({ needed: 3, done: 1, end: 'nothing changes' });
    expect(unfinished).toEqual([
      { hypervisor: 'hv1', courses: 1, why: expect.stringMatching(/^The server a .*drain = never/) },
      { hypervisor: 'hv3', courses: 1, why: expect.stringMatching(/^Disabled .*disk swap, ask Kim/) },
    ]);
  });

  it("a rehearsal simulates an operator's response to a hypervisor that does not come back, and continues with the remaining hypervisors", async () => {
    const faults = [{ what: 'never back', when: { hypervisor: 'hv2' } }] as const;

    const { courses, unfinished } = await play(fleetOf([0, 0, 0, 0]), { faults });

    // The breaker is reset before the second night.
    expect(courses[0]).toMatchObject({ needed: 4, done: 3, calls: 1 });
    expect(unfinished).toEqual([
      { hypervisor: 'hv2', courses: 1, why: expect.stringMatching(/^hv2 failed /) },
    ]);
  });

  it('a rehearsal distinguishes failed migrations from successful migrations', async () => {
    const faults = [{ what: 'fail', when: { server: 'hv1-0' } }] as const;

    const { unfinished } = await play(fleetOf([1, 0]), { faults });

    expect(unfinished).toEqual([
      { hypervisor: 'hv1', courses: 1, why: expect.stringContaining('live migration keeps failing') },
    ]);
  });

  it('a rehearsal reboots every hypervisor that can be drained, even if the least loaded hypervisors cannot be drained', async () => {
    const stuck = ['hv1', 'hv2', 'hv3', 'hv4', 'hv5', 'hv6', 'hv7'];
    const fleet = fleetFile({
      isolatedAggregates: stuck,
      hypervisors: {
        ...Object.fromEntries(stuck.map((name) => [name, { aggregates: [name] }])),
        hv8: {},
        hv9: {},
      },
      servers: {
        // Each is alone in an isolated aggregate, which only Nova's scheduler knows.
        ...Object.fromEntries(stuck.map((name) => [`on-${name}`, { hypervisor: name, aggregate: name }])),
        large: { hypervisor: 'hv8', ramMb: 16_384 },
        larger: { hypervisor: 'hv9', ramMb: 24_576 },
      },
    });
    const schedules = usual.schedules.map((one) => ({ ...one, options: { limit: 12, maxGivenBack: 0 } }));

    const { courses, unfinished } = await play(fleet, { site: { ...usual, schedules } });

    // One per night turns out to be blocked; then the other two are rebooted.
    expect(courses[0]).toMatchObject({ needed: 9, done: 2, nights: 8, end: 'nothing changes' });
    const why = expect.stringMatching(/on-hv\d .*No valid host|live migration keeps failing/);
    expect(unfinished).toEqual(stuck.map((hypervisor) => ({ hypervisor, courses: 1, why })));
  });

  it('for hypervisors that were never started, a rehearsal quotes the reason that the last campaign gave', async () => {
    const schedules = usual.schedules.map((one) => ({ ...one, options: { limit: 1, rings: [] } }));

    const { unfinished } = await play(fleetOf([0, 0, 0]), { site: { ...usual, schedules }, nights: 1 });

    const why = 'the campaign had not reached it yet. The limit is 1 hypervisor per run';
    expect(unfinished).toEqual(['hv2', 'hv3'].map((hypervisor) => ({ hypervisor, courses: 1, why })));
  });

  it('stops a rehearsal when it is aborted', async () => {
    const signal = AbortSignal.abort(new Error('enough'));
    const wish = { fleet: fleetOf([1, 1]), site: usual, from: FROM, nights: 1, faults: [], seeds: [1] };

    await expect(rehearse(wish, { signal })).rejects.toThrow('enough');
  });
});
