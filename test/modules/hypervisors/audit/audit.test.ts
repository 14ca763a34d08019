/** What the cloud audit reports and what it ignores, and the repair that it suggests for each finding. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { EpochMs } from '../../../../src/common/time/instant.ts';
import { auditCloud, listUncheckedKinds } from '../../../../src/modules/hypervisors/audit/audit.ts';
import type { AuditKind } from '../../../../src/modules/hypervisors/audit/audit-finding.ts';
import type { AuditInput } from '../../../../src/modules/hypervisors/audit/audit-input.ts';
import { LIVE_ONLY } from '../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import type { RebootRecord } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import type { Fleet, Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { group, hypervisor, needsNone, needsReboot, server, size } from '../../../support/builders.ts';

const NOW = '2026-11-24T07:00:00.000Z';
const DAY_MS = 86_400_000;

/** Defaults: a healthy cloud of two hypervisors without servers. */
type Asked = Partial<Omit<AuditInput, 'fleet'>> & { readonly fleet?: Partial<Fleet> };

function ago(ms: number): EpochMs {
  return Date.parse(NOW) - ms;
}

function question({ fleet, ...more }: Asked = {}): AuditInput {
  const hypervisors = [hypervisor('hv1'), hypervisor('hv2')];
  return {
    fleetReadAt: Date.parse(NOW),
    needs: {},
    orphanedAllocations: [],
    resizedAt: {},
    migrationUpdatedAt: {},
    policy: LIVE_ONLY,
    reboots: {},
    ended: [],
    waiting: {},
    claims: {},
    orphanedHypervisors: [],
    reserved: {},
    ...more,
    fleet: { takenAt: NOW, hypervisors, servers: [], groups: [], ...fleet },
  };
}

function record(verdict: RebootRecord['verdict']): RebootRecord {
  return {
    at: ago(DAY_MS),
    verdict,
    why: 'web-1 is stuck',
    kernel: '',
    run: 'r~hv1',
    took: [],
  };
}

function servers(...some: Server[]): Asked {
  return { fleet: { servers: some } };
}

function hypervisors(...some: Hypervisor[]): Asked {
  return { fleet: { hypervisors: some } };
}

const full = { used: { ramMb: 125 * 1024, vcpus: 30, diskGb: 10 } };

it.each<[kind: AuditKind, what: string, asked: Asked, subject: string, why: RegExp]>([
  [
    'cell down',
    'servers that Nova cannot see',
    servers(server('a', '', { status: 'UNKNOWN' })),
    'a cell',
    /cannot see 1 server/,
  ],
  [
    'error',
    'a server in ERROR on a hypervisor',
    servers(server('a', 'hv1', { status: 'ERROR' })),
    'a a…',
    /on hv1, where it may still be running \(project alpha\)/,
  ],
  [
    'error',
    'a server in ERROR that never ran',
    servers(server('a', '', { status: 'ERROR' })),
    'a a…',
    /never scheduled/,
  ],
  [
    'orphan',
    'a leftover allocation',
    {
      orphanedAllocations: [
        { hypervisor: 'hv1', consumer: 'x', resources: '2 VCPU', why: 'x, which is gone', repair: 'r' },
      ],
    },
    'x on hv1',
    /^Placement has 2 VCPU allocated for x, which is gone$/,
  ],
  [
    'resize',
    'a resize that has been unconfirmed for more than a day',
    { ...servers(server('a', 'hv1', { status: 'VERIFY_RESIZE' })), resizedAt: { a: ago(DAY_MS) } },
    'a a…',
    /uses resources on both hv1 and its previous hypervisor/,
  ],
  [
    'down',
    'a compute service that is down',
    hypervisors(hypervisor('hv1', { up: false })),
    'hv1',
    /is not reporting to Nova/,
  ],
  [
    'overfull',
    'a hypervisor whose usage exceeds its capacity',
    {
      fleet: {
        hypervisors: [hypervisor('hv1', { used: { vcpus: 1, ramMb: 132_096, diskGb: 1 } })],
        servers: [],
      },
    },
    'hv1',
    /132096 of 131072 MEMORY_MB.* Raise the capacity for MEMORY_MB by at least 1024 /,
  ],
  ['undrained', 'a drain that failed', { reboots: { hv1: record('given back') } }, 'hv1', /^web-1 is stuck$/],
  [
    'untouchable',
    'servers that fit nowhere even with all hypervisors available',
    {
      fleet: {
        hypervisors: [hypervisor('hv1', full), hypervisor('hv2', full)],
        servers: [server('a', 'hv1')],
      },
    },
    'hv1',
    /its servers would not fit even if every other hypervisor were up and enabled\. No other hypervisor has /,
  ],
  [
    'untouchable',
    'a hard anti-affinity group that spans all hypervisors',
    {
      fleet: {
        servers: [server('a', 'hv1'), server('b', 'hv2', { status: 'SHUTOFF' })],
        groups: [group('db', ['a', 'b'])],
      },
    },
    'hv1',
    /Server group db needs 2 hypervisors, but only 1 would be left/,
  ],
  [
    'kernel',
    'a next kernel that cannot be determined',
    { needs: { hv1: { need: 'unclear', why: 'no image' } } },
    'hv1',
    /^no image$/,
  ],
  [
    'disabled',
    'a hypervisor that somebody else disabled',
    hypervisors(hypervisor('hv1', { disabled: 'disk swap' })),
    'hv1',
    /disabled by somebody else: "disk swap"/,
  ],
  [
    'disabled',
    'a hypervisor that Nightshift disabled',
    hypervisors(hypervisor('hv1', { disabled: 'nightshift r~hv1: reboot' })),
    'hv1',
    /disabled \(by nightshift r~hv1\)/,
  ],
  [
    'pinned',
    'servers that cannot move',
    servers(server('a', 'hv1', { pinned: 'PCI device' }), server('b', 'hv1', { pinned: 'PCI device' })),
    'hv1',
    /^2 servers cannot be migrated and will block a drain: a a… \(PCI device\) and b/,
  ],
  ['pinned', 'a locked server', servers(server('a', 'hv1', { locked: true })), 'hv1', /a a… \(locked\)/],
  ['pinned', 'a forgotten rescue', servers(server('a', 'hv1', { status: 'RESCUE' })), 'hv1', /rescue/],
  [
    'stuck',
    'a migration that Nova never finished',
    { ...servers(server('a', 'hv1', { status: 'MIGRATING' })), migrationUpdatedAt: { a: ago(DAY_MS) } },
    'a a…',
    /has not advanced/,
  ],
])('reports a finding of the kind "%s" for %s', (kind, _, asked, subject, why) => {
  const found = auditCloud(question(asked));

  expect(found.map((finding) => [finding.kind, finding.subject])).toEqual([[kind, subject]]);
  expect(found[0]?.why).toMatch(why);
});

describe('conditions that the audit ignores', () => {
  it.each<[string, Asked]>([
    ['a healthy cloud', servers(server('a', 'hv1'), server('b', 'hv2', { status: 'SHUTOFF' }))],
    [
      'a recent resize',
      { ...servers(server('a', 'hv1', { status: 'VERIFY_RESIZE' })), resizedAt: { a: ago(DAY_MS - 1) } },
    ],
    ['a hypervisor that was rebooted successfully', { reboots: { hv1: record('done') } }],
    [
      'a failed drain of a hypervisor that no longer needs a reboot',
      { reboots: { hv1: record('given back') }, needs: { hv1: needsNone() } },
    ],
    ['a failed drain of a hypervisor that was removed', { reboots: { hv9: record('given back') } }],
    [
      'servers that will fit once the other hypervisors are back',
      {
        fleet: {
          hypervisors: [hypervisor('hv1', full), hypervisor('hv2', full), hypervisor('hv3')],
          servers: [server('a', 'hv1', { size: size(8) })],
        },
      },
    ],
    ['next kernels that are known', { needs: { hv1: needsReboot(), hv2: needsNone() } }],
  ])('reports no finding for %s', (_, asked) => {
    expect(auditCloud(question(asked))).toEqual([]);
  });
});

it('skips the server checks while Nova cannot see some servers, and lists the skipped checks', () => {
  const asked = question({
    ...servers(server('a', 'hv1', { status: 'ERROR' }), server('b', '', { status: 'UNKNOWN' })),
    whyHostsUnchecked: 'askHosts=false',
  });

  expect(auditCloud(asked).map(({ kind }) => kind)).toEqual(['cell down']);
  expect(listUncheckedKinds(asked)).toEqual({
    error: 'a cell is down',
    orphan: 'a cell is down',
    resize: 'a cell is down',
    untouchable: 'a cell is down',
    pinned: 'a cell is down',
    stuck: 'a cell is down',
    kernel: 'askHosts=false',
  });
});

it('suggests a repair command where there is one, and otherwise says whom to ask', () => {
  const found = auditCloud(
    question({
      fleet: {
        hypervisors: [hypervisor('hv1', { disabled: 'disk' })],
        servers: [server('a', 'hv1', { status: 'VERIFY_RESIZE' }), server('b', 'hv1', { status: 'ERROR' })],
      },
      resizedAt: { a: ago(2 * DAY_MS) },
    }),
  );

  expect(found.map(({ kind, look, repair, first }) => [kind, look, repair ?? first])).toEqual([
    ['error', 'openstack server show b -c fault -c OS-EXT-STS:power_state', undefined],
    ['resize', undefined, 'openstack server resize confirm a'],
    ['disabled', undefined, expect.stringContaining('Ask the operator who disabled this hypervisor')],
  ]);
});

it.each([
  { run: 'is still running', ended: [], repair: undefined },
  { run: 'has ended', ended: ['r~hv1'], repair: expect.stringContaining('--enable') as string },
])(
  'suggests enabling a hypervisor only after the run that disabled it has ended (the run $run)',
  ({ ended, repair }) => {
    const asked = hypervisors(hypervisor('hv1', { disabled: 'nightshift r~hv1: reboot for a new kernel' }));

    const [found] = auditCloud({ ...question(asked), ended });

    expect([found?.look, found?.repair]).toEqual(['nightshift show r~hv1', repair]);
  },
);

const STATUSES = ['ACTIVE', 'SHUTOFF', 'ERROR', 'VERIFY_RESIZE', 'PAUSED'];
const someServer = fc.record({
  on: fc.constantFrom('hv1', 'hv2', 'hv3'),
  status: fc.constantFrom(...STATUSES),
  pinned: fc.boolean(),
});
const someHypervisor = fc.record({ up: fc.boolean(), disabled: fc.boolean(), unclear: fc.boolean() });

it('reports each problem once, most serious first, for any cloud', async () => {
  const cloud = fc.tuple(
    fc.array(someServer, { maxLength: 20 }),
    fc.array(someHypervisor, { minLength: 3, maxLength: 3 }),
  );
  await fc.assert(
    fc.property(cloud, ([some, hosts]) => {
      const names = ['hv1', 'hv2', 'hv3'];
      const placed = some.map(({ on, status, pinned }, n) =>
        server(`s${n}`, on, { status, ...(pinned && { pinned: 'PCI' }) }),
      );
      const fleet: Fleet = {
        takenAt: NOW,
        hypervisors: hosts.map(({ up, disabled }, n) =>
          hypervisor(names[n]!, { up, ...(disabled && { disabled: 'x' }) }),
        ),
        servers: placed,
        groups: [],
      };
      const needs = Object.fromEntries(
        hosts.map(({ unclear }, n) => [
          names[n]!,
          unclear ? ({ need: 'unclear', why: '?' } as const) : needsNone(),
        ]),
      );
      const resizedAt = Object.fromEntries(placed.map(({ id }) => [id, ago(3 * DAY_MS)]));

      const found = auditCloud(question({ fleet, needs, resizedAt }));

      const count = (kind: AuditKind) => found.filter((finding) => finding.kind === kind).length;
      const having = (status: string) => placed.filter((each) => each.status === status).length;
      expect(count('error')).toBe(having('ERROR'));
      expect(count('resize')).toBe(having('VERIFY_RESIZE'));
      expect(count('down')).toBe(hosts.filter(({ up }) => !up).length);
      expect(count('disabled')).toBe(hosts.filter(({ disabled }) => disabled).length);
      expect(count('kernel')).toBe(hosts.filter(({ unclear }) => unclear).length);
      const running = placed.filter(({ status, pinned }) => pinned && /ACTIVE|PAUSED/.test(status));
      expect(count('pinned')).toBe(new Set(running.map((each) => each.hypervisor)).size);
      const ids = found.map(({ kind, id }) => `${kind} ${id}`);
      expect(new Set(ids).size).toBe(ids.length);
      const order = ['error', 'resize', 'down', 'untouchable', 'kernel', 'disabled', 'pinned'];
      const ranks = found.map(({ kind }) => order.indexOf(kind));
      expect(ranks).toEqual(ranks.toSorted((a, b) => a - b));
    }),
  );
});
