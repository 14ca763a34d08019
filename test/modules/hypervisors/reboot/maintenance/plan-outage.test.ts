/** The plan for an outage: who gets the room, when servers move, what is refused, and what the preview says. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { type SiteWindow, WEEKDAYS } from '../../../../../src/common/time/window.ts';
import { sum } from '../../../../../src/common/totals.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import type { OutagePlan, OutageRequest } from '../../../../../src/modules/hypervisors/names/outage-plan.ts';
import {
  describeOutagePlan,
  describeRetirementPlan,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/plan/describe-plan.ts';
import {
  type OutageInput,
  planOutage,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/plan/plan-outage.ts';
import type { Hypervisor, Server, ServerGroup } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { group, hypervisor, server } from '../../../../support/builders.ts';
import { NONE_AVOIDED, rulesWith } from '../../../../support/plan-input.ts';
import { upTo } from '../../../../support/property-runs.ts';

const GIB = 1024;
const at = (day: number, time: string) => Date.parse(`2027-01-${day}T${time}Z`);
const MONDAY = at(11, '12:00');
const NIGHTLY: SiteWindow = {
  name: 'nightly',
  zone: 'UTC',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
};
const REQUEST: OutageRequest = {
  name: 'rack-a',
  hosts: ['a1', 'a2'],
  from: at(16, '05:00'),
  until: at(16, '18:00'),
  stopServers: true,
  ignoreLimits: false,
  outsideWindow: false,
};
const RULES = rulesWith({ mbPerSecond: 1000 });
const GPU = { pinned: 'PCI device of class gpu' };
const policy = (value: string) => ({ metadata: { 'nightshift:drain': value } });
const memberOf = (cluster: string) => ({ metadata: { 'nightshift:cluster': cluster } });

function vm(name: string, gib: number, more: Partial<Server> = {}): Server {
  return server(name, 'a1', { size: { ramMb: gib * GIB, vcpus: 1, diskGb: 0 }, ...more });
}

function target(name: string, gib: number, more: Partial<Hypervisor> = {}): Hypervisor {
  return hypervisor(name, { capacity: { ramMb: gib * GIB, vcpus: 999, diskGb: 999 }, ...more });
}

interface Case extends Partial<Omit<OutageInput, 'request' | 'fleet'>> {
  readonly servers: readonly Server[];
  /** Besides a1 and a2. */
  readonly targets?: readonly Hypervisor[];
  readonly groups?: readonly ServerGroup[];
  readonly request?: Partial<OutageRequest>;
}

function inputOf({
  servers,
  targets = [target('t1', 64)],
  groups = [],
  request,
  ...more
}: Case): OutageInput {
  const hosts = new Map(
    [target('a1', 9999), target('a2', 9999), ...targets].map((host) => [host.name, host]),
  );
  const hypervisors = Array.from(hosts.values(), (host) => {
    const aboard = servers.filter((one) => one.hypervisor === host.name);
    return {
      ...host,
      used: { ramMb: sum(aboard.map(({ size }) => size.ramMb)), vcpus: aboard.length, diskGb: 0 },
    };
  });
  return {
    request: { ...REQUEST, ...request },
    others: [],
    fleet: { takenAt: '', hypervisors, servers, groups },
    policy: RULES,
    preferences: { ...RULES, ...NONE_AVOIDED, pending: new Set() },
    headroom: { hypervisors: 0, pools: [] },
    speeds: { rules: RULES, measured: {} },
    encrypted: [],
    now: MONDAY,
    noticeHours: 48,
    parallel: { hypervisors: 1, perZone: 1, perRack: 1, servers: 1, links: [] },
    rackPrefixes: ['rack-'],
    window: NIGHTLY,
    ...more,
  };
}

const plan = (given: Case): OutagePlan => planOutage(inputOf(given));

function fatesOf({ servers }: OutagePlan): Record<string, string> {
  return Object.fromEntries(
    servers.map(({ name, fate }) => {
      if (fate.kind === 'moves') return [name, `to ${fate.to}`];
      if (fate.kind === 'goes-off') return [name, `off: ${fate.cause.code}`];
      return [name, fate.kind === 'was-off' ? 'was off' : `left: ${fate.ban}`];
    }),
  );
}

function repairUntil(until: number) {
  const period = { closeAt: 0, until };
  return { name: 'a2', hosts: ['a2'], from: null, until, reason: 'disk swap', period, moving: [] };
}

describe('the fate of a server', () => {
  it.each<[string, Partial<Server>, string, Partial<Case>?]>([
    ['fits elsewhere', {}, 'to t1'],
    ['is being rebooted just now', { status: 'REBOOT', task: 'rebooting' }, 'to t1'],
    ['is off', { status: 'SHUTOFF' }, 'was off'],
    ['has a GPU', GPU, 'off: device'],
    ['wants to be asked', policy('ask'), 'off: policy-ask'],
    ['prefers a shutdown', policy('stop'), 'off: not-live'],
    ['has failed to move', {}, 'off: keeps-failing', { request: { givenUp: ['one'] } }],
    ['has the policy never', policy('never'), 'left: policy-never'],
    ['is locked', { locked: true }, 'left: locked'],
    ['is being rescued', { status: 'RESCUE' }, 'left: not-active'],
    ['has a vTPM', { pinned: 'vTPM' }, 'left: needs-secret'],
    ['has a GPU and an encrypted volume', GPU, 'left: encrypted-volume', { encrypted: ['one'] }],
    [
      'has a GPU and runs Nightshift',
      GPU,
      'left: runs-nightshift',
      { policy: { ...RULES, ownServer: 'one' } },
    ],
    [
      'is on a host that is down',
      {},
      'left: host-down',
      { targets: [target('a1', 99, { up: false }), target('t1', 64)] },
    ],
    ['has a GPU, without --stop-servers', GPU, 'left: no-permission', { request: { stopServers: false } }],
    ['has a GPU, a day ahead', GPU, 'left: no-notice', { now: at(15, '05:00') }],
    [
      'has a GPU, a day ahead, and its owner knows',
      GPU,
      'off: device',
      { now: at(15, '05:00'), request: { toldAt: { one: MONDAY } } },
    ],
    [
      'has a GPU, a day ahead, with --ignore-limits',
      GPU,
      'off: device',
      { now: at(15, '05:00'), request: { ignoreLimits: true } },
    ],
  ])('that %s', (_, facts, fate, more = {}) => {
    expect(fatesOf(plan({ servers: [vm('one', 8, facts)], ...more }))).toEqual({ one: fate });
  });
});

describe('the room', () => {
  const NO_ROOM = 'off: no-room';
  const other = (from: number) => ({
    name: 'rack-b',
    hosts: ['b1'],
    from,
    until: from + HOUR_MS,
    reason: 'New switches',
    period: { closeAt: 0, until: Infinity },
    moving: ['theirs'],
  });
  const withRackB = {
    targets: [target('t1', 64), target('b1', 999)],
    servers: [vm('ours', 64), vm('theirs', 64, { hypervisor: 'b1' })],
  };

  it.each<[string, Case, Record<string, string>]>([
    ['is never on another host of the set', { servers: [vm('big', 128)] }, { big: NO_ROOM }],
    [
      'goes to the smallest servers of all hosts',
      { servers: [vm('big', 64), vm('s1', 32, { hypervisor: 'a2' }), vm('s2', 32, { hypervisor: 'a2' })] },
      { big: NO_ROOM, s1: 'to t1', s2: 'to t1' },
    ],
    [
      'goes first to a server that may not be stopped',
      { servers: [vm('member', 8, memberOf('db')), vm('vault', 64)], encrypted: ['vault'] },
      { member: NO_ROOM, vault: 'to t1' },
    ],
    [
      'goes to one member of a cluster before smaller servers',
      { servers: [vm('small', 24), vm('db-1', 48, memberOf('db')), vm('db-2', 48, memberOf('db'))] },
      { small: NO_ROOM, 'db-1': 'to t1', 'db-2': NO_ROOM },
    ],
    [
      'is not kept for a cluster that has a member elsewhere',
      {
        servers: [
          vm('small', 24),
          vm('db-1', 48, memberOf('db')),
          vm('db-2', 1, { ...memberOf('db'), hypervisor: 't1' }),
        ],
      },
      { small: 'to t1', 'db-1': NO_ROOM },
    ],
    [
      'stays with a server whose owner expects no stop',
      { servers: [vm('told', 32), vm('untold', 48)], request: { toldAt: { told: MONDAY } } },
      { told: NO_ROOM, untold: 'to t1' },
    ],
    [
      'is not cut into pieces by small servers',
      {
        servers: [vm('s1', 8), vm('s2', 8), vm('big1', 64), vm('big2', 64)],
        targets: [target('t1', 64), target('t2', 64)],
      },
      { s1: 'to t2', s2: 'to t2', big1: 'to t1', big2: NO_ROOM },
    ],
    [
      'ends at the physical memory',
      { servers: [vm('big', 96)], targets: [target('t1', 128, { physicalRamMb: 64 * GIB })] },
      { big: NO_ROOM },
    ],
    [
      'is on a last choice rather than nowhere',
      {
        servers: [vm('big', 96)],
        targets: [target('t1', 128, { physicalRamMb: 64 * GIB }), target('t2', 128)],
        preferences: { ...RULES, ...NONE_AVOIDED, pending: new Set(), lastChoices: ['t2'] },
      },
      { big: 'to t2' },
    ],
    [
      'ends at the headroom',
      {
        servers: [vm('s1', 32), vm('s2', 48)],
        targets: [target('t1', 64), target('t2', 64)],
        headroom: { hypervisors: 1, pools: [] },
      },
      { s1: 'to t1', s2: 'off: no-headroom' },
    ],
    [
      'takes one member of an anti-affinity group',
      { servers: [vm('g1', 8), vm('g2', 8, { hypervisor: 'a2' })], groups: [group('g', ['g1', 'g2'])] },
      { g1: 'to t1', g2: NO_ROOM },
    ],
    [
      'goes to that member of a group which fits',
      {
        servers: [vm('g1', 128), vm('g2', 8), vm('g3', 128, { hypervisor: 'a2' })],
        groups: [group('g', ['g1', 'g2', 'g3'])],
      },
      { g1: NO_ROOM, g2: 'to t1', g3: NO_ROOM },
    ],
    [
      'goes to an earlier outage, and is never on its hosts',
      { ...withRackB, others: [other(at(15, '05:00'))] },
      { ours: NO_ROOM },
    ],
  ])('%s', (_, given, fates) => {
    expect(fatesOf(plan(given))).toEqual(fates);
  });

  it('that a later outage loses is named', () => {
    const planned = plan({ ...withRackB, others: [other(at(23, '05:00'))] });

    expect(fatesOf(planned)).toEqual({ ours: 'to t1' });
    expect(planned.losses).toEqual([{ other: 'rack-b', servers: ['theirs'] }]);
  });

  it('that another outage lacks anyway is no loss', () => {
    const servers = [vm('ours', 8), vm('theirs', 99_999, { hypervisor: 'b1' })];

    expect(plan({ ...withRackB, servers, others: [other(at(23, '05:00'))] }).losses).toEqual([]);
  });
});

describe('the dates', () => {
  /** Each takes about an hour and a half. */
  const slow = (count: number): Case => ({
    servers: Array.from({ length: count }, (_, i) => vm(`s${i}`, 5)),
    speeds: { rules: rulesWith({ mbPerSecond: 1 }), measured: {} },
  });

  it.each<[string, Case, closeAt: number, nights: number[]]>([
    ['one move', slow(1), at(13, '22:00'), [at(13, '22:00')]],
    ['moves that need a reserve', slow(2), at(12, '22:00'), [at(12, '22:00')]],
    ['moves for two nights', slow(5), at(11, '22:00'), [at(11, '22:00'), at(12, '22:00')]],
    ['no moves', { servers: [vm('gpu', 8, GPU)] }, at(14, '02:30'), []],
    ['no window', { ...slow(1), window: undefined }, at(13, '02:30'), [at(13, '02:30')]],
    ['a start tomorrow', { ...slow(1), now: at(15, '12:00') }, at(15, '12:00'), [at(15, '22:00')]],
    [
      'hosts that are draining already',
      { ...slow(1), now: at(12, '12:00'), request: { closedAt: at(11, '22:00') } },
      at(11, '22:00'),
      [at(12, '22:00')],
    ],
  ])('with %s', (_, given, closeAt, nights) => {
    const planned = plan(given);

    expect(planned).toMatchObject({
      closeAt,
      lastCallAt: at(14, '02:30'),
      noticeBy: at(14, '04:30'),
      stopAt: at(16, '04:30'),
    });
    expect([
      ...new Set(planned.servers.flatMap(({ fate }) => (fate.kind === 'moves' ? fate.at : []))),
    ]).toEqual(nights);
  });
});

describe('a request', () => {
  const gpu = [vm('gpu', 8, GPU)];
  const byDay = { servers: [vm('web', 8)], now: at(16, '09:00') };
  const afternoon = { from: at(16, '15:00'), ignoreLimits: true };

  it.each<[string, Case, unknown[]]>([
    [
      'is accepted without --stop-servers if all servers move',
      { servers: [vm('web', 8)], request: { stopServers: false } },
      [],
    ],
    [
      'is accepted with a server that is left to the operator',
      { servers: [vm('vault', 8, { locked: true })] },
      [],
    ],
    [
      'is refused for stops without permission',
      { servers: gpu, request: { stopServers: false } },
      [{ code: 'no-permission', servers: ['gpu'] }],
    ],
    [
      'is refused for stops without notice',
      { servers: gpu, now: at(15, '04:30') },
      [{ code: 'no-notice', hoursLeft: 24, noticeHours: 48 }],
    ],
    [
      'is refused for moves without a window',
      { ...byDay, request: { ...afternoon, stopServers: false } },
      [
        { code: 'no-window', servers: ['web'] },
        { code: 'no-permission', servers: ['web'] },
      ],
    ],
    [
      'is accepted if servers without time may go off',
      { ...byDay, request: { ...afternoon, ignoreLimits: true } },
      [],
    ],
    [
      'is accepted by day with --outside-window',
      { ...byDay, request: { ...afternoon, outsideWindow: true } },
      [],
    ],
    [
      'is refused for a host of another maintenance',
      { servers: [], others: [repairUntil(Infinity)] },
      [{ code: 'in-maintenance', hosts: ['a2'], other: 'a2' }],
    ],
    [
      'is accepted for a host whose repair ends before the closing',
      { servers: [], others: [repairUntil(1)] },
      [],
    ],
  ])('%s', (_, given, refusals) => {
    expect(plan(given).refusals).toEqual(refusals);
  });
});

describe('a rack of 24 hosts with 648 servers', () => {
  const hosts = Array.from({ length: 24 }, (_, i) => `a${i + 1}`);
  const rack: Case = {
    servers: hosts.flatMap((hypervisor) =>
      Array.from({ length: 27 }, (_, i) => vm(`${hypervisor}-${i}`, 10, { hypervisor })),
    ),
    targets: [...hosts.map((name) => target(name, 384, { aggregates: ['rack-a'] })), target('t1', 9999)],
    request: { hosts },
    now: at(13, '12:00'),
    speeds: { rules: rulesWith({ mbPerSecond: 80 }), measured: {} },
  };
  const parallel = { hypervisors: 8, perZone: 8, perRack: 8, servers: 1, links: [] };

  it('is emptied within two nights in eight lanes', () => {
    const { servers, lanes } = plan({ ...rack, parallel });
    const nights = servers.flatMap(({ fate }) => (fate.kind === 'moves' ? fate.at : []));
    expect([nights.length, lanes.length]).toEqual([648, 8]);
    expect(new Set(nights).size).toBeLessThanOrEqual(2);
  });

  it('has one lane under the limit of its rack, and its plan names the limits that would spare the rest', () => {
    const { lanes, refusals, speedUp } = plan({ ...rack, parallel: { ...parallel, perRack: 1 } });
    expect([lanes.length, refusals]).toEqual([1, []]);
    const { servers } = plan({ ...rack, parallel: { ...parallel, ...speedUp!.parallel } });
    expect(servers.filter(({ fate }) => fate.kind !== 'moves')).toEqual([]);
  });
});

describe('the preview', () => {
  const READER = { run: 'r', now: MONDAY, zone: 'UTC' };
  const servers = [
    vm('web', 8),
    vm('db', 256),
    vm('gpu-a', 16, GPU),
    vm('gpu-b', 16, GPU),
    vm('vault-1', 8, policy('never')),
  ];

  function read(request: Partial<OutageRequest>, present = servers): string[] {
    const boots = [{ host: 'a2', gain: 'kernel 6.1.0-51', stage: 'untried' } as const];
    const planned = { ...plan({ servers: present, request }), boots };
    const { headline, sections } = describeOutagePlan(REQUEST, planned, READER);
    const texts = sections.flatMap(({ title, text, items = [] }) => [
      title,
      text,
      ...items.map((item) => item.text),
    ]);
    return [headline, ...texts.flatMap((text) => (text ? formatText(text, 'UTC') : []))];
  }

  it('says what happens to each server, and when', () => {
    expect(read({})).toEqual([
      'rack-a (2 hypervisors) is out on Sat 16 Jan from 05:00 to 18:00.',
      'From Wed 13 Jan 22:00 UTC it takes no new servers.',
      'Move',
      '1 server, from Wed 13 Jan 22:00 UTC: web',
      'Go off',
      '3 servers, on Sat 16 Jan 04:30 UTC.',
      'db (no room elsewhere; 256 GiB)',
      'gpu-a and gpu-b (PCI device of class gpu; 32 GiB)',
      'Left to you',
      'vault-1 has the drain policy never. Unless somebody stops it, it crashes.',
      'Updates',
      'a2 gets kernel 6.1.0-51 with this boot. That version has not finished its trial.',
    ]);
  });

  it('does not round the memory of a small server down to nothing', () => {
    expect(read({}, [vm('tiny', 0.25, GPU)])).toContain('tiny (PCI device of class gpu; 1 GiB)');
  });

  it.each([
    ['moves', {}],
    ['stops', GPU],
    ['left', policy('never')],
  ])('names ten of many servers under %s, and all of them on request', (key, more) => {
    const many = Array.from({ length: 14 }, (_, i) => vm(`vm-${i}`, 1, more));
    const { sections } = describeOutagePlan(REQUEST, { ...plan({ servers: many }), boots: [] }, READER);
    const { items, summary } = sections.find((section) => section.key === key)!;

    expect([summary, items].map((list) => JSON.stringify(list).match(/vm-\d+/g)?.length)).toEqual([10, 14]);
    expect(summary?.at(-1)?.actions).toMatchObject([{ command: 'nightshift show r --verbose' }]);
  });

  it.each([
    [{}, 'rack-a (2 hypervisors) will be retired by Sat 16 Jan 05:00 UTC.'],
    [
      policy('never'),
      'rack-a (2 hypervisors) will be retired by Sat 16 Jan 05:00 UTC, if you deal with 1 server that Nightshift cannot move.',
    ],
  ])('promises a retirement only as far as its servers can move: %j', (more, headline) => {
    const request = { isFinal: true } as const;
    const planned = { ...plan({ servers: [vm('web', 1, more)], request }), data: [] };

    expect(describeRetirementPlan({ ...REQUEST, ...request }, planned, READER).headline).toBe(headline);
  });

  it('does not date a shutdown in the past', () => {
    const urgent = { from: MONDAY + 60_000, ignoreLimits: true, outsideWindow: true };

    expect(read(urgent)).toContain(
      '4 servers, at once. Owners who have not been told yet have no time to prepare.',
    );
  });

  it('begins with a refusal, and shows what the missing flag would allow', () => {
    const [headline, refusal, ...rest] = read({ stopServers: false });

    expect(headline).toBe('rack-a (2 hypervisors) cannot be taken out on Sat 16 Jan from 05:00 to 18:00.');
    expect(refusal).toBe(
      '3 servers would be off for the whole outage. To accept that, add --stop-servers (option stopServers).',
    );
    expect(rest).toEqual(read({}).slice(2));
  });
});

describe('the reasons and the advice of a plan', () => {
  const textOf = (given: Case): string =>
    JSON.stringify(
      describeOutagePlan(REQUEST, { ...plan(given), boots: [] }, { run: 'r', now: MONDAY, zone: 'UTC' }),
    );

  it('tells a barred target from a lack of room', () => {
    const stoppedKernels = { t1: { kernel: '6.1', hasHarmedArrivals: false } };
    const preferences = { ...RULES, ...NONE_AVOIDED, stoppedKernels, pending: new Set<string>() };
    const given = { servers: [vm('small', 8), vm('huge', 100)], preferences };

    expect(fatesOf(plan(given))).toEqual({ small: 'off: no-safe-target', huge: 'off: no-room' });
    expect(textOf(given)).toMatch(
      /small \(no safe target.*Other hypervisors have room, but .*6\.1.*nightshift/,
    );
  });

  it.each([
    ['outlasts the last call for moves', at(16, '00:00'), 'off: room-claimed'],
    ['ends before it', at(12, '00:00'), 'to t1'],
  ])('says what a claim costs that %s', (_, until, fate) => {
    const claims = { t1: { by: 'kim', reason: 'disks', since: MONDAY, until } };
    const servers = [vm('small', 8)];
    const given = { servers, preferences: { ...inputOf({ servers }).preferences, claims } };

    expect(fatesOf(plan(given))).toEqual({ small: fate });
    expect(textOf(given).includes('1 more server could move with the room on t1 (claimed by kim)')).toBe(
      fate !== 'to t1',
    );
  });

  it.each(['PAUSED', 'RESCUE'])('asks nobody to stop a server in the status %s', (status) => {
    expect(textOf({ servers: [vm('one', 100, { status })] })).toContain(
      'Unless somebody returns it to the status ACTIVE, it crashes.',
    );
  });

  it('gives the room to an amphora before a smaller server, although another amphora keeps running', () => {
    const servers = [vm('small', 30), vm('amphora-1', 40), vm('amphora-2', 1, { hypervisor: 't1' })];

    expect(fatesOf(plan({ servers }))).toEqual({ 'amphora-1': 'to t1', small: 'off: no-room' });
  });

  it.each<[string, Partial<Case>, number]>([
    ['until the last call for notices', {}, at(14, '02:30')],
    ['until its last night begins', { noticeHours: 0 }, at(15, '22:00')],
    ['no longer once a move lacks time', { now: at(16, '04:10') }, at(16, '04:10')],
  ])('has time for further servers %s', (_, given, until) => {
    expect(plan({ servers: [vm('one', 8)], ...given }).arrivalsUntil).toBe(until);
  });
});

describe('any plan', () => {
  const cases = fc
    .record({
      targets: fc.array(
        fc.record({
          gib: fc.constantFrom(32, 64, 128),
          usedGib: fc.constantFrom(0, 8, 24),
          ratio: fc.constantFrom(1, 1.5),
          zone: fc.constantFrom('nova', 'east'),
        }),
        { maxLength: 6 },
      ),
      guests: fc.array(
        fc.record({
          gib: fc.constantFrom(8, 16, 32, 64),
          host: fc.constantFrom('a1', 'a2'),
          isBound: fc.boolean(),
          isGrouped: fc.constantFrom(false, false, true),
        }),
        { maxLength: 16, size: 'max' },
      ),
      spare: fc.constantFrom(0, 1),
    })
    .map(({ targets, guests, spare }) => {
      const servers = [
        ...guests.map(({ gib, host, isBound }, i) =>
          vm(`s${i}`, gib, { hypervisor: host, zone: isBound ? 'nova' : null }),
        ),
        ...targets.flatMap(({ usedGib }, i) =>
          usedGib === 0 ? [] : vm(`r${i}`, usedGib, { hypervisor: `t${i}`, zone: null }),
        ),
      ];
      return inputOf({
        servers,
        targets: targets.map(({ gib, ratio, zone }, i) =>
          target(`t${i}`, gib * ratio, { zone, physicalRamMb: gib * GIB }),
        ),
        groups: [
          group(
            'g',
            guests.flatMap(({ isGrouped }, i) => (isGrouped ? `s${i}` : [])),
          ),
        ],
        headroom: { hypervisors: spare, pools: [] },
      });
    });

  it('moves each server at most once, keeps memory, zones, groups and headroom, and stops none that fits', async () => {
    await fc.assert(
      fc.property(cases, (input) => {
        expect(listFaults(input, planOutage(input))).toEqual([]);
      }),
      { numRuns: upTo(1500) },
    );
  });
});

/** Knows only the fleet and the plan, and uses none of the planner's rules. */
function listFaults({ fleet, request, headroom }: OutageInput, { servers: planned }: OutagePlan): string[] {
  const targets = fleet.hypervisors.filter(({ name }) => !request.hosts.includes(name));
  const homes = new Map(fleet.servers.map(({ id, hypervisor }) => [id, hypervisor]));
  for (const { id, fate } of planned) if (fate.kind === 'moves') homes.set(id, fate.to);
  const aboard = ({ name }: Hypervisor) => fleet.servers.filter(({ id }) => homes.get(id) === name);
  const loadOf = (host: Hypervisor) => sum(aboard(host).map(({ size }) => size.ramMb));
  const isGrouped = ({ id }: Server) => fleet.groups[0]!.members.includes(id);
  const mayJoin = (one: Server, host: Hypervisor) =>
    (one.zone === null || one.zone === host.zone) &&
    !(isGrouped(one) && aboard(host).some((there) => there !== one && isGrouped(there)));
  /** After a failure, Placement's ratio counts. */
  const spareMb = (zone: string | undefined) => {
    const [fullest, ...rest] = targets
      .filter((host) => host.zone === zone)
      .toSorted((a, b) => loadOf(b) - loadOf(a));
    return sum(rest.map((host) => host.capacity.ramMb - loadOf(host))) - loadOf(fullest!);
  };

  const onSet = fleet.servers.filter(({ hypervisor }) => request.hosts.includes(hypervisor));
  const faults = planned.length === onSet.length ? [] : ['a server is missing, or is planned twice'];
  for (const one of onSet) {
    const { fate } = planned.find(({ id }) => id === one.id)!;
    if (fate.kind === 'moves') {
      const host = targets.find(({ name }) => name === fate.to);
      if (host === undefined || !mayJoin(one, host)) faults.push(`${one.id} may not go to ${fate.to}`);
      else if (loadOf(host) > host.physicalRamMb!) faults.push(`${host.name} is beyond its memory`);
      else if (headroom.hypervisors > 0 && spareMb(host.zone) < 0)
        faults.push(`${host.zone} has no headroom`);
    } else if (headroom.hypervisors === 0) {
      const host = targets.find((to) => mayJoin(one, to) && loadOf(to) + one.size.ramMb <= to.physicalRamMb!);
      if (host !== undefined) faults.push(`${one.id} is stopped, but fits on ${host.name}`);
    }
  }
  return faults;
}
