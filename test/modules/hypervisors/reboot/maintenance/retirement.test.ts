/** The rules of a retirement: how and when each server moves, when a host is ready or patched, and what owners hear. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../../src/common/time/window.ts';
import type { DataFinding } from '../../../../../src/modules/hypervisors/names/data-finding.ts';
import {
  NEVER,
  type OutageRequest,
  type ServerFate,
} from '../../../../../src/modules/hypervisors/names/outage-plan.ts';
import { findOutageEntry } from '../../../../../src/modules/hypervisors/notices/outages/outage-entry.ts';
import {
  allowsWay,
  LIVE_ONLY,
} from '../../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import { listDueBeforeRetirement } from '../../../../../src/modules/hypervisors/planner/due-before-retirement.ts';
import type { CheckingClients } from '../../../../../src/modules/hypervisors/reboot/boot-checks/steps/verify-host.ts';
import { findReturnTime } from '../../../../../src/modules/hypervisors/reboot/maintenance/due.ts';
import { judgeHost } from '../../../../../src/modules/hypervisors/reboot/maintenance/judge-host.ts';
import {
  type OutageInput,
  planOutage,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/plan/plan-outage.ts';
import { findFinalTimes } from '../../../../../src/modules/hypervisors/reboot/maintenance/plan/schedule-moves.ts';
import { findBootedHosts } from '../../../../../src/modules/hypervisors/reboot/maintenance/steps/find-booted.ts';
import { maintenanceReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type {
  MaintainedHost,
  MaintainedServer,
  Maintenance,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import type { DeviceStock, Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server } from '../../../../support/builders.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';
import { NONE_AVOIDED, rulesWith } from '../../../../support/plan-input.ts';
import { upTo } from '../../../../support/property-runs.ts';

const at = (day: number, time: string) => Date.parse(`2027-01-${day}T${time}Z`);
const [NOW, DATE] = [at(11, '12:00'), at(29, '00:00')];
const [FIRST_NIGHT, LAST_NIGHT] = [at(11, '22:00'), at(27, '22:00')];
const SWITCHES = { stopServers: true, ignoreLimits: false, outsideWindow: false };
const RULES = rulesWith({ mbPerSecond: 1000 });
const GPU = { pinned: 'PCI device of class gpu' };
const OFF = { status: 'SHUTOFF' };
const policy = (value: string) => ({ metadata: { 'nightshift:drain': value } });

function vm(name: string, gib: number, more: Partial<Server> = {}): Server {
  return server(name, 'old1', { size: { ramMb: gib * 1024, vcpus: 1, diskGb: 0 }, ...more });
}

/** An Intel host has room for 16 GiB, and an AMD host for 128 GiB. */
function plan(
  servers: readonly Server[],
  request: Partial<OutageRequest> = {},
  more: Partial<OutageInput> = {},
) {
  const host = (name: string, vendor: string, gib: number) =>
    hypervisor(name, {
      capacity: { ramMb: gib * 1024, vcpus: 999, diskGb: 999 },
      used: { ramMb: 0, vcpus: 0, diskGb: 0 },
      cpuInfo: { vendor, model: vendor, features: [vendor] },
      traits: [vendor === 'AMD' ? 'HW_CPU_X86_SVM' : 'HW_CPU_X86_VMX'],
    });
  const hypervisors = [
    host('old1', 'Intel', 999),
    host('old2', 'Intel', 999),
    host('intel', 'Intel', 16),
    host('amd', 'AMD', 128),
  ];
  return planOutage({
    request: {
      name: 'old',
      hosts: ['old1', 'old2'],
      from: DATE,
      until: NEVER,
      isFinal: true,
      ...SWITCHES,
      ...request,
    },
    others: [],
    fleet: { takenAt: '', hypervisors, servers, groups: [] },
    policy: RULES,
    preferences: { ...RULES, ...NONE_AVOIDED, pending: new Set() },
    headroom: { hypervisors: 0, pools: [] },
    speeds: { rules: RULES, measured: {} },
    encrypted: [],
    now: NOW,
    noticeHours: 48,
    parallel: { hypervisors: 1, perZone: 1, perRack: 1, servers: 1, links: [] },
    rackPrefixes: [],
    window: {
      name: 'nightly',
      zone: 'UTC',
      times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
    },
    ...more,
  });
}

describe('the plan', () => {
  const restart = { kind: 'moves', way: 'restart', to: 'amd', at: LAST_NIGHT, cpu: 'AMD' } as const;
  const left = (ban: string) => ({ kind: 'left-to-you', ban });

  it.for<[string, Server, object, Partial<OutageRequest>?]>([
    ['moves a server live in the first night', vm('a', 8), { to: 'intel', way: undefined, at: FIRST_NIGHT }],
    ['moves a stopped server in the first night', vm('a', 32, OFF), { way: 'stopped', at: FIRST_NIGHT }],
    ['restarts a server that needs another CPU in the last nights', vm('a', 32), restart],
    ['restarts a server that prefers that', vm('a', 8, policy('stop')), { way: 'restart', at: LAST_NIGHT }],
    ['restarts a server that has failed to move live', vm('a', 8), { way: 'restart' }, { givenUp: ['a'] }],
    ['keeps an announced night', vm('a', 32), { at: at(28, '22:00') }, { restartAt: { a: at(28, '22:00') } }],
    ['waits for the end of the notice', vm('a', 32), { at: at(13, '22:00') }, { from: at(14, '12:00') }],
    ['leaves a server without permission', vm('a', 32), left('no-permission'), { stopServers: false }],
    [
      'leaves a server without time for its notice',
      vm('a', 32),
      left('no-notice'),
      { from: at(13, '12:00') },
    ],
    ['leaves a locked server', vm('a', 32, { locked: true }), left('locked')],
    [
      'leaves a stopped server with the policy never',
      vm('a', 8, { ...OFF, ...policy('never') }),
      left('policy-never'),
    ],
    ['leaves a suspended server', vm('a', 8, { status: 'SUSPENDED' }), left('not-active')],
    ['leaves a server that fits nowhere', vm('a', 200), left('no-target')],
    ['leaves a server whose device is not tracked', vm('a', 8, GPU), left('no-target')],
    [
      'leaves a server that Nova does not migrate',
      vm('a', 8, { ...GPU, coldMigration: 'refused' }),
      left('cold-refused'),
    ],
    [
      'leaves a server whose cold migration keeps failing',
      vm('a', 32),
      left('cold-failed'),
      { givenUpCold: ['a'] },
    ],
  ])('%s', ([, one, fate, request]) => {
    expect(plan([one], request).servers[0]!.fate).toMatchObject(fate);
  });

  it('gives one free device to only one of the servers of two hosts', () => {
    const stock = (name: string, bookedBy: DeviceStock['bookedBy']): DeviceStock => ({
      hypervisor: name,
      provider: name,
      resourceClass: 'PGPU',
      traits: [],
      capacity: 1,
      bookedBy,
    });
    const devices = [stock('old1', { a: 1 }), stock('old2', { b: 1 }), stock('amd', {})];
    const { servers } = plan([vm('a', 8, GPU), vm('b', 8, { ...GPU, hypervisor: 'old2' })], {}, { devices });

    expect(servers.map(({ fate }) => fate)).toMatchObject([restart, left('no-target')]);
  });

  it.for<[string, Partial<OutageRequest>, string[]]>([
    ['accepts a date that leaves time', {}, []],
    ['refuses a restart without permission', { stopServers: false }, ['no-permission']],
    ['refuses a date before the first window', { from: at(11, '20:00') }, ['no-window', 'no-notice']],
    ['accepts a short notice on request', { from: at(12, '12:00'), ignoreLimits: true }, []],
  ])('%s', ([, request, codes]) => {
    expect(plan([vm('a', 8), vm('b', 32)], request).refusals.map(({ code }) => code)).toEqual(codes);
  });

  it.for([
    [undefined, []],
    [true, ['in-maintenance']],
  ] as const)('overlaps an outage, but not another retirement (%s)', ([isFinal, codes]) => {
    const period = { closeAt: NOW, until: DATE };
    const other = {
      name: 'b',
      hosts: ['old1'],
      from: DATE,
      until: DATE,
      reason: '',
      period,
      isFinal,
      moving: [],
    };

    expect(plan([], {}, { others: [other] }).refusals.map(({ code }) => code)).toEqual(codes);
  });

  it('shuts nothing down, overfills no target, and restarts only between the notice and the date', async () => {
    const kinds = fc.constantFrom({}, OFF, { locked: true }, policy('cold'), { hypervisor: 'old2' });
    const servers = fc.array(fc.tuple(fc.integer({ min: 1, max: 64 }), kinds), { maxLength: 12 });
    await fc.assert(
      fc.property(servers, fc.integer({ min: 1, max: 400 }), (drawn, hours) => {
        const from = NOW + hours * HOUR_MS;
        const planned = plan(
          drawn.map(([gib, more], i) => vm(`s${i}`, gib, more)),
          { from },
        ).servers;
        const free: Record<string, number> = { intel: 16 * 1024, amd: 128 * 1024 };
        expect(planned).toHaveLength(drawn.length);
        for (const { fate, ramMb } of planned) {
          expect(['moves', 'left-to-you']).toContain(fate.kind);
          if (fate.kind !== 'moves') continue;
          free[fate.to]! -= ramMb;
          expect(free[fate.to]).toBeGreaterThanOrEqual(0);
          expect(fate.way !== 'restart' || (NOW + 48 * HOUR_MS <= fate.at && fate.at < from)).toBe(true);
        }
      }),
      { numRuns: upTo(300) },
    );
  });
});

const RESTART: ServerFate = { kind: 'moves', to: 'amd', at: LAST_NIGHT, way: 'restart' };
const LOCKED: ServerFate = { kind: 'left-to-you', cause: { code: 'locked' }, ban: 'locked' };

function retirement(host: Partial<MaintainedHost> = {}, a: Partial<MaintainedServer> = {}): Maintenance {
  return {
    ...maintenanceRow('old1', {}, { run: 'retire', reason: 'Too old', until: NEVER }),
    outage: { ...findFinalTimes(NOW), ...SWITCHES, from: DATE, isFinal: true, commands: [] },
    hosts: { old1: { stage: 'draining', ...host } },
    servers: { a: { name: 'a', host: 'old1', ramMb: 1, fate: RESTART, restartAt: LAST_NIGHT, ...a } },
  };
}

describe('a retiring host', () => {
  it.for<[string, DataFinding[], string]>([
    ['is ready without data', [], 'ready'],
    ['is ready with Ceph, which is only reported', [{ kind: 'services', names: ['ceph-osd'] }], 'ready'],
    ['is not ready with a domain', [{ kind: 'domains', names: ['instance-1'], explained: 0 }], 'draining'],
    ['is not ready without an answer', [{ kind: 'no-answer', why: 'timeout' }], 'draining'],
    ['is not ready if libvirt cannot be asked', [{ kind: 'no-access', lacks: 'sudo-rule' }], 'draining'],
  ])('%s', ([, data, stage]) => {
    expect(judgeHost(retirement(), 'old1', { kind: 'vacated', data }, NOW)).toMatchObject({
      update: { stage },
    });
  });

  it('is not even asked for its boot while the clocks disagree, because a boot would return it', async () => {
    const host = vi.fn();
    const clients = { host } as unknown as CheckingClients;

    expect(await findBootedHosts(clients, retirement({ stage: 'ready' }), AbortSignal.any([]))).toEqual([]);
    expect(host).not.toHaveBeenCalled();
  });

  it('is never due back by itself', () => {
    for (const now of [NOW, DATE + 999 * DAY_MS])
      expect(findReturnTime(retirement({ stage: 'ready' }), 'old1', now)).toBeUndefined();
  });

  it.for<[string, ServerFate, Partial<Server>, number | undefined, string[]]>([
    ['is patched if a guest moves after its deadline', RESTART, {}, at(20, '00:00'), ['old1']],
    ['is patched if a guest stays', LOCKED, {}, DATE + DAY_MS, ['old1']],
    ['is not patched if it is empty by then', RESTART, {}, DATE, []],
    ['is not patched for a stopped server', LOCKED, OFF, NOW, []],
    ['is not patched without a deadline', LOCKED, {}, undefined, []],
  ])('%s', ([, fate, more, dueAt, expected]) => {
    const hypervisors = [hypervisor('old1', { disabled: maintenanceReason('retire', 'Too old') })];
    const urgencies = { old1: { dueAt } };
    const fleet = { hypervisors, servers: [vm('a', 8, more)] };

    expect(listDueBeforeRetirement([retirement({}, { fate })], fleet, urgencies)).toEqual(expected);
  });
});

it.for<[string, Partial<Server>, true | undefined, boolean]>([
  ['allows the cold migration of a server with a GPU', GPU, true, true],
  ['does not allow that of a server that has been locked since', { locked: true }, true, false],
  ['does not allow that of a server with the policy never', policy('never'), true, false],
  ['is not replaced by that of an outage', GPU, undefined, false],
])('the notice of a retirement %s', ([, more, isForGood, expected]) => {
  const agreed = { a: { by: 'notice', isForGood } } as const;

  expect(allowsWay(vm('a', 8, more), { ...LIVE_ONLY, agreed }, 'cold')).toBe(expected);
});

describe('an owner', () => {
  const notice = { kind: 'outage', how: 'move', from: LAST_NIGHT, until: DATE, reason: 'Too old' } as const;
  const told = { ...notice, server: { id: 'a', name: 'a' } };
  const moved = { end: { kind: 'moved', at: NOW } } as const;

  it.for<[string, Maintenance, object, number?]>([
    [
      'keeps her night if the plan slips',
      retirement({}, { fate: { ...RESTART, at: DATE - 1 } }),
      { ...notice, isRenewed: false },
    ],
    ['keeps her notice while the server cannot move', retirement({}, { fate: LOCKED }), notice],
    [
      'hears of a new night',
      retirement({}, { restartAt: FIRST_NIGHT }),
      { from: FIRST_NIGHT, isRenewed: true },
    ],
    ['hears of the restart', retirement({}, { ...moved, restartedAt: NOW }), { kind: 'running-again' }],
    ['hears of a move without one', retirement({}, moved), { how: 'moved-without-restart' }],
    ['hears that it is called off', retirement({ stage: 'back' }), { how: 'stays' }],
    [
      'hears on the date that the server has stayed',
      retirement({}, { fate: LOCKED }),
      { how: 'stays' },
      DATE,
    ],
  ])('%s', ([, row, entry, now = NOW]) => {
    expect(findOutageEntry(row, 'a', told, now)).toMatchObject(entry);
  });

  it('hears nothing of a server that is not restarted', () => {
    const live = { fate: { kind: 'moves', to: 'intel', at: NOW }, restartAt: undefined } as const;
    const entries = [live, { ...live, ...moved }, { fate: LOCKED }].map((one) =>
      findOutageEntry(retirement({}, one), 'a', undefined, NOW),
    );

    expect(entries).toEqual([undefined, undefined, undefined]);
  });
});
