/** Targets for cold migrations of servers with devices, from Placement's inventory. */
import { describe, expect, it } from 'vitest';
import {
  type ColdQuestion,
  findColdTargets,
} from '../../../../../src/modules/hypervisors/drain/targets/free-devices.ts';
import type {
  DeviceStock,
  Fleet,
  Hypervisor,
  Server,
} from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { ANYWHERE } from '../../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { hypervisor, server, size } from '../../../../support/builders.ts';

const GPU = { pinned: 'PCI device of class gpu' };
const A = server('a', 'hv1', GPU);
const B = server('b', 'hv1', GPU);

function stock(on: string, more: Partial<DeviceStock> = {}): DeviceStock {
  const { provider = `gpu of ${on}` } = more;
  return { hypervisor: on, provider, resourceClass: 'VGPU', capacity: 1, bookedBy: {}, traits: [], ...more };
}

/** hv1, whose devices `a` and `b` hold, and the others; `hv1` of `devices` is there always. */
function ask(
  others: readonly Hypervisor[],
  devices: readonly DeviceStock[],
  {
    servers = [A],
    held = { a: 1, b: 1 },
    traits = [],
    ...more
  }: Partial<ColdQuestion> & {
    servers?: readonly Server[];
    held?: Record<string, number>;
    traits?: readonly string[];
  } = {},
) {
  const from = hypervisor('hv1');
  const fleet: Fleet = {
    takenAt: '2026-11-24T22:41:00Z',
    hypervisors: [from, ...others],
    servers: [A, B],
    groups: [],
  };
  const own = stock('hv1', { capacity: 2, bookedBy: held, traits });
  return findColdTargets(
    { fleet, devices: [own, ...devices], from, reach: ANYWHERE, preferences: preferring(), ...more },
    servers,
  );
}

function preferring(more: Partial<ColdQuestion['preferences']> = {}): ColdQuestion['preferences'] {
  return {
    pending: new Set(),
    lastChoices: [],
    lateChoices: [],
    stoppedKernels: {},
    confirmedHostTypes: [],
    ...more,
  };
}

const FULL = { bookedBy: { other: 1 } };

describe('cold migration of a server with a device', () => {
  it.each<[string, Hypervisor[], DeviceStock[], object]>([
    ['moves a server to a hypervisor with a free device', [hypervisor('hv2')], [stock('hv2')], { to: 'hv2' }],
    [
      'finds no target if all devices are in use, and reports their number',
      [hypervisor('hv2'), hypervisor('hv3')],
      [
        stock('hv2', { capacity: 4, bookedBy: { x: 3, y: 1 } }),
        stock('hv3', { capacity: 2, bookedBy: { z: 2 } }),
      ],
      { why: 'no device of class VGPU is free elsewhere (0 of 6)' },
    ],
    [
      'finds no target if the free devices are of another class',
      [hypervisor('hv2')],
      [stock('hv2', { resourceClass: 'FPGA' })],
      { why: 'no device of class VGPU is free elsewhere (0 of 0)' },
    ],
    [
      'does not use a device on a hypervisor that is disabled or down',
      [hypervisor('hv2', { disabled: 'disk swap' }), hypervisor('hv3', { up: false })],
      [stock('hv2'), stock('hv3')],
      { why: 'no device of class VGPU is free elsewhere (0 of 0)' },
    ],
    [
      'finds no target if the hypervisor with the free device is otherwise full',
      [hypervisor('hv2', { used: size(124) })],
      [stock('hv2')],
      {
        why: 'a matching device is free on hv2, but no other hypervisor has 8 GiB of memory, 2 vCPU, 10 GiB of disk free for a',
      },
    ],
    [
      'counts no free devices if the inventory is smaller than its allocations',
      [hypervisor('hv2'), hypervisor('hv3')],
      [stock('hv2', { capacity: 0, bookedBy: { x: 2 } }), stock('hv3', FULL)],
      { why: 'no device of class VGPU is free elsewhere (0 of 1)' },
    ],
  ])(
    'looks for a cold migration target for a server with a passthrough device (the migration %s)',
    (_, others, devices, place) => {
      expect(ask(others, devices)).toEqual({ a: place });
    },
  );

  it('moves a server only to a hypervisor with a matching device', () => {
    const others = [hypervisor('hv2'), hypervisor('hv3')];
    const devices = [
      stock('hv2', { traits: ['CUSTOM_A40'] }),
      stock('hv3', { traits: ['CUSTOM_A100', 'HW_GPU'] }),
    ];

    expect(ask(others, devices, { traits: ['CUSTOM_A100'] })).toEqual({ a: { to: 'hv3' } });
  });

  it('uses a hypervisor that is about to be drained only as a last resort', () => {
    const others = [hypervisor('hv2'), hypervisor('hv3', { used: size(64) })];
    const devices = [stock('hv2'), stock('hv3')];

    expect(ask(others, devices)).toEqual({ a: { to: 'hv2' } });
    expect(ask(others, devices, { preferences: preferring({ pending: new Set(['hv2']) }) })).toEqual({
      a: { to: 'hv3' },
    });
    expect(ask(others, devices, { preferences: preferring({ pending: new Set(['hv2', 'hv3']) }) })).toEqual({
      a: { to: 'hv2' },
    });
  });

  it('exceeds physical memory only if no other hypervisor has the device', () => {
    const overcommitting = hypervisor('hv2', { used: size(60), physicalRamMb: size(64).ramMb });
    const others = [overcommitting, hypervisor('hv3', { used: size(64), physicalRamMb: size(128).ramMb })];
    const preferences = preferring({ pending: new Set(['hv3']) });

    expect(ask(others, [stock('hv2'), stock('hv3')], { preferences })).toEqual({ a: { to: 'hv3' } });
    expect(ask(others, [stock('hv2')], { preferences })).toEqual({ a: { to: 'hv2' } });
  });

  it('avoids a stopped kernel, and leaves it to the drain to refuse the only free device there', () => {
    const others = [hypervisor('hv2'), hypervisor('hv3', { used: size(64) })];
    const preferences = preferring({
      stoppedKernels: { hv2: { kernel: '6.1.0-28', hasHarmedArrivals: true } },
    });

    expect(ask(others, [stock('hv2'), stock('hv3')], { preferences })).toEqual({ a: { to: 'hv3' } });
    expect(ask(others, [stock('hv2')], { preferences })).toEqual({ a: { to: 'hv2' } });
  });

  it('applies the normal placement rules to a server with a passthrough device', () => {
    const reach = { ...ANYWHERE, cellPrefixes: ['cell-'] };
    const others = [hypervisor('hv2', { aggregates: ['cell-2'] })];
    const from = hypervisor('hv1', { aggregates: ['cell-1'] });

    expect(ask(others, [stock('hv2')], { reach, from })).toEqual({
      a: { why: 'no device of class VGPU is free elsewhere (0 of 0)' },
    });
  });

  it('finds no target if Placement does not track the device of the server', () => {
    expect(ask([hypervisor('hv2')], [stock('hv2')], { held: {} })).toEqual({
      a: {
        why: 'Placement does not track the device of this server, so Nightshift cannot find a free one elsewhere',
      },
    });
  });
});

describe('several servers', () => {
  it('never assigns the same free device to two servers', () => {
    const servers = [A, B];

    expect(ask([hypervisor('hv2')], [stock('hv2')], { servers })).toEqual({
      a: { to: 'hv2' },
      b: { why: 'no device of class VGPU is free elsewhere (0 of 1)' },
    });
    expect(
      ask([hypervisor('hv2')], [stock('hv2'), stock('hv2', { provider: 'second' })], { servers }),
    ).toEqual({
      a: { to: 'hv2' },
      b: { to: 'hv2' },
    });
  });

  it('never assigns the same free capacity to two servers with devices', () => {
    const cramped = hypervisor('hv2', { used: size(116) });
    const devices = [stock('hv2', { capacity: 2 })];

    expect(ask([cramped], devices, { servers: [A, B] })).toMatchObject({
      a: { to: 'hv2' },
      b: { why: expect.stringContaining('is free on hv2, but no other hypervisor has') },
    });
  });
});

it('requires one hypervisor that has all the devices that a server needs', () => {
  const others = [hypervisor('hv2'), hypervisor('hv3')];
  const one = (on: string, n: number) => stock(on, { provider: `${on} ${n}` });

  expect(ask(others, [one('hv2', 1), one('hv3', 1)], { held: { a: 2 } })).toEqual({
    a: {
      why: 'no other hypervisor has enough free devices: 2 devices of class VGPU (2 of 2 free in total)',
    },
  });
  expect(ask(others, [one('hv2', 1), one('hv3', 1), one('hv3', 2)], { held: { a: 2 } })).toEqual({
    a: { to: 'hv3' },
  });
});
