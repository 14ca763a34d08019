/** Plans on full clouds: hypervisors that get room later, servers that move to make room, and what is missing otherwise. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { adviseOnShortage } from '../../../../../src/modules/hypervisors/obstacles/describe-room.ts';
import { readSiteRules } from '../../../../../src/modules/hypervisors/options/site-rules.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import { NO_START_LIMITS } from '../../../../../src/modules/hypervisors/planner/start-limits.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { Hypervisor, Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { group, needsReboot, size } from '../../../../support/builders.ts';
import { NO_EXCLUSIONS, rulesWith } from '../../../../support/plan-input.ts';
import { NEW, OLD, POLICY, question, type Site } from '../../support/plan-question.ts';
import { waitRow } from '../../support/wait-row.ts';

const CLAIM = { by: 'ali', reason: 'disks', since: 0, until: Date.parse('2030-01-01T00:00:00Z') };

function reasonsIn(asked: RebootPlanInput) {
  return Object.fromEntries(planReboots(asked).held.map(({ name, reasons }) => [name, reasons?.[0]]));
}

it('does not give the only empty hypervisor of a zone to one whose stopped server would leave too small a gap', () => {
  const load = { empty: {}, hv1: { a: 64, stopped: 64 }, hv2: { b: 128 }, hv3: { c: 128 }, hv4: { d: 128 } };

  const { order } = planReboots(question(load, { servers: { stopped: { status: 'SHUTOFF' } } }));

  expect(order.map(({ name }) => name)).toEqual(['empty', 'hv2', 'hv3', 'hv4', 'hv1']);
});

it('still makes room for a smaller server after giving up on many hypervisors with larger ones', () => {
  const hopeless = Array.from({ length: 30 }, (_, i) => `hv${i}`);
  const load = {
    ...Object.fromEntries(hopeless.map((name) => [name, { [`${name}-large`]: 100 }])),
    source: { medium: 50, stopped: 70 },
    target: { small: 20, staying: 70 },
  };
  const planned = new PlannedFleet(
    question(load, { rules: rulesWith({ makeRoom: 10 }), servers: { stopped: { status: 'SHUTOFF' } } }),
  );

  expect(hopeless.filter((name) => planned.findDrain(name) !== undefined)).toEqual([]);
  expect(planned.findDrain('source')?.firstMoves.map(({ server }) => server.name)).toEqual([
    'small',
    'medium',
  ]);
});

describe('a hypervisor whose servers fit nowhere yet', () => {
  // The drain of hv2 is the quickest, but its server fits only on an empty hypervisor.
  const LOAD = { hv1: { a: 32, b: 32, c: 32 }, hv2: { big: 80 }, hv3: { d: 64 } };
  const needs = { hv1: needsReboot(), hv2: needsReboot() };

  it('follows the hypervisor whose reboot makes room for it', () => {
    const { order, held } = planReboots(question(LOAD, { needs }));

    expect(order).toMatchObject([{ name: 'hv1' }, { name: 'hv2', after: 'hv1' }]);
    expect(held).toEqual([]);
  });

  it('is postponed, and not held, if it is over the limit', () => {
    expect(planReboots(question(LOAD, { needs, limit: 1 }))).toMatchObject({ later: ['hv2'], held: [] });
  });

  it('is not started if a rollout ring holds back the hypervisor that it depends on', () => {
    const startLimits = { ...NO_START_LIMITS, rings: [{ aggregate: 'canary' }, 'all' as const] };
    const asked = question(LOAD, { needs, startLimits, hosts: { hv2: { aggregates: ['canary'] } } });

    expect(reasonsIn(asked)).toMatchObject({ hv1: { code: 'ring' }, hv2: { code: 'room-later' } });
  });

  it('keeps the room on newer CPUs, even if a server then moves twice', () => {
    const load = { old1: { a: 64 }, old2: { b: 32 }, new1: { c: 100 }, new2: {} };
    const hosts = { old1: OLD, old2: OLD, new1: NEW, new2: NEW };
    const targetOf = (...pending: string[]) =>
      new PlannedFleet(question(load, { hosts, needs: {}, avoid: pending }))
        .findDrain('old1')
        ?.places.get('a');

    expect([targetOf('old2', 'new1'), targetOf('old2')]).toEqual(['old2', 'old2']);
  });
});

describe('making room', () => {
  const LOAD = { hv1: { big: 64 }, hv2: { x: 40, large: 56 }, hv3: { y: 80 } };
  const onlyHv1 = { needs: { hv1: needsReboot() }, rules: rulesWith({ makeRoom: 1 }) };

  it('moves another server first, and counts that in the time of the drain', () => {
    const [planned] = planReboots(question(LOAD, onlyHv1)).order;

    expect(planned?.makesRoom).toMatchObject([{ id: 'x', from: 'hv2', to: 'hv3' }]);
    expect(planned?.drainSeconds).toBe(763 + 517);
  });

  it.each<[string, Site]>([
    ['is locked', { servers: { x: { locked: true } } }],
    ['is paused', { servers: { x: { status: 'PAUSED' } } }],
    ['has a device', { servers: { x: { pinned: 'GPU' } }, policy: { ...POLICY, movable: ['GPU'] } }],
    ['has an SR-IOV port', { servers: { x: { hasDirectPort: true } } }],
    ['is only to be migrated cold', { servers: { x: { metadata: { 'nightshift:drain': 'cold' } } } }],
    ['keeps failing to migrate', { policy: { ...POLICY, serversThatKeepFailing: ['x'] } }],
    ['runs Nightshift', { policy: { ...POLICY, self: 'x' } }],
    ['must stay apart from a server on the target', { groups: [group('apart', ['x', 'y'])] }],
    ['has an affinity group', { groups: [group('together', ['x', 'y'], { policy: 'affinity' })] }],
    [
      'is in a cluster that is not well',
      { servers: { x: { tags: ['db'] }, y: { tags: ['db'], task: 'rebooting' } } },
    ],
    ['would get an older CPU', { hosts: { hv1: OLD, hv2: NEW, hv3: OLD } }],
    [
      'is on a hypervisor above its capacity',
      {
        hosts: { hv2: { used: { ...size(96), vcpus: 24, diskGb: 1005 } } },
        servers: { big: { size: { ...size(64), diskGb: 0 } } },
      },
    ],
    ['is on a claimed hypervisor', { exclusions: { ...NO_EXCLUSIONS, claims: { hv2: CLAIM } } }],
    ['would go to a claimed hypervisor', { exclusions: { ...NO_EXCLUSIONS, claims: { hv3: CLAIM } } }],
    [
      'is outside the armed aggregates',
      { armed: { aggregates: ['a'] }, hosts: { hv1: { aggregates: ['a'] }, hv3: { aggregates: ['a'] } } },
    ],
  ])('does not move a server that %s', (_, site) => {
    const { hv1 } = reasonsIn(question(LOAD, { ...onlyHv1, ...site }));

    expect(hv1?.code).toBe('room-in-pieces');
    expect(hv1?.facts).toHaveProperty('movesNeeded', undefined);
  });

  it('says how many servers would have to move if the limit is too low', () => {
    expect(planReboots(question(LOAD, { ...onlyHv1, rules: rulesWith({ makeRoom: 0 }) })).held).toMatchObject(
      [
        {
          reasons: [
            { code: 'room-in-pieces', facts: { servers: [{ name: 'big' }], movesNeeded: 1, makeRoom: 0 } },
          ],
          why: 'the free capacity is enough, but it is in pieces. No other hypervisor has 64 GiB of memory, 16 vCPU, 10 GiB of disk free for big. Moving 1 other server would make room, but the option makeRoom allows 0',
        },
      ],
    );
  });

  it('says how much is missing in which zone and on which CPUs if moving servers cannot help', () => {
    const load = { hv1: { big: 64 }, hv2: { x: 88 }, older: {}, far: {} };
    const hosts = { hv1: NEW, hv2: NEW, older: OLD, far: { ...NEW, zone: 'az2' } };

    const { held } = planReboots(question(load, { ...onlyHv1, hosts }));

    expect(held).toMatchObject([
      {
        reasons: [{ code: 'capacity-missing', facts: { zone: 'nova', cpu: ['AVX512F'], ramMb: 24 * 1024 } }],
        why: 'to take its servers, zone nova lacks 24 GiB of memory, 6 vCPU on CPUs with AVX512F',
      },
    ]);
    const [reason] = held[0]!.reasons!;
    expect(reason?.code === 'capacity-missing' && adviseOnShortage(reason.facts)).toBe(
      'Add that capacity, or delete, shelve or shrink servers there. That helps only this drain. To avoid such shortages, keep 128 GiB of memory free there in total. With one CPU model in Nova (cpu_mode = custom), servers can use all CPUs after their next hard reboot. With owners.otherwise: restart, the servers that fit nowhere are restarted when a deadline requires it.',
    );
    const rules = readSiteRules({ optionsOf: () => ({ owners: { ask: true, otherwise: 'restart' } }) });
    const [withRestarts] = planReboots(question(load, { ...onlyHv1, hosts, rules })).held[0]!.reasons!;
    expect(withRestarts?.code === 'capacity-missing' && adviseOnShortage(withRestarts.facts)).toMatch(
      /hard reboot\.$/,
    );
  });
});

describe('on random full clouds', () => {
  const guests = fc.record({
    gib: fc.constantFrom(8, 16, 16, 24, 32, 48, 64),
    is: fc.constantFrom<Partial<Server>>(
      ...Array.from({ length: 20 }, () => ({})),
      { locked: true },
      { status: 'SHUTOFF' },
      { metadata: { 'nightshift:drain': 'never' } },
    ),
    group: fc.nat(11),
  });
  const hosts = fc.record({
    guests: fc.array(guests, { minLength: 6, maxLength: 6 }),
    fullAt: fc.constantFrom(96, 104, 112, 120),
    is: fc.constantFrom<Partial<Hypervisor>>(NEW, NEW, NEW, NEW, OLD, { ...NEW, zone: 'az2' }),
    isClaimed: fc.constantFrom(true, ...Array.from({ length: 9 }, () => false)),
  });
  const clouds = fc
    .tuple(fc.array(hosts, { minLength: 6, maxLength: 10 }), fc.nat(4))
    .map(([specs, makeRoom]) => {
      const load: Record<string, Record<string, number>> = {};
      const servers: Record<string, Partial<Server>> = {};
      const members: string[][] = [[], []];
      for (const [h, spec] of specs.entries()) {
        const own: Record<string, number> = {};
        let left = spec.fullAt;
        for (const [s, { gib, is, group }] of spec.guests.entries()) {
          if (gib > left) continue;
          left -= gib;
          own[`s${h}-${s}`] = gib;
          servers[`s${h}-${s}`] = is;
          members[group]?.push(`s${h}-${s}`);
        }
        load[`hv${h}`] = own;
      }
      const claims = specs.flatMap(({ isClaimed }, h) => (isClaimed ? [[`hv${h}`, CLAIM] as const] : []));
      return question(load, {
        rules: rulesWith({ makeRoom }),
        servers,
        hosts: Object.fromEntries(specs.map(({ is }, h) => [`hv${h}`, is])),
        groups: members.map((ids, g) => group(`g${g}`, ids)),
        exclusions: { ...NO_EXCLUSIONS, claims: Object.fromEntries(claims) },
      });
    });

  /** Replays moves one by one with rules of its own, and uses nothing of the planner. */
  class Checker {
    readonly #asked: RebootPlanInput;
    readonly #at: Map<string, string>;

    constructor(asked: RebootPlanInput) {
      this.#asked = asked;
      this.#at = new Map(asked.fleet.servers.map(({ id, hypervisor }) => [id, hypervisor]));
    }

    faultsOfDrain(name: string, moves: readonly (readonly [id: string, to: string])[]): string[] {
      const others = moves.filter(([id]) => this.#at.get(id) !== name);
      const faults = moves.flatMap(([id, to]) => this.#move(id, to, name).map((fault) => `${id}: ${fault}`));
      if (others.length > this.#asked.rules.makeRoom) faults.push('too many other servers move');
      if (new Set(moves.map(([id]) => id)).size < moves.length) faults.push('a server moves twice');
      if (this.#serversOn(name).some(({ status }) => status === 'ACTIVE')) faults.push('it is not empty');
      return faults;
    }

    #serversOn(name: string): Server[] {
      return this.#asked.fleet.servers.filter(({ id }) => this.#at.get(id) === name);
    }

    #move(id: string, target: string, drained: string): string[] {
      const { fleet, exclusions } = this.#asked;
      const moved = fleet.servers.find((one) => one.id === id)!;
      const from = fleet.hypervisors.find(({ name }) => name === this.#at.get(id))!;
      const to = fleet.hypervisors.find(({ name }) => name === target)!;
      const there = this.#serversOn(target);
      const mates = fleet.groups
        .filter(({ members }) => members.includes(id))
        .flatMap(({ members }) => members);
      const rules = {
        'the target is out of service': target === drained || to === from,
        'there is no room':
          [moved, ...there].reduce((sum, one) => sum + one.size.ramMb, 0) > to.capacity.ramMb,
        'it leaves its zone': from.zone !== to.zone,
        'the CPU is older': from.traits.some((trait) => !to.traits.includes(trait)),
        'it joins a member of its group': there.some((one) => mates.includes(one.id)),
        'it may not move': moved.locked || moved.status !== 'ACTIVE' || 'nightshift:drain' in moved.metadata,
        'a claim is ignored':
          from.name !== drained && (from.name in exclusions.claims || target in exclusions.claims),
      };
      this.#at.set(id, target);
      return Object.entries(rules).flatMap(([fault, isBroken]) => (isBroken ? [fault] : []));
    }
  }

  it('every drain of a plan that needs room is legal move by move, and moves the servers that the plan names', async () => {
    const seen = { makesRoom: 0, after: 0 };

    await fc.assert(
      fc.property(clouds, (asked) => {
        const { order } = planReboots(asked);
        if (order.every(({ makesRoom, after }) => !makesRoom && !after)) return;
        const [planned, checker] = [new PlannedFleet(asked), new Checker(asked)];
        for (const { name, makesRoom = [], after } of order) {
          const { firstMoves, places } = planned.tryReboot(name)!;
          const chain = firstMoves.map(({ server, to }) => [server.id, to] as const);

          expect(checker.faultsOfDrain(name, [...chain, ...places])).toEqual([]);
          expect(chain).toEqual(expect.arrayContaining(makesRoom.map(({ id, to }) => [id, to])));
          seen.makesRoom += Math.sign(makesRoom.length);
          seen.after += Number(after !== undefined);
        }
      }),
      { seed: 40, numRuns: 200 },
    );

    expect(Math.min(seen.makesRoom, seen.after)).toBeGreaterThan(15);
  });
});

describe('a hypervisor that is waiting for the owner of a GPU server', () => {
  const waitFor = (names: readonly string[], hasAgreed: boolean): Site => ({
    maxWaiting: 2,
    hosts: Object.fromEntries(names.map((name) => [name, { disabled: rebootReason(`wait~${name}`) }])),
    servers: Object.fromEntries(names.map((name) => [`${name}-gpu`, { pinned: 'physical GPU' }])),
    waiting: Object.fromEntries(
      names.map((name) => [
        name,
        waitRow({
          run: `wait~${name}`,
          since: Date.parse('2026-11-23T22:00:00Z'),
          agreed: hasAgreed ? { [`${name}-gpu`]: {} } : {},
        }),
      ]),
    ),
    policy: { ...POLICY, allow: { cold: false, stop: false } },
  });
  const codesIn = (asked: RebootPlanInput) =>
    Object.fromEntries(
      planReboots(asked).waits.map(({ name, reasons = [] }) => [name, reasons.map(({ code }) => code)]),
    );

  it.each([
    [false, 100, ['servers-block']],
    [true, 20, ['servers-block']],
    [true, 100, ['servers-block', 'capacity-missing']],
  ])(
    'with consent: %s, and %i GiB in use on the only target, has the obstacles %j',
    (hasAgreed, used, codes) => {
      const load = { hv1: { 'hv1-gpu': 8, web: 64 }, target: { other: used } };
      const asked = question(load, { ...waitFor(['hv1'], hasAgreed), needs: { hv1: needsReboot() } });

      expect(codesIn(asked)).toEqual({ hv1: codes });
    },
  );

  it('lacks no room if it gets room from the reboot of another one whose owner has agreed', () => {
    const load = {
      hv1: { 'hv1-gpu': 8, small: 16 },
      hv2: { 'hv2-gpu': 8, large: 112 },
      target: { other: 100 },
    };
    const needs = { hv1: needsReboot(), hv2: needsReboot() };

    const codes = codesIn(question(load, { ...waitFor(['hv1', 'hv2'], true), needs }));

    expect(codes).toEqual({ hv1: ['servers-block'], hv2: ['servers-block'] });
  });
});
