/** When a second drain may overlap the first, enforced separately by the scheduler and its checker. */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { parallelRulesOf } from '../../../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { migrationQueues } from '../../../../../src/modules/hypervisors/drain/migration-queues.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import { checkParallelDrain } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-check.ts';
import { nextDrain } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-scheduler.ts';
import type { ParallelState } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-state.ts';
import type { Fleet, Hypervisor } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { group, hypervisor, server, size } from '../../../../support/builders.ts';
import { ModelCampaign } from '../../../../support/campaigns/model-campaign.ts';
import { NONE_AVOIDED } from '../../../../support/plan-input.ts';

interface Change extends Partial<Pick<Fleet, 'groups' | 'servers'>> {
  readonly hosts?: Record<string, Partial<Hypervisor>>;
  readonly parallel?: object;
  readonly options?: object;
  readonly state?: Partial<ParallelState>;
}

const Options = z.object(campaignSettings);
const links = ['the network', 'the link of room', 'the uplink of rack-1'];
const FIRST = { name: 'hv1', moves: { a: 'room' }, stops: [], atOnce: 1, links };
const SECOND = { ...FIRST, name: 'hv2', moves: { b: 'room' } };
const RACK = { aggregates: ['rack-1'] };
const [A, B] = [server('a', 'hv1'), server('b', 'hv2')];

/** hv1 is being drained to `room`, and hv2 is next. */
function situation({ hosts, parallel, options, state, servers = [A, B], groups = [] }: Change) {
  const hypervisors = Object.entries({ hv1: {}, hv2: {}, room: {}, ...hosts }).map(([name, more]) =>
    hypervisor(name, more),
  );
  const fleet = { takenAt: '', hypervisors, servers, groups };
  return [
    {
      fleet,
      underWay: [FIRST],
      failed: [],
      attempted: [],
      pending: new Set<string>(),
      avoided: NONE_AVOIDED,
      ...state,
    },
    parallelRulesOf({
      options: Options.parse({ parallel: { hypervisors: 2, perZone: 2, ...parallel }, ...options }),
    }),
  ] as const;
}

describe('a second drain in parallel', () => {
  it.each([
    [128, { is: 'parallel' }],
    [72, { is: 'wait', why: expect.stringContaining('beyond their physical memory') }],
  ])('starts only if it keeps within the physical memory of its target, which has %i GiB', (gib, next) => {
    const change = { hosts: { room: { used: size(60), physicalRamMb: gib * 1024 } } };

    expect(nextDrain(['hv2'], ...situation(change))).toMatchObject(next);
  });

  it.each<[objection: string, reason: string, change: Change]>([
    [
      'room lacks memory',
      'no other hypervisor has',
      { hosts: { room: { used: { ...size(116), vcpus: 0 } } } },
    ],
    ['room is out of service', 'no other hypervisor has', { hosts: { room: { up: false } } }],
    ['b must stay in zone nova', 'Other zones have room', { hosts: { room: { zone: 'far' } } }],
    [
      'another cell',
      'not in cell1',
      { hosts: { hv2: { aggregates: ['cell1'] } }, options: { cellPrefixes: ['cell'] } },
    ],
    ['no headroom', 'no headroom', { options: { headroom: { hypervisors: 1 } } }],
    ['c has no target', 'is locked', { servers: [A, B, server('c', 'hv2', { locked: true })] }],
    [
      'being migrated to hv2',
      'moving servers to it',
      { state: { underWay: [{ ...FIRST, moves: { a: 'hv2' } }] } },
    ],
    [
      'db does not allow b',
      'server group db',
      { servers: [A, B, server('c', 'room')], groups: [group('db', ['b', 'c'])] },
    ],
    [
      'would affect server group db',
      'by the drain of hv1',
      { groups: [group('db', ['a', 'b'], { policy: 'soft-anti-affinity' })] },
    ],
    [
      'would affect cluster k8s',
      'by the drain of hv1',
      {
        servers: [{ ...A, status: 'SHUTOFF' }, B].map((one) => ({
          ...one,
          metadata: { 'nightshift:cluster': 'k8s' },
        })),
        state: { underWay: [{ ...FIRST, moves: {}, stops: ['a'] }] },
      },
    ],
    [
      '3 hypervisors would be out',
      'parallel.hypervisors',
      { hosts: { dead: { up: false } }, state: { failed: ['dead'] } },
    ],
    ['of zone nova', 'parallel.perZone', { parallel: { perZone: 1 } }],
    ['of rack-1 would be out', 'parallel.perRack', { hosts: { hv1: RACK, hv2: RACK } }],
    ['too many zones', 'parallel.zones', { hosts: { hv1: { zone: 'far' } }, parallel: { zones: 1 } }],
    [
      'the budget of nova',
      'the budget of 2',
      { options: { budgets: [{ per: 'zone', atMost: 2 }] }, state: { attempted: ['room'] } },
    ],
    ['the network would carry 2', 'network links', { parallel: { migrations: 1 } }],
    ['the link of room would carry 2', 'network links', { parallel: { perTarget: 1 } }],
    [
      'rack-1 would carry 2',
      'network links',
      { hosts: { room: RACK }, parallel: { links: [{ prefix: 'rack-', migrations: 1 }] } },
    ],
  ])(
    'the scheduler and its independent validator both reject a second parallel drain, with a reason that contains "%s"',
    (objection, reason, change) => {
      const next = nextDrain(['hv2'], ...situation(change));

      expect(checkParallelDrain(SECOND, ...situation(change)).join()).toContain(objection);
      expect(next).toMatchObject({ why: expect.stringContaining(reason) });
      expect(next).toMatchObject({ why: expect.not.stringContaining('checker') });
    },
  );

  it('lets a second drain use the network as soon as the servers of the first drain have been migrated', () => {
    const change = { parallel: { migrations: 1 }, servers: [server('a', 'room'), B] };

    expect(nextDrain(['hv2'], ...situation(change))).toMatchObject({
      drain: { ...SECOND, links: ['the network'] },
    });
  });

  it("prefers an already rebooted migration target that shares the source's host aggregates, even if another target is fuller", () => {
    const hosts = { gpu: { aggregates: ['gpu'], used: size(64) }, rebooted: {} };
    const next = nextDrain(['hv2'], ...situation({ hosts, state: { pending: new Set(['room']) } }));

    expect(next).toMatchObject({ drain: { moves: { b: 'rebooted' } } });
  });

  it('with moveOnce, migrates servers to a rebooted hypervisor in another aggregate rather than to one that still needs a reboot', () => {
    const hosts = { hv1: { up: false }, other: { aggregates: ['other'] } };
    const state = { underWay: [], pending: new Set(['room']) };
    const next = nextDrain(['hv2'], ...situation({ hosts, state, parallel: { moveOnce: true } }));

    expect(next).toMatchObject({ drain: { moves: { b: 'other' } } });
  });
});

describe('spare capacity on hypervisors with a newer CPU', () => {
  const OLD = { traits: ['HW_CPU_X86_AVX2'] };
  const NEW = { traits: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'] };

  it('uses hypervisors with a newer CPU as the last choice of target', () => {
    const hosts = { hv2: OLD, room: { ...NEW, used: size(64) }, old: OLD };

    expect(nextDrain(['hv2'], ...situation({ hosts }))).toMatchObject({ drain: { moves: { b: 'old' } } });
  });

  it.each([
    ['beside another drain, it waits', [FIRST], { is: 'wait', why: expect.stringContaining('moveOnce') }],
    ['alone, it moves the server twice', [], { drain: { moves: { b: 'old' } } }],
  ])('does not take it just to move once: %s', (_, underWay, next) => {
    const hosts = { hv1: { ...NEW, up: false }, hv2: OLD, room: NEW, old: OLD };
    const state = { underWay, pending: new Set(['hv2', 'old']) };

    expect(nextDrain(['hv2'], ...situation({ hosts, state, parallel: { moveOnce: true } }))).toMatchObject(
      next,
    );
  });

  it.each([
    ['nova', 'wait'],
    ['far', 'parallel'],
  ])(
    'keeps the room for the next round only if waiting frees other room (drain in zone %s: "%s")',
    (zone, is) => {
      const change = {
        hosts: { hv1: { ...OLD, zone }, hv2: OLD, hv3: { ...NEW, used: size(124) }, room: NEW },
        servers: [server('b', 'hv2', { size: size(8) }), server('c', 'hv3', { size: size(124) })],
      };

      expect(nextDrain(['hv2'], ...situation(change))).toMatchObject({ is });
    },
  );

  // hv3 cannot start yet, because its zone is at the limit. `room` has 120 GiB left.
  it.each([
    [112, true, 'parallel'],
    [116, true, 'wait'],
    [112, false, 'parallel'],
    [116, false, 'wait'],
  ])(
    'reserves hypervisors with newer CPUs for the servers that need them (%i GiB in use, moveOnce: %s, expected: "%s")',
    (gib, moveOnce, is) => {
      const change = {
        hosts: { hv1: { ...NEW, zone: 'busy' }, hv2: OLD, hv3: { ...NEW, zone: 'busy' }, room: NEW },
        servers: [
          server('a', 'hv1', { size: size(8) }),
          server('b', 'hv2', { size: size(8) }),
          server('c', 'hv3', { size: size(gib), zone: null }),
        ],
        parallel: { perZone: 1, moveOnce },
        state: { pending: new Set(['hv1', 'hv2', 'hv3']) },
      };

      expect(nextDrain(['hv3', 'hv2'], ...situation(change))).toMatchObject({ is });
    },
  );
});

it('the validator of parallel drains imports only types from the scheduler, so that it stays independent', () => {
  const source = readFileSync(
    new URL('../../../../../src/modules/hypervisors/planner/parallel/parallel-check.ts', import.meta.url),
    'utf8',
  );

  expect(source).not.toMatch(/^import (?!type )/m);
});

it('puts indirectly related servers into the same migration queue, and begins with that queue and then the largest', () => {
  const guests = [
    { ramMb: 1, groups: ['db'] },
    { ramMb: 2, cluster: 'k8s' },
    { ramMb: 3, groups: ['db'], cluster: 'k8s' },
    { ramMb: 4 },
    { ramMb: 9 },
  ].map((guest) => ({ diskGb: 0, cluster: null, ...guest }));

  expect(migrationQueues(guests).map((queue) => queue.map(({ ramMb }) => ramMb))).toEqual([
    [3, 1, 2],
    [9],
    [4],
  ]);
});

it('violates no scheduling rule in randomised campaigns with injected faults', () => {
  const played = Array.from({ length: 50 }, (_, seed) => new ModelCampaign(seed).play());

  expect(played.flatMap(({ audit }) => [...audit.violations])).toEqual([]);
  expect(played.filter(({ counts }) => counts.besideOthers > 0).length).toBeGreaterThan(30);
});
