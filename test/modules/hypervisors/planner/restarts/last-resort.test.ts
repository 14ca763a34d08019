/** Plans with the last resort: which servers are restarted in place, when, and which are left to an operator. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../../src/common/time/window.ts';
import { missingRoomSection } from '../../../../../src/modules/hypervisors/campaign/reports/missing-room.ts';
import { comingNights } from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-nights.ts';
import type { RestartStatus } from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-notices.ts';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import { checkOwnDrain } from '../../../../../src/modules/hypervisors/planner/check-drain.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlan } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { chooseClosures } from '../../../../../src/modules/hypervisors/planner/restarts/closures.ts';
import { NO_START_LIMITS } from '../../../../../src/modules/hypervisors/planner/start-limits.ts';
import { listRemovableObstacles } from '../../../../../src/modules/hypervisors/reboot/steps/tell-owners/find-requests.ts';
import { reservedReason } from '../../../../../src/modules/hypervisors/tables/reservations.ts';
import { size } from '../../../../support/builders.ts';
import { NEW, OLD, POLICY, question, type Site } from '../../support/plan-question.ts';
import { NEEDS_REBOOT, SEEN_AT, statusFromRows } from '../../support/stored-facts.ts';

type Load = Parameters<typeof question>[0];

const GPU = { pinned: 'PCI device of class gpu' };
const MOVES_LOCKED = { ...POLICY, allow: { ...POLICY.allow, locked: true } };
const TONIGHT: RestartStatus = {
  kind: 'announced',
  from: 0,
  until: 3 * DAY_MS,
  notifiedAt: '1969-12-29T00:00:00Z',
};

/** It is day 0, there is a campaign every day, and every hypervisor is due on day 7. */
function withDueDates(load: Load, site: Site = {}, statuses: Record<string, RestartStatus> = {}) {
  const urgencies = Object.fromEntries(Object.keys(load).map((name) => [name, { dueAt: 7 * DAY_MS }]));
  const lastResort = {
    noticeHours: 48,
    notifiesAt: 0,
    nights: comingNights([], undefined, 0),
    statuses,
  };
  return question(load, { urgencies, lastResort, ...site });
}

function plan(...given: Parameters<typeof withDueDates>): RebootPlan {
  return planReboots(withDueDates(...given));
}

function restartsTonight({ order }: RebootPlan): string[] {
  return order.flatMap(({ restarts = [] }) => restarts.map(({ id }) => id)).toSorted();
}

function announcedDays({ announcements = [] }: RebootPlan): Record<string, number> {
  return Object.fromEntries(announcements.map(({ id, from }) => [id, from / DAY_MS]));
}

function allAnnounced({ announcements = [] }: RebootPlan): Record<string, RestartStatus> {
  return Object.fromEntries(announcements.map(({ id }) => [id, TONIGHT]));
}

describe('GPU servers that were restarted recently', () => {
  const RINGS: Ring[] = [{ hypervisors: 2 }, { perKind: 2 }, 'all'];
  const lateOn = (day: number): RestartStatus => ({
    ...TONIGHT,
    from: day * DAY_MS,
    until: 14 * DAY_MS,
    isLate: true,
  });
  interface Given {
    readonly rings?: Ring[];
    readonly hosts?: Site['hosts'];
    readonly statuses?: Record<string, RestartStatus>;
    readonly days?: number[];
    readonly isRequired?: boolean;
  }

  it.each<[string, Given, Record<string, number>]>([
    ['two of a kind first, and the others in the next night', {}, { a: 9, b: 9, c: 10, d: 10 }],
    [
      'the same nights with a wave',
      { rings: RINGS.toSpliced(2, 0, { hypervisors: 10 }) },
      { a: 9, b: 9, c: 10, d: 10 },
    ],
    [
      'one night if no kind is larger than its ring',
      { hosts: { hv3: NEW, hv4: NEW } },
      { a: 10, b: 10, c: 10, d: 10 },
    ],
    [
      'one night without a ring of the kinds',
      { rings: [{ hypervisors: 2 }, 'all'] },
      { a: 11, b: 11, c: 11, d: 11 },
    ],
    [
      'the next night if others were given the first',
      { statuses: { c: lateOn(9), d: lateOn(9) } },
      { a: 10, b: 10 },
    ],
    [
      'the first night if others were given the next',
      { statuses: { a: lateOn(10), b: lateOn(10) } },
      { c: 9, d: 9 },
    ],
    [
      'no night that leaves fewer than two reserve nights',
      { rings: [{ perKind: 2 }, 'all'], days: [0, 2, 5, 7, 9, 12, 13, 14, 15] },
      { a: 7, b: 7, c: 9, d: 9 },
    ],
    ['the earliest night for a required fix', { isRequired: true }, { a: 2, b: 2, c: 2, d: 2 }],
  ])('get %s', (_, { rings = RINGS, hosts, statuses, days = [], isRequired }, dates) => {
    const load = { hv1: { a: 8 }, hv2: { b: 8 }, hv3: { c: 8 }, hv4: { d: 8 } };
    const due = { dueAt: 14 * DAY_MS, ...(!isRequired && { mayWait: true as const }) };
    const site = {
      hosts,
      servers: { a: GPU, b: GPU, c: GPU, d: GPU },
      urgencies: { hv1: due, hv2: due, hv3: due, hv4: due },
      startLimits: { ...NO_START_LIMITS, rings, ringDays: 0.9 },
    };
    const input = withDueDates(load, site, statuses);
    const nights = comingNights(
      days.map((day) => day * DAY_MS),
      undefined,
      0,
    );
    const lastResort = { ...input.lastResort!, nights, recentlyRestarted: ['a', 'b', 'c', 'd'] };

    expect(announcedDays(planReboots({ ...input, lastResort }))).toEqual(dates);
  });
});

describe('a server that cannot be migrated', () => {
  const load = { hv1: { a: 8, b: 8 }, hv2: { c: 8 }, hv3: {} };
  const servers = { a: GPU };

  it('is announced at once instead of being waited for, and restarted on its night', () => {
    const first = plan(load, { servers });
    expect(first).toMatchObject({
      waits: [],
      held: [{ name: 'hv1', reasons: [{ code: 'restart-planned' }] }],
      announcements: [{ id: 'a', cause: 'device', from: 2 * DAY_MS, lastChoice: 6 * DAY_MS }],
    });
    expect(restartsTonight(plan(load, { servers, limit: 2 }, allAnnounced(first)))).toEqual(['a']);
  });

  it('is announced if its migration keeps failing', () => {
    expect(plan(load, { policy: { ...POLICY, serversThatKeepFailing: ['b'] } }).announcements).toMatchObject([
      { id: 'b', cause: 'keeps-failing' },
    ]);
  });

  it.each<[string, Site]>([
    ['a due date', { urgencies: {} }],
    ['the option', { lastResort: undefined }],
  ])('is waited for without %s, whatever has been announced', (_, site) => {
    expect(
      plan(load, { servers, policy: { ...POLICY, waitDays: 7 }, ...site }, { a: TONIGHT }),
    ).toMatchObject({
      waits: [{ name: 'hv1' }],
      announcements: undefined,
    });
  });

  const member = { ...GPU, tags: ['db'] };
  it.each<[string, Site, string]>([
    ['is locked', { servers: { a: { ...GPU, locked: true } } }, 'protected'],
    ['is paused', { servers: { a: { ...GPU, status: 'PAUSED' } } }, 'protected'],
    ['is in ERROR', { servers: { a: { status: 'ERROR' } } }, 'protected'],
    ['has the policy never', { servers: { a: { metadata: { 'nightshift:drain': 'never' } } } }, 'protected'],
    [
      'is in a project with the policy never',
      { policy: { ...POLICY, projects: { alpha: 'never' } } },
      'protected',
    ],
    ['has a vTPM', { servers: { a: { pinned: 'vTPM' } } }, 'needs-secret'],
    ['runs Nightshift', { servers, policy: { ...POLICY, self: 'a' } }, 'runs-nightshift'],
    ['would stop with a member of its cluster', { servers: { a: member, b: member } }, 'cluster'],
    [
      'has a member that is down on a failed hypervisor',
      { servers: { a: member, c: { ...member, status: 'SHUTOFF' } }, hosts: { hv2: { disabled: 'failed' } } },
      'cluster',
    ],
  ])('is left to an operator if it %s', (_, site, code) => {
    const planned = plan(load, site, { a: TONIGHT, b: TONIGHT });
    expect([restartsTonight(planned), planned.waits, planned.announcements]).toEqual([[], [], []]);
    expect(planned.held[0]).toHaveProperty('reasons.0.facts.servers.0.bar.code', code);
  });

  it.each([
    [{ ...GPU, locked: true }, 'while it is locked', 'openstack server unlock a'],
    [{ ...GPU, metadata: { 'nightshift:drain': 'never' } }, '`never`', 'openstack server stop a'],
  ])('has a next step that works for %j', (a, words, command) => {
    const obstacle = {
      label: 'blocked',
      why: '',
      bootId: 'a',
      reasons: plan(load, { servers: { a } }).held[0]?.reasons ?? [],
      at: SEEN_AT,
    } as const;
    const seen = { at: SEEN_AT, up: true, aggregates: [], servers: 2, answer: NEEDS_REBOOT };

    expect(statusFromRows('hv1', { seen, obstacle }).obstacles).toMatchObject([
      { who: 'operator', nextStep: expect.stringContaining(words), actions: [{ command }] },
    ]);
  });

  it("gets a new notice if its neighbour's owner chooses a night that its own notice does not cover", () => {
    const statuses = { a: TONIGHT, b: { ...TONIGHT, from: 5 * DAY_MS, until: 6 * DAY_MS } };
    expect(announcedDays(plan(load, { servers: { a: GPU, b: GPU } }, statuses))).toEqual({ a: 5 });
  });

  it('gets a night that the limit leaves free', () => {
    expect(announcedDays(plan(load, { servers: { a: GPU, c: GPU }, limit: 1 }))).toEqual({ c: 2, a: 3 });
  });
});

it.each([
  [7, [2, 2, 3, 3, 4]],
  [4, [2, 2, 3, 3, 3]],
])(
  'announces only as many restarts as a window exclusions, but none after a due date on day %i',
  (dueDay, days) => {
    const names = ['a', 'b', 'c', 'd', 'e'];
    const byName = <T>(value: (name: string) => T) =>
      Object.fromEntries(names.map((name) => [name, value(name)]));
    // A reboot is assumed to take ten minutes.
    const times = { open: '00:00', startBy: '00:15', backBy: '01:00', days: WEEKDAYS, except: [] };
    const window = { name: 'short', zone: 'UTC', times };
    const planned = plan(
      byName((name) => ({ [name]: 8 })),
      {
        servers: byName(() => GPU),
        urgencies: byName(() => ({ dueAt: dueDay * DAY_MS })),
        startLimits: { ...NO_START_LIMITS, window },
        lastResort: {
          noticeHours: 48,
          notifiesAt: 0,
          statuses: {},
          nights: comingNights([], window, 0),
        },
      },
    );
    expect(Object.values(announcedDays(planned))).toEqual(days);
  },
);

it.each<[string, Site]>([
  ['it has no due date', { urgencies: {} }],
  ['one of its servers must not be restarted', { policy: { ...POLICY, self: 'b' } }],
])('leaves a hypervisor above its capacity to an operator if %s', (_, site) => {
  const undrainable = { hv1: { code: 'above-capacity', facts: { excess: [] } } } as const;
  const hosts = { hv1: { capacity: size(12) } };
  const { held } = plan(
    { hv1: { a: 8, b: 8 }, hv2: {} },
    { hosts, undrainable, ...site },
    { a: TONIGHT, b: TONIGHT },
  );
  expect(held).toMatchObject([{ name: 'hv1', reasons: [{ code: 'above-capacity' }] }]);
});

describe('a lack of room', () => {
  const load = { hv1: { a: 64, b: 16, c: 8, d: 8 }, hv2: { e: 64, f: 32 } };

  it.each([
    [14, ['a', 'e']],
    [7, ['a', 'b', 'c', 'e', 'f']],
    [4, ['a', 'b', 'c', 'e', 'f']],
    [3, ['a', 'b', 'c', 'd', 'e', 'f']],
  ])(
    'with %i days left, announces %j but restarts only the largest server of each hypervisor',
    (days, ids) => {
      const due = { dueAt: days * DAY_MS };
      const announced = allAnnounced(plan(load, { urgencies: { hv1: due, hv2: due } }));
      expect(Object.keys(announced).toSorted()).toEqual(ids);
      expect(restartsTonight(plan(load, {}, announced))).toEqual(['a', 'e']);
    },
  );

  it.each([
    [14, {}],
    [4, { c: 2 }],
  ])('with %i days left, gives a spare that lacks a notice the dates %j', (days, dates) => {
    const due = { dueAt: days * DAY_MS };
    const tomorrow = { ...TONIGHT, from: DAY_MS };
    const statuses = { a: tomorrow, b: tomorrow, e: tomorrow, f: tomorrow };

    const planned = plan(load, { urgencies: { hv1: due, hv2: due } }, statuses);

    expect(announcedDays(planned)).toEqual(dates);
    expect(planned.held[0]).toHaveProperty('reasons.0.facts.from', new Date(DAY_MS).toISOString());
  });

  it.each([
    [14, ['b', 'c', 'd']],
    [4, ['b', 'c', 'd', 'g']],
  ])('with %i days left, adds notices for %j once the first ones have proved too few', (days, ids) => {
    const shrunk = { hv1: { a: 40, b: 40, c: 4, d: 4, g: 4 }, hv2: { e: 80 } };
    const site = { urgencies: { hv1: { dueAt: days * DAY_MS } } };

    expect(Object.keys(announcedDays(plan(shrunk, site, { a: TONIGHT }))).toSorted()).toEqual(ids);
  });

  it.each<[string, Load, Record<string, number>]>([
    ['no other hypervisor needs its room', { hv1: { a: 64, b: 8 }, hv2: { e: 72 } }, { a: 11 }],
    ['another hypervisor needs its room', { hv1: { a: 48, b: 32 }, hv2: { e: 48, f: 32 } }, { a: 2, e: 2 }],
  ])('dates the restart of a recently restarted server if %s', (_, cloud, dates) => {
    const due = { dueAt: 14 * DAY_MS, mayWait: true } as const;
    const input = withDueDates(cloud, { urgencies: { hv1: due, hv2: due } });
    const lastResort = { ...input.lastResort!, recentlyRestarted: ['a'] };

    expect(announcedDays(planReboots({ ...input, lastResort }))).toMatchObject(dates);
  });

  it.each([
    [7, 2],
    [5, 3],
  ])('with %i days left, announces %i of nine small servers as spares', (days, spares) => {
    const small = Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`s${i}`, 4]));
    const site = { urgencies: { hv1: { dueAt: days * DAY_MS } }, only: ['hv1'] };

    const { announcements = [] } = plan({ hv1: { a: 64, ...small }, hv2: { e: 80 } }, site);

    expect(announcements.filter(({ cause }) => cause === 'spare')).toHaveLength(spares);
  });

  it('announces the servers that are expected to move as spares', () => {
    const causes = Object.fromEntries(plan(load).announcements!.map(({ id, cause }) => [id, cause]));
    expect(causes).toMatchObject({ a: 'no-room', b: 'spare', e: 'no-room', f: 'spare' });
  });

  it.each([
    [64, ['b', 'c']],
    [96, ['a', 'b']],
  ])('restarts a spare only if the others are not enough (%i GiB on the target: %j)', (e, ids) => {
    const statuses = { a: { ...TONIGHT, isSpare: true }, b: TONIGHT, c: TONIGHT } as const;
    const site = { only: ['hv1'] };

    expect(restartsTonight(plan({ hv1: { a: 64, b: 32, c: 16 }, hv2: { e } }, site, statuses))).toEqual(ids);
  });

  it('restarts nothing if room has appeared since the notice', () => {
    const planned = plan({ ...load, hv3: {} }, {}, allAnnounced(plan(load)));
    expect([planned.order.length, restartsTonight(planned)]).toEqual([3, []]);
  });

  it.each<[string, Site, Record<string, RestartStatus>, string]>([
    [
      'a lock',
      { servers: { a: { locked: true }, d: { locked: true } }, policy: MOVES_LOCKED },
      {},
      'protected',
    ],
    ['an unknown owner', {}, { a: { kind: 'prohibited', prohibition: { code: 'no-owner' } } }, 'no-owner'],
  ])('names the server that fits nowhere if %s bars its restart', (_, site, statuses, code) => {
    const held = plan({ ...load, hv2: { e: 96 } }, site, statuses).held.find(({ name }) => name === 'hv1');
    const servers = [{ id: 'a', cause: { code: 'no-room' }, bar: { code } }];
    expect(held?.reasons).toMatchObject([{ code: 'servers-block', facts: { servers } }]);
  });

  it('asks the owner to unlock a server that fits nowhere, even if other drains will use its hypervisor', () => {
    const site = { hosts: { hv1: NEW, hv2: OLD }, servers: { a: { locked: true } }, policy: MOVES_LOCKED };
    const planned = plan({ hv1: { a: 64, b: 32 }, hv2: { c: 32, d: 16, e: 16, f: 16, g: 8 } }, site);
    expect(listRemovableObstacles(planned)).toEqual([
      { id: 'a', hypervisor: 'hv1', cause: 'locked', needsRestart: true },
    ]);
  });

  it('reports no missing capacity if a server that an earlier drain brings can be restarted too', () => {
    const { held } = plan(load, {}, { a: { kind: 'prohibited', prohibition: { code: 'no-owner' } } });
    expect(held.map(({ reasons }) => reasons?.[0]?.code)).toEqual(['restart-planned', 'restart-planned']);
  });

  it('chooses another server than one that is barred', () => {
    const even = { hv1: { a: 48, b: 32 }, hv2: { c: 48, d: 32 } };
    const days = announcedDays(
      plan(even, {}, { a: { kind: 'prohibited', prohibition: { code: 'no-owner' } } }),
    );
    expect([days.a, days.b]).toEqual([undefined, 2]);
  });

  it.each([
    [7, []],
    [3, ['old']],
  ])(
    'keeps the room of a newer CPU from a drain that is due on day %i only if time allows',
    (day, tonight) => {
      const due = { dueAt: day * DAY_MS };
      const site = { hosts: { hv1: NEW, hv2: NEW, old: OLD }, urgencies: { hv1: due, hv2: due, old: due } };
      expect(plan({ ...load, old: { g: 16 } }, site).order.map(({ name }) => name)).toEqual(tonight);
    },
  );

  const host = fc.record({
    isNew: fc.boolean(),
    gibs: fc.array(fc.constantFrom(16, 24, 32), { minLength: 2, maxLength: 4 }),
  });
  const fullClouds = fc.array(host, { minLength: 1, maxLength: 6 }).map((drawn) => ({
    cloud: Object.fromEntries(
      drawn.map(({ gibs }, h) => [`hv${h}`, Object.fromEntries(gibs.map((gib, s) => [`s${h}-${s}`, gib]))]),
    ),
    hosts: Object.fromEntries(drawn.map(({ isNew }, h) => [`hv${h}`, isNew ? NEW : OLD])),
  }));

  it('ends in any cloud once the advised hypervisor has been added', async () => {
    await fc.assert(
      fc.property(fullClouds, ({ cloud, hosts }) => {
        const advice = missingRoomSection(plan(cloud, { hosts }).announcements!).items?.[0]?.text;
        fc.pre(typeof advice === 'string');
        const gib = Number(/at least (\d+) GiB/.exec(advice)![1]);
        const added = { ...NEW, capacity: { ...size(gib), diskGb: 1000 } };
        const planned = plan({ ...cloud, added: {} }, { hosts: { ...hosts, added } });

        expect([planned.announcements, planned.held]).toEqual([[], []]);
      }),
    );
  });

  it.each(['a', 'b'])('keeps to the notice of %s, whose restart makes room for the other one too', (id) => {
    const cloud = { new1: { a: 100 }, new2: { b: 100 }, old: {} };
    const policy = { ...POLICY, allow: { ...POLICY.allow, olderCpu: true } };
    const site = { hosts: { new1: NEW, new2: NEW, old: OLD }, policy };

    const planned = plan(cloud, site, { [id]: { ...TONIGHT, olderCpu: true } });

    expect([restartsTonight(planned), planned.announcements, planned.held]).toEqual([[id], [], []]);
  });

  it.each([
    ['Intel', ['a']],
    ['AMD', ['a', 'b']],
  ])('moves a server from Intel to an older CPU only if that is from Intel too: %s', (vendor, restarted) => {
    const intel = { ...NEW, cpuInfo: { vendor: 'Intel', model: 'newer', features: [] } };
    const hosts = {
      new1: intel,
      new2: intel,
      old: { ...OLD, cpuInfo: { vendor, model: 'older', features: [] } },
    };
    const policy = { ...POLICY, allow: { ...POLICY.allow, olderCpu: true } };
    const notice = { ...TONIGHT, olderCpu: true } as const;

    const planned = plan(
      { new1: { a: 100 }, new2: { b: 100 }, old: {} },
      { hosts, policy },
      { a: notice, b: notice },
    );

    expect(restartsTonight(planned)).toEqual(restarted);
  });

  it('is explained by its pool, with what must stay free there and the cures that need no hardware', () => {
    const cloud = { new1: { a: 100 }, new2: { b: 100 }, old: { c: 8 } };

    const { items } = missingRoomSection(
      plan(cloud, { hosts: { new1: NEW, new2: NEW, old: OLD } }).announcements!,
    );

    expect(items?.map(({ text }) => text)).toEqual([
      '2 servers will be restarted only because zone nova on CPUs with AVX512F has too little room. To end such restarts, at least 128 GiB of memory must stay free there, and 56 GiB are free now. An added hypervisor helps only until new servers fill it. With allow.olderCpu, fewer servers are restarted, and those start on an older CPU. With one CPU model in Nova (cpu_mode = custom), servers can use all CPUs after their next hard reboot.',
    ]);
  });

  it('reboots any cloud after one round of notices, and restarts no server without one', async () => {
    await fc.assert(
      fc.property(fullClouds, ({ cloud, hosts }) => {
        const first = plan(cloud, { hosts });
        const second = plan(cloud, { hosts }, allAnnounced(first));

        expect(restartsTonight(first)).toEqual([]);
        expect(second.order).toHaveLength(Object.keys(cloud).length);
        expect(restartsTonight(second).filter((id) => !(id in allAnnounced(first)))).toEqual([]);
      }),
    );
  });
});

it.each<[string, Load, string[]]>([
  [
    'closes a GPU node to new servers until its announced nights are over',
    { hv1: { a: 8 }, hv2: {} },
    ['hv1'],
  ],
  ['leaves a GPU node open if another drain needs its room', { hv1: { a: 8 }, hv2: { b: 8 } }, []],
])('%s', (_, load, names) => {
  const asked = withDueDates(load, { servers: { a: GPU } }, { a: { ...TONIGHT, from: 2 * DAY_MS } });
  expect(chooseClosures(asked, 6 * DAY_MS).names).toEqual(names);
});

it('leaves a GPU node open for a drain that still has to wait for a notice', () => {
  const site = {
    servers: { a: GPU, c: { metadata: { 'nightshift:drain': 'stop' } } },
    notice: { noticeHours: 48, notices: {}, refusals: {} },
  };
  const asked = withDueDates({ hv1: { a: 8 }, hv2: { b: 8, c: 8 } }, site, {
    a: { ...TONIGHT, from: 2 * DAY_MS },
  });

  expect(planReboots(asked).held[1]?.reasons).toMatchObject([{ code: 'notice-period' }]);
  expect(chooseClosures(asked, 6 * DAY_MS).names).toEqual([]);
});

it('asks for no capacity if the room is on a GPU node that is closed until its restart', () => {
  const closure = { run: 'reboot-hypervisors~1', until: 3 * DAY_MS, forRestarts: true };
  const site = {
    servers: { a: GPU },
    hosts: { hv1: { disabled: reservedReason(closure) } },
    reserved: { hv1: closure },
    urgencies: { hv1: { dueAt: 7 * DAY_MS } },
  };

  const { held } = plan({ hv1: { a: 8 }, hv2: { b: 8 } }, site, { a: { ...TONIGHT, from: 2 * DAY_MS } });

  expect(held.map(({ reasons }) => reasons?.[0]?.code)).toEqual(['restart-planned', 'room-later']);
});

describe('the check at the turn of one hypervisor, which knows no due date', () => {
  const load = { hv1: { a: 8, b: 8 }, hv2: {} };

  it.each<[string, RestartStatus, string | undefined, string]>([
    ['its restart is announced for now', TONIGHT, 'hv1', 'ready'],
    ['its restart is announced for later', { ...TONIGHT, from: DAY_MS }, 'hv1', 'obstructed'],
    ['its notice has lapsed', { kind: 'unannounced', from: 0 }, 'hv1', 'obstructed'],
    ['no campaign has announced a restart there', TONIGHT, undefined, 'must-wait'],
  ])('judges a GPU server if %s', (_, status, announcedOn, kind) => {
    const input = withDueDates(
      load,
      { servers: { a: GPU }, urgencies: {}, policy: { ...POLICY, wait: true } },
      { a: status },
    );
    const lastResort = { ...input.lastResort!, announcedOn };

    expect(checkOwnDrain({ ...input, needs: { hv1: input.needs['hv1']! }, lastResort }, 'hv1').kind).toBe(
      kind,
    );
  });
});

describe('a shortage on the newest CPUs, with allow.olderCpu', () => {
  const load = { new1: { a: 64, b: 48 }, new2: { c: 64, d: 48 }, old: { g: 8 } };
  const site = {
    hosts: { new1: NEW, new2: NEW, old: OLD },
    policy: { ...POLICY, allow: { ...POLICY.allow, olderCpu: true } },
  };
  const TO_OLDER: RestartStatus = { ...TONIGHT, olderCpu: true };
  const coldTargets = ({ order }: RebootPlan) =>
    order.flatMap(({ restarts = [] }) => restarts.flatMap(({ coldTo }) => coldTo ?? []));

  it('is paid by the servers of one hypervisor, whose notices say so', () => {
    expect(plan(load, { ...site, policy: POLICY }).announcements).toHaveLength(4);
    expect(plan(load, site).announcements).toMatchObject([
      { id: 'a', olderCpu: true },
      { id: 'b', olderCpu: true },
    ]);
    expect(coldTargets(plan(load, site, { a: TO_OLDER, b: TO_OLDER }))).toEqual(['old', 'old']);
  });

  it('stays with the hypervisor whose owners have been told, although a ring has put off its date', () => {
    const told = { ...TO_OLDER, from: 3 * DAY_MS, until: 6 * DAY_MS };

    const { announcements = [] } = plan(load, site, { c: told, d: told });

    expect(announcements).toEqual([]);
  });

  it.each([
    [7, [], 'room-later'],
    [4, ['c', 'd'], 'restart-planned'],
  ])(
    'is not announced a second time while the first hypervisor is blocked, unless it is due on day %i',
    (day, ids, code) => {
      const told = { ...TO_OLDER, from: DAY_MS };
      const undrainable = { new1: { code: 'resized-away', facts: { servers: [] } } } as const;
      const due = { dueAt: day * DAY_MS };
      const urgencies = { new1: due, new2: due, old: due };

      const planned = plan(load, { ...site, undrainable, urgencies }, { a: told, b: told });

      expect(Object.keys(announcedDays(planned))).toEqual(ids);
      expect(planned.held.find(({ name }) => name === 'new2')?.reasons).toMatchObject([{ code }]);
    },
  );

  it.each([
    ['nova', []],
    ['az2', ['c', 'd']],
  ])('lets a hypervisor in the zone %s wait only for restarts of its own pool', (zone, ids) => {
    const told = { ...TO_OLDER, from: DAY_MS };
    const hosts = { ...site.hosts, new2: { ...NEW, zone } };
    const undrainable = { new1: { code: 'resized-away', facts: { servers: [] } } } as const;

    const planned = plan(load, { ...site, hosts, undrainable }, { a: told, b: told });

    expect(Object.keys(announcedDays(planned))).toEqual(ids);
  });

  it('is announced on one hypervisor at a time, even if the next one looks short too', () => {
    const cloud = { new1: { a: 120 }, new2: { c: 100, d: 100 }, old: {}, other: {} };
    const hosts = { ...site.hosts, new2: { ...NEW, capacity: size(200) }, other: OLD };
    const statuses = { a: { ...TO_OLDER, from: DAY_MS } };

    const { announcements, held } = plan(cloud, { ...site, hosts }, statuses);

    expect(announcements).toEqual([]);
    expect(held.find(({ name }) => name === 'new2')?.why).toContain('the reboot of new1 comes first');
  });

  it('is paid on the hypervisor that frees the most memory, so that no second one is short', () => {
    const cloud = { new1: { a: 48, b: 40, off: 32 }, new2: { c: 64, d: 48 }, old: {} };

    const { announcements } = plan(cloud, { ...site, servers: { off: { status: 'SHUTOFF' } } });

    expect(announcements?.map(({ hypervisor }) => hypervisor)).toEqual(['new2', 'new2']);
  });

  it.each<[string, Site, true | undefined]>([
    ['may go there too', {}, true],
    [
      'has the drain policy live',
      { servers: { s: { metadata: { 'nightshift:drain': 'live' } } } },
      undefined,
    ],
    ['has no older CPU to go to', { hosts: { ...site.hosts, old: { ...OLD, zone: 'az2' } } }, undefined],
  ])('decides whether the notice of a spare names an older CPU, if the spare %s', (_, change, olderCpu) => {
    const { announcements } = plan({ ...load, new1: { a: 64, s: 16 } }, { ...site, ...change });

    expect(announcements?.find(({ id }) => id === 's')).toMatchObject({ cause: 'spare', olderCpu });
  });

  it.each<[string, Load, string[]]>([
    ['an older hypervisor is drained after them', {}, ['new1', 'new2']],
    ['no older hypervisor is drained', { old: {} }, []],
    ['their pool has room', { new1: { a: 8 }, new2: { c: 8 } }, []],
  ])('marks the drains that could lose their room if %s', (_, change, names) => {
    const cloud = { ...load, new1: { a: 64 }, other: {}, ...change };

    const { order } = plan(cloud, { ...site, hosts: { ...site.hosts, other: OLD } }, { a: TO_OLDER });

    expect(order.filter(({ couldLoseRoom }) => couldLoseRoom).map(({ name }) => name)).toEqual(names);
  });

  it.each<[string, Site, RestartStatus]>([
    ['its notice was of a restart in place', {}, TONIGHT],
    ['its drain policy is live', { policy: { ...site.policy, projects: { alpha: 'live' } } }, TO_OLDER],
    ['the site has withdrawn the option', { policy: POLICY }, TO_OLDER],
    [
      'no other hypervisor could use its room',
      { hosts: { ...site.hosts, new2: { ...NEW, zone: 'az2' } } },
      TO_OLDER,
    ],
  ])('moves no server to an older CPU if %s', (_, change, status) => {
    const planned = plan(load, { ...site, ...change }, { a: status, b: status, c: status, d: status });

    expect(restartsTonight(planned)).toContain('a');
    expect(coldTargets(planned)).toEqual([]);
  });
});

it('keeps a place in the ring for a hypervisor that is still in the queue of the night', () => {
  const startLimits = { ...NO_START_LIMITS, rings: [{ hypervisors: 2 }, 'all' as const] };
  const input = question({ hv1: {}, hv2: {}, hv3: {} }, { startLimits });

  expect(planReboots({ ...input, only: ['hv2', 'hv3'], queued: ['hv1'] }).order).toMatchObject([
    { name: 'hv2' },
  ]);
});

it('foresees the first boot of an emptied hypervisor if the notices leave days before the first night', () => {
  const input = withDueDates({ hv1: { a: 8 }, hv2: { b: 8 }, hv3: {} }, { servers: { a: GPU } });
  const lastResort = { ...input.lastResort!, nights: input.lastResort!.nights.slice(3), looksAhead: true };

  const { order } = planReboots({ ...input, lastResort });

  expect(order.find(({ name }) => name === 'hv1')?.awaitsBootOf).toBe('hv3');
});

it('still marks a restart as put off once the forecast has confirmed its night', () => {
  const urgencies = { hv1: { dueAt: 14 * DAY_MS, mayWait: true as const } };
  const input = withDueDates({ hv1: { a: 8 } }, { servers: { a: GPU }, urgencies });
  const lastResort = { ...input.lastResort!, recentlyRestarted: ['a'] };
  const { from } = planReboots({ ...input, lastResort }).announcements![0]!;

  const dated = planReboots({ ...input, lastResort: { ...lastResort, expectedNights: { hv1: from } } });

  expect(dated.announcements).toMatchObject([{ from, isLate: true }]);
});
