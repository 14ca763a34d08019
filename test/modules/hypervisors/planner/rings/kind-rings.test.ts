/** Each kind of hypervisor has a ring of its own. The first letter of a name is its kind, and capitals have no guests. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import { findTrialTargets } from '../../../../../src/modules/hypervisors/drain/targets/trial-targets.ts';
import { isOnTrial } from '../../../../../src/modules/hypervisors/harm/trial/stage.ts';
import { stageOn } from '../../../../../src/modules/hypervisors/harm/trial/watched-boots.ts';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import {
  listRollouts,
  summarizeRollout,
} from '../../../../../src/modules/hypervisors/outlook/fleet/rollouts.ts';
import type { Exclusions } from '../../../../../src/modules/hypervisors/planner/exclusions.ts';
import { lastSafeNight } from '../../../../../src/modules/hypervisors/planner/restarts/late-restarts.ts';
import {
  limitByRollout,
  withRingsFirst,
} from '../../../../../src/modules/hypervisors/planner/rings/kind-rings.ts';
import {
  findPassedRings,
  judgeForDate,
} from '../../../../../src/modules/hypervisors/planner/rings/rings-for-date.ts';
import { applyStartRules } from '../../../../../src/modules/hypervisors/planner/start-rules.ts';
import type { PassedRings } from '../../../../../src/modules/hypervisors/tables/passed-versions.ts';
import { ANYWHERE } from '../../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { hypervisor, needsNone, needsReboot, server } from '../../../../support/builders.ts';
import { hoursAgo, KERNEL, NOW, watched, witnesses } from '../../support/watched-machines.ts';

const RINGS: Ring[] = [{ hypervisors: 2 }, { perKind: 2 }, 'all'];
const kindOf = (name: string) => name[0]!.toLowerCase();
const hasGuests = (name: string) => name[0] === kindOf(name);

/** `passed` says how many hours ago each host got the kernel. */
function inputOf(queue: string, passed: Record<string, number> = {}) {
  const ready = queue.split(' ');
  const names = [...Object.keys(passed), ...ready];
  const hypervisors = names.map((name) =>
    hypervisor(name, {
      zone: kindOf(name),
      hardware: { model: kindOf(name), cpuTraits: 0, ramGib: 512, devices: [] },
    }),
  );
  const servers = names.filter(hasGuests).map((name) => server(`vm-${name}`, name));
  const record = { verdict: 'done', why: '', kernel: KERNEL, run: 'r', took: [] } as const;
  return {
    fleet: { takenAt: toIso(NOW), hypervisors, servers, groups: [] },
    needs: Object.fromEntries(names.map((name) => [name, name in passed ? needsNone() : needsReboot()])),
    records: Object.fromEntries(
      Object.entries(passed).map(([name, hours]) => [name, { ...record, at: hoursAgo(hours) }]),
    ),
    sources: ready.filter(hasGuests).map((name) => ({ name, keepsGuests: false })),
    ready,
    lost: [],
    underWay: [],
    claims: {},
    machines: {},
    reach: ANYWHERE,
    now: NOW,
    zone: 'UTC',
  };
}

function tonight(queue: string, passed?: Record<string, number>, rings = RINGS): string[] {
  const input = inputOf(queue, passed);
  const rule = limitByRollout({ rings, ringDays: 0.9 }, input);
  return applyStartRules(
    input.ready.map((name) => ({ name })),
    [rule],
    99,
  ).order.map(({ name }) => name);
}

const FIRST_RING = { a1: 48, A2: 48 };

it.each<[string, string, Record<string, number>, string]>([
  ['the first ring is a pair of one kind', 'C1 a1 b1 a2 b2 a3', {}, 'a1 a2'],
  ['the first ring fills even if no two hosts are alike', 'a1 b1 c1', {}, 'a1 b1'],
  ['no kind begins while the first ring is on trial', 'a3 b1', { a1: 5, A2: 5 }, ''],
  ['the tried kind follows, and two of each other', 'a3 a4 a5 b1 b2 b3 c1', FIRST_RING, 'a3 a4 a5 b1 b2 c1'],
  ['the last place goes to a host that brings guests', 'B1 B2 b3 b4', FIRST_RING, 'B1 b3'],
  ['a kind waits for the end of its trial', 'a3 b3', { ...FIRST_RING, b1: 5, B2: 5 }, 'a3'],
  ['a kind follows after its trial', 'b3 b4 b5', { ...FIRST_RING, b1: 23, B2: 23 }, 'b3 b4 b5'],
  ['one more host goes if the ring has stayed empty', 'b3 b4', { ...FIRST_RING, B1: 23, B2: 23 }, 'b3'],
  ['a kind without guests waits only for the first ring', 'B1 B2 B3', FIRST_RING, 'B1 B2 B3'],
])('%s', (_, queue, passed, expected) => {
  expect(tonight(queue, passed).join(' ')).toBe(expected);
});

it('begins the night with the rings, and knows when a kind on trial may follow', () => {
  const input = inputOf('a3 c3 B1 a4 b2 b3', { ...FIRST_RING, c1: 20, C2: 20 });
  const rule = limitByRollout({ rings: RINGS, ringDays: 1 }, input);

  const queue = withRingsFirst(
    input.ready.map((name) => ({ name })),
    rule,
  );

  expect(queue.map(({ name }) => name).join(' ')).toBe('B1 b2 a3 c3 a4 b3');
  expect(['a3', 'b3', 'c3'].map((name) => rule.followsAt({ name }))).toEqual([
    undefined,
    undefined,
    hoursAgo(-4),
  ]);
});

it('gives a free place to a host whose owners expect it, although another would bring guests', () => {
  const rule = limitByRollout({ rings: RINGS, ringDays: 0.9 }, inputOf('C1 B1 D1 a1 a2'));
  const queue = ['C1', 'B1', 'D1'].map((name) => ({ name, keepsDate: true as const }));

  expect(applyStartRules(queue, [rule], 99).order.map(({ name }) => name)).toEqual(['C1', 'B1']);
});

it('lets no ring overtake a host that needs the room of an announced restart', () => {
  const rule = limitByRollout({ rings: RINGS, ringDays: 0.9 }, inputOf('c1 c2 b1 b2', FIRST_RING));
  const queue = [
    { name: 'c1', keepsDate: true as const },
    { name: 'c2', after: 'c1' },
    { name: 'b1' },
    { name: 'b2' },
  ];

  expect(withRingsFirst(queue, rule)).toEqual(queue);
});

it('keeps the size of a ring that comes after those of the kinds', () => {
  expect(tonight('a3 a4 b1 b2 b3', FIRST_RING, RINGS.toSpliced(2, 0, { hypervisors: 1 }))).toEqual([
    'a3',
    'b1',
    'b2',
  ]);
});

describe('a wave', () => {
  const rings = RINGS.toSpliced(2, 0, { hypervisors: 2 });
  const ruleFor = (queue: string, passed: Record<string, number>) =>
    limitByRollout({ rings, ringDays: 1 }, inputOf(queue, { ...FIRST_RING, ...passed }));

  it.each<[string, string, Record<string, number>, string]>([
    ['holds the rest back for its time', 'a5 a6 a7', { a3: 5, a4: 5 }, ''],
    ['lets the rest follow afterwards', 'a5 a6 a7', { a3: 23, a4: 23 }, 'a5 a6 a7'],
    ['holds back no kind without guests', 'B1 B2 B3 B4 B5 a3 a4 a5', {}, 'B1 B2 B3 B4 B5 a3 a4'],
    ['is not filled by a kind without guests', 'a3 a4 a5', { B1: 23, B2: 23, B3: 23, B4: 23 }, 'a3 a4'],
  ])('%s', (_, queue, passed, expected) => {
    expect(tonight(queue, { ...FIRST_RING, ...passed }, rings).join(' ')).toBe(expected);
  });

  it.each([{ keepsDate: true as const }, { isAnnounced: true }])(
    'lets a host with %o go once its kind is tried',
    (date) => {
      const queue = ['a5', 'b3'].map((name) => ({ name, ...date }));
      const rule = ruleFor('a5 b3', { a3: 5, a4: 5, b1: 5, b2: 5 });

      expect(applyStartRules(queue, [rule], 99).order.map(({ name }) => name)).toEqual(['a5']);
    },
  );

  it('lets the rest follow later in the night, and keeps its room meanwhile', () => {
    const rule = ruleFor('a5', { a3: 23, a4: 21 });

    expect([rule.followsAt({ name: 'a5' }), rule.awaitsTrial('a5')]).toEqual([hoursAgo(-3), true]);
  });

  it.each([
    ['most of it has had its time', { a3: 25, a4: 25, a5: 0 }, 'a6 a7'],
    ['no more than one of its hosts has had its time', { a3: 25, a4: 0, a5: 0 }, ''],
  ])('decides whether the rest follows its last host at once, if %s', (_, passed, expected) => {
    const withThree = RINGS.toSpliced(2, 0, { hypervisors: 3 });

    expect(tonight('a6 a7', { ...FIRST_RING, ...passed }, withThree).join(' ')).toBe(expected);
  });

  it('is not paused by a member that is down', () => {
    const input = inputOf('a5', { ...FIRST_RING, a3: 25, a4: 25 });
    const hypervisors = input.fleet.hypervisors.map((host) => ({ ...host, up: host.name !== 'a3' }));
    const rule = limitByRollout({ rings, ringDays: 1 }, { ...input, fleet: { ...input.fleet, hypervisors } });

    expect(rule.whyNot({ name: 'a5' })).toBeUndefined();
  });

  it("takes no night from an owner's notice", () => {
    const nights = Array.from({ length: 10 }, (_, day) => {
      const start = NOW + day * DAY_MS;
      return { start, startBy: start + DAY_MS / 8, end: start + DAY_MS / 4 };
    });
    const lastNightWith = (list: Ring[]) =>
      lastSafeNight(nights, NOW + 10 * DAY_MS, { rings: list, ringDays: 0.9, givesWay: false });

    expect([lastNightWith(RINGS), lastNightWith(rings)]).toEqual([nights[6]!.start, nights[6]!.start]);
  });
});

it.each<[string, number, string]>([
  ['long enough needs no further guests', 22, 'b3 b4'],
  ['for minutes gets one more host, which brings new ones', 0.3, 'b3'],
])('an empty ring whose guests have lived %s', (_, hours, expected) => {
  const earlierGuests = [{ from: hoursAgo(23), until: hoursAgo(23 - hours) }];
  const input = {
    ...inputOf('b3 b4', { ...FIRST_RING, B1: 23, B2: 23 }),
    machines: { B1: watched({ earlierGuests }) },
  };
  const rule = limitByRollout({ rings: RINGS, ringDays: 0.9 }, input);

  const { order } = applyStartRules([{ name: 'b3' }, { name: 'b4' }], [rule], 99);

  expect(order.map(({ name }) => name).join(' ')).toBe(expected);
});

it('fills every ring in any order of the queue, and overfills none', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...'bBcCdD'.split('')), { minLength: 2, maxLength: 16 }),
      (kinds) => {
        const names = kinds.map((kind, i) => kind + i);
        const second = tonight(names.join(' '), FIRST_RING);

        expect(tonight(names.join(' '))).toHaveLength(2);
        for (const [kind, alike] of Map.groupBy(names, kindOf))
          expect(second.filter((name) => kindOf(name) === kind)).toHaveLength(
            alike.some(hasGuests) ? Math.min(2, alike.length) : alike.length,
          );
      },
    ),
  );
});

describe('a kernel on trial', () => {
  const trial = { kind: 'b', hosts: 2, guestsMs: DAY_MS };
  const member = (guestHours?: number) => watched({ trial, guestsSince: guestHours && hoursAgo(guestHours) });

  it.each([
    ['two hosts, one with guests for a day', { b1: member(25), b2: member() }, true],
    ['guests for less than a day', { b1: member(23), b2: member(23) }, false],
    ['one host', { b1: member(50) }, false],
  ])('with %s is judged by its own kind alone', (_, ring, expected) => {
    const machines = { ...witnesses(20), ...ring };

    const stage = stageOn('b1', machines, NOW);

    expect([!isOnTrial(stage), stage === 'proven']).toEqual([expected, expected]);
  });

  it.each([
    [undefined, { awaitingGuests: ['b1', 'b2'], beyondRing: ['b3'] }],
    [5, { awaitingGuests: [], beyondRing: ['b2'] }],
    [25, { awaitingGuests: [], beyondRing: [] }],
  ])('gets guests on only two hosts, after %s hours with guests', (hours, expected) => {
    expect(findTrialTargets({ b1: member(), b2: member(), b3: member(hours) }, NOW)).toEqual(expected);
  });

  it('is shown with its state on each kind', () => {
    const { fleet, records } = inputOf('a3 b2 c1 d1', { ...FIRST_RING, b1: 5 });
    const ofA = watched({ trial: { ...trial, kind: 'a' }, guestsSince: hoursAgo(48) });
    const breakers = {
      [`kernel ${KERNEL}`]: { state: 'open', causes: [{ faults: ['x'], tolerated: 0, part: 'd' }] },
    };
    const observed = fleet.hypervisors.map(
      ({ name }) =>
        [
          name,
          {
            seen: { kind: kindOf(name), answer: { ...needsReboot(), at: 0 } },
            reboot: records[name],
            breakers,
          },
        ] as const,
    );

    const rows = listRollouts(new Map(observed) as never, { a1: ofA, A2: ofA, b1: member(5) }, NOW);

    expect(rows.map(({ kind, running, hosts, state }) => `${kind} ${running}/${hosts} ${state}`)).toEqual([
      'a 2/3 tried',
      'b 1/2 on trial',
      'c 0/1 waiting',
      'd 0/1 stopped',
    ]);
    expect(summarizeRollout(rows)).toBe(
      `Kernel ${KERNEL} has passed its trial on 1 kind of host, is on trial on 1, is waiting on 1 and is stopped on 1.`,
    );
  });
});

it('lets only a host with a date follow the last member of its ring in the same night', () => {
  const rule = limitByRollout(
    { rings: RINGS, ringDays: 0.9 },
    inputOf('b2 b3 b4', { ...FIRST_RING, b1: 23 }),
  );
  rule.take({ name: 'b2' });

  expect(rule.followsAt({ name: 'b3', keepsDate: true })).toBeGreaterThan(NOW);
  expect(rule.followsAt({ name: 'b4' })).toBeUndefined();
});

describe('a kernel for the hosts of one night', () => {
  function siteOf(queue: string, passed: Record<string, number>, breakers = {}) {
    const { fleet, lost, reach, ...stored } = inputOf(queue, passed);
    const exclusions = { ...stored, breakers } as unknown as Exclusions;
    const site = {
      settings: { rings: RINGS, ringDays: 0.9 },
      fleet,
      lost,
      reach,
      exclusions,
      window: undefined,
    };
    return [site, { kind: 'b', names: queue.split(' '), at: NOW }] as const;
  }
  const version = `kernel ${KERNEL}`;

  it.each<[string, string, Record<string, number>, PassedRings | undefined, string]>([
    ['is in its first ring', 'b1', { a1: 5, A2: 5 }, undefined, 'untried'],
    ['fits into the ring of the kind', 'b1 b2', FIRST_RING, undefined, 'goes'],
    ['does not fit into that ring', 'b1 b2 b3', FIRST_RING, undefined, 'leads'],
    ['is tried on the kind', 'b3 b4 b5', { ...FIRST_RING, b1: 23, B2: 23 }, undefined, 'goes'],
    ['has lost the hosts of its first ring', 'b1 b2', {}, 'first', 'goes'],
    ['has lost those, and still needs the ring of the kind', 'b1 b2 b3', {}, 'first', 'leads'],
    ['has lost the hosts of all its rings', 'b1 b2 b3', {}, 'all', 'goes'],
  ])('%s', (_, queue, passed, remembered, standing) => {
    expect(judgeForDate(...siteOf(queue, passed), { version, remembered }).standing).toBe(standing);
  });

  it('is stopped whatever it has passed', () => {
    const site = siteOf('b1', FIRST_RING, { [version]: { state: 'open' } });

    expect(judgeForDate(...site, { version, remembered: 'all' }).standing).toBe('stopped');
  });

  it('stays paused by a member that is down, whatever it has passed', () => {
    const [site, group] = siteOf('b1', FIRST_RING);
    const hypervisors = site.fleet.hypervisors.map((host) => ({ ...host, up: host.name !== 'A2' }));
    const paused = { ...site, fleet: { ...site.fleet, hypervisors } };

    expect(judgeForDate(paused, group, { version, remembered: 'all' }).standing).toBe('untried');
  });

  it.each<[Record<string, number>, PassedRings | undefined]>([
    [{ a1: 5, A2: 5 }, undefined],
    [FIRST_RING, 'first'],
    [{ ...FIRST_RING, b1: 5, B2: 5 }, 'first'],
    [{ ...FIRST_RING, b1: 23, B2: 23 }, 'all'],
  ])('is remembered after the passes %o as %s', (passed, expected) => {
    expect(findPassedRings(...siteOf('b3', passed), version)).toBe(expected);
  });
});
