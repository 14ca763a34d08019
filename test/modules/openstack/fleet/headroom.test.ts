/** Spare capacity for hypervisor failures, checked for each pool. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { findRoom } from '../../../../src/modules/openstack/fleet/find-room.ts';
import { type Headroom, whyNoHeadroom } from '../../../../src/modules/openstack/fleet/headroom.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';

/** Hypervisors of 32 GiB, with servers of these sizes in GiB. */
function fleetOf(
  aboard: Readonly<Record<string, readonly number[]>>,
  is: Record<string, Partial<Hypervisor>> = {},
) {
  const servers = Object.entries(aboard).flatMap(([name, sizes]) =>
    sizes.map((gib, i) => server(`${name}-${i}`, name, { size: size(gib) })),
  );
  const hypervisors = Object.keys(aboard).map((name) => {
    const used = (aboard[name] ?? []).reduce((sum, gib) => sum + gib, 0);
    const capacity = { ramMb: 32 * 1024, vcpus: 1000, diskGb: 100_000 };
    return hypervisor(name, { capacity, used: { ramMb: used * 1024, vcpus: 0, diskGb: 0 }, ...is[name] });
  });
  return { takenAt: '', hypervisors, servers, groups: [] };
}

function why(fleet: ReturnType<typeof fleetOf>, headroom: Partial<Headroom>): string | undefined {
  const from = fleet.hypervisors[0]!;
  const guests = fleet.servers.filter((one) => one.hypervisor === from.name);
  const room = findRoom(fleet, from, guests);
  if (!room.found) throw new Error(room.why);
  return whyNoHeadroom(fleet, from, {
    headroom: { hypervisors: 1, pools: [], ...headroom },
    places: room.places,
  });
}

describe('headroom', () => {
  it('skips the headroom check if no spare hypervisors are required', () => {
    expect(why(fleetOf({ hv1: [8], hv2: [16] }), { hypervisors: 0 })).toBeUndefined();
  });

  it('passes the headroom check if the largest remaining hypervisor could also fail', () => {
    expect(why(fleetOf({ hv1: [8], hv2: [16], hv3: [8], hv4: [] }), {})).toBeUndefined();
  });

  it('includes newly migrated servers in the headroom check, and reports the missing capacity', () => {
    // hv2 takes the 8 of hv1. If it then fails, 20 GiB need room, but hv3 has only 16 left.
    expect(why(fleetOf({ hv1: [8], hv2: [6, 6], hv3: [16] }), {})).toBe(
      'no headroom for a failure of hv2. The other hypervisors are short of 4 GiB of memory for 3 running servers',
    );
  });

  it('counts an empty hypervisor that goes out of service as lost headroom', () => {
    const fleet = fleetOf({ hv1: [], hv2: [20], hv3: [20], hv4: [] });

    expect(why(fleet, {})).toBeUndefined();
    expect(why(fleet, { hypervisors: 2 })).toBe(
      'no headroom for a failure of hv2 and hv3. The other hypervisors are short of 8 GiB of memory for 2 running servers',
    );
  });

  it('names a pool that is too small to survive any hypervisor failure', () => {
    expect(why(fleetOf({ hv1: [], hv2: [] }), {})).toBe(
      'no headroom: only 1 hypervisor would be left in nova, and the option headroom requires spare capacity for 1 failure',
    );
  });

  it('checks the headroom of each configured pool separately', () => {
    const gpu = { aggregates: ['gpu'] };
    const fleet = fleetOf(
      { hv1: [], hv2: [20], hv3: [20], hv4: [], hv5: [] },
      { hv1: gpu, hv2: gpu, hv3: gpu },
    );

    expect(why(fleet, {})).toBeUndefined();
    expect(why(fleet, { pools: ['gpu'] })).toBe(
      'no headroom for a failure of hv2. No other hypervisor has 20 GiB of memory, 5 vCPU, 10 GiB of disk free for hv2-0',
    );
  });

  it('ignores stopped servers in the headroom check, because they are not restarted elsewhere', () => {
    const fleet = fleetOf({ hv1: [], hv2: [30], hv3: [20] });
    const stopped: Server[] = fleet.servers.map((one) => ({ ...one, status: 'SHUTOFF' }));

    expect(why(fleet, {})).toMatch(/^no headroom/);
    expect(why({ ...fleet, servers: stopped }, {})).toBeUndefined();
  });

  it('never reports enough headroom if the total demand exceeds the total capacity', async () => {
    const guests = fc.array(fc.constantFrom(4, 8, 16), { maxLength: 3 });
    await fc.assert(
      fc.property(
        fc.array(guests, { minLength: 2, maxLength: 5 }),
        fc.integer({ min: 1, max: 2 }),
        (spec, k) => {
          const fleet = fleetOf(Object.fromEntries(spec.map((sizes, i) => [`hv${i}`, sizes.slice(0, 2)])));
          const from = fleet.hypervisors[0]!;
          const room = findRoom(
            fleet,
            from,
            fleet.servers.filter((one) => one.hypervisor === from.name),
          );
          fc.pre(room.found);

          const verdict = why(fleet, { hypervisors: k });

          const running = fleet.servers.reduce((sum, one) => sum + one.size.ramMb, 0);
          const left = Math.max(0, spec.length - 1 - k) * 32 * 1024;
          if (running > left) expect(verdict).toMatch(/^no headroom/);
        },
      ),
    );
  });
});
