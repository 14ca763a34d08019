/** The reboot order: empty hypervisors first, then the cheapest drains, with a reason for each one held. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../../../src/modules/hypervisors/planner/start-limits.ts';
import { rebootReason } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { RebootNeed } from '../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { reservedReason } from '../../../../src/modules/hypervisors/tables/reservations.ts';
import type { Fleet, Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { serverKindOf } from '../../../../src/modules/openstack/fleet/server-lifetimes.ts';
import { hypervisor, needsNone, needsReboot, server, size } from '../../../support/builders.ts';
import { NO_EXCLUSIONS, PLAIN_SITE, WAITS } from '../../../support/plan-input.ts';
import { waitRow } from '../support/wait-row.ts';

function question(
  hypervisors: Hypervisor[],
  servers: Server[] = [],
  more: Partial<RebootPlanInput> = {},
): RebootPlanInput {
  const fleet: Fleet = { takenAt: '2026-11-24T22:00:00Z', hypervisors, servers, groups: [] };
  const needs = Object.fromEntries(hypervisors.map(({ name }) => [name, needsReboot()]));
  return {
    ...PLAIN_SITE,
    fleet,
    needs,
    armed: true,
    limit: 100,
    waiting: {},
    maxWaiting: 1,
    ...more,
  };
}

function waitingSite(...given: Parameters<typeof question>): RebootPlanInput {
  return { ...question(...given), ...WAITS };
}

const roomy = hypervisor('roomy');
const onlyHv1: Partial<RebootPlanInput> = { needs: { hv1: needsReboot() } };

describe('planReboots', () => {
  it('reboots empty hypervisors first, then hypervisors with the shortest estimated drain time, and breaks ties by name', () => {
    const hypervisors = ['hv1', 'hv2', 'hv3', 'hv10'].map((name) => hypervisor(name));
    const servers = [server('big', 'hv1', { size: size(64) }), server('small', 'hv2', { size: size(8) })];

    const { order } = planReboots(question(hypervisors, servers));

    expect(order.map(({ name }) => name)).toEqual(['hv3', 'hv10', 'hv2', 'hv1']);
    expect(order.at(-1)).toEqual({
      name: 'hv1',
      guests: 1,
      ramMb: 65_536,
      diskGb: 10,
      why: '6.1.0-18 runs, 6.1.0-28 boots next',
      drainSeconds: 763,
      needSeconds: 1526,
      domains: ['zone nova'],
    });
  });

  it('drains a hypervisor with a paused server after the others, even if its drain is shorter', () => {
    const servers = [
      server('paused', 'hv1', { size: size(8), status: 'PAUSED' }),
      server('big', 'hv2', { size: size(64) }),
    ];

    const { order } = planReboots(question([hypervisor('hv1'), hypervisor('hv2')], servers));

    expect(order.map(({ name }) => name)).toEqual(['hv2', 'hv1']);
  });

  it('plans hypervisors reserved for the campaign before other empty hypervisors', () => {
    const kept = { run: 'defragment-hypervisors~1', until: Date.parse('2026-11-25T05:00:00Z') };
    const hypervisors = [hypervisor('hv1'), hypervisor('hv2', { disabled: reservedReason(kept) })];

    const { order, held } = planReboots(question(hypervisors, [], { reserved: { hv2: kept } }));

    expect(order.map(({ name }) => name)).toEqual(['hv2', 'hv1']);
    expect(held).toEqual([]);
  });

  it('does not schedule a reboot for a reserved hypervisor if somebody has changed its disable reason', () => {
    const kept = { run: 'defragment-hypervisors~1', until: Date.parse('2026-11-25T05:00:00Z') };
    const hypervisors = [hypervisor('hv1', { disabled: 'disk swap, ask Kim' })];

    const { held } = planReboots(question(hypervisors, [], { reserved: { hv1: kept } }));

    expect(held).toMatchObject([{ name: 'hv1', why: 'disabled by somebody else: "disk swap, ask Kim"' }]);
  });

  it('counts a reserved hypervisor as spare capacity for the drains that follow its reboot', () => {
    const kept = { run: 'defragment-hypervisors~1', until: Date.parse('2026-11-25T05:00:00Z') };
    const hypervisors = [hypervisor('hv1'), hypervisor('hv2', { disabled: reservedReason(kept) })];

    const { order } = planReboots(question(hypervisors, [server('a', 'hv1')], { reserved: { hv2: kept } }));

    expect(order.map(({ name }) => name)).toEqual(['hv2', 'hv1']);
  });

  it('treats a hypervisor that has only stopped servers as empty', () => {
    const { order } = planReboots(question([hypervisor('hv1')], [server('s', 'hv1', { status: 'SHUTOFF' })]));

    expect(order[0]).toMatchObject({ guests: 0, drainSeconds: 0 });
  });

  it('postpones the hypervisors that exceed the reboot limit, and keeps their order', () => {
    const plan = planReboots(
      question(
        ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
        [],
        { limit: 1 },
      ),
    );

    expect(plan.order.map(({ name }) => name)).toEqual(['hv1']);
    expect(plan.later).toEqual(['hv2', 'hv3']);
  });

  it('includes only hypervisors that need a reboot in the reboot plan', () => {
    expect(planReboots(question([hypervisor('hv1')], [], { needs: { hv1: needsNone() } }))).toEqual({
      order: [],
      waits: [],
      held: [],
      later: [],
    });
  });

  it.each<{ why: string; is?: Partial<Hypervisor>; guests?: Server[]; more?: Partial<RebootPlanInput> }>([
    { why: 'disabled by somebody else: "disk swap, ask Kim"', is: { disabled: 'disk swap, ask Kim' } },
    { why: 'disabled by somebody else, who gave no reason', is: { disabled: '' } },
    {
      why: 'disabled (by nightshift reboot-hypervisors~20261123T224100Z)',
      is: { disabled: 'nightshift reboot-hypervisors~20261123T224100Z: reboot' },
    },
    { why: 'its compute service is down', is: { up: false } },
    { why: 'not armed (outside aggregate canary)', more: { armed: { aggregates: ['canary'] } } },
    { why: 'not armed', more: { armed: false } },
    {
      why: '6.1.0-28 boots next, which is not on the site’s list',
      more: {
        needs: {
          hv1: { need: 'unclear', why: '6.1.0-28 boots next, which is not on the site’s list', unfit: true },
        },
      },
    },
    {
      why: 'the server gpu-a has a PCI device, so it cannot be live-migrated. The server web is locked',
      guests: [server('gpu-a', 'hv1', { pinned: 'PCI device' }), server('web', 'hv1', { locked: true })],
    },
    {
      why: 'the server web has a resize that nobody has confirmed',
      guests: [server('web', 'hv1', { status: 'VERIFY_RESIZE' })],
    },
    {
      why: 'the server web is being built',
      guests: [server('web', 'hv1', { status: 'BUILD' })],
    },
    {
      why: 'Nova cannot see 1 server, because a cell is down',
      guests: [server('lost', '', { status: 'UNKNOWN' })],
    },
    {
      why: 'no other hypervisor has 200 GiB of memory, 50 vCPU, 10 GiB of disk free for huge',
      guests: [server('huge', 'hv1', { size: size(200) })],
    },
  ])('leaves a hypervisor out of the plan with the reason: $why', ({ why, is, guests, more }) => {
    const plan = planReboots(question([hypervisor('hv1', is), roomy], guests, { ...onlyHv1, ...more }));

    expect(plan.held).toMatchObject([{ name: 'hv1', why }]);
    expect(plan.order).toEqual([]);
  });

  it.each([
    ['disabled', { reason: 'disk swap' }, { disabled: 'disk swap' }],
    ['service-down', {}, { up: false }],
  ])('gives the reason %s as a code with its facts', (code, facts, is) => {
    const { held } = planReboots(question([hypervisor('hv1', is), roomy], []));

    expect(held[0]?.reasons).toEqual([{ code, facts }]);
  });

  it.each<{ what: string; is?: Partial<Hypervisor>; more?: Partial<RebootPlanInput>; held: object }>([
    {
      what: 'with a cause that other hosts may share',
      held: { why: 'hv1 cannot be reached', unchecked: 'the host cannot be reached' },
    },
    {
      what: 'even if the job is not armed for it',
      more: { armed: false },
      held: { why: 'hv1 cannot be reached', unchecked: 'the host cannot be reached' },
    },
    {
      what: 'with a possible reason why it does not respond',
      is: { disabled: 'disk swap' },
      held: {
        why: 'disabled by somebody else: "disk swap"',
        unchecked: 'disabled by somebody else: "disk swap"',
      },
    },
  ])(
    'lists hypervisors that could not be checked separately from those that need a reboot ($what)',
    ({ is, more, held }) => {
      const needs = {
        hv1: { need: 'unclear', why: 'hv1 cannot be reached', cause: 'the host cannot be reached' },
      } as const;
      const plan = planReboots(question([hypervisor('hv1', is), roomy], [], { needs, ...more }));

      expect(plan.held).toMatchObject([{ name: 'hv1', ...held }]);
    },
  );

  describe('servers that cannot be moved', () => {
    const RUN = 'reboot-hypervisors~20261123T224100Z~hv1';
    const why = 'the server gpu has a PCI device, so it cannot be live-migrated';
    const gpus = ['hv1', 'hv2'].map((hv) =>
      server(hv === 'hv1' ? 'gpu' : 'gpu2', hv, { pinned: 'PCI device' }),
    );

    it('leaves their hypervisors in service unless a wait was asked for', () => {
      const { waits, held } = planReboots(question([hypervisor('hv1')], gpus));

      expect(waits).toEqual([]);
      expect(held).toMatchObject([{ name: 'hv1', why, reasons: [{ code: 'servers-block' }] }]);
    });

    it('limits how many hypervisors may wait for unmovable servers at the same time', () => {
      const { waits, held } = planReboots(waitingSite([hypervisor('hv1'), hypervisor('hv2')], gpus));

      expect(waits).toMatchObject([{ name: 'hv1', why }]);
      expect(held).toMatchObject([
        {
          name: 'hv2',
          why: 'the server gpu2 has a PCI device, so it cannot be live-migrated. 1 other hypervisor is already disabled and waiting for such servers (maxWaiting=1)',
          isBlocked: true,
        },
      ]);
    });

    it('does not wait for unmovable servers if waiting is turned off', () => {
      const { waits, held } = planReboots(waitingSite([hypervisor('hv1')], gpus, { maxWaiting: 0 }));

      expect(waits).toEqual([]);
      expect(held).toMatchObject([
        {
          name: 'hv1',
          why: 'the server gpu has a PCI device, so it cannot be live-migrated. Waiting for such servers is turned off (maxWaiting=0)',
          isBlocked: true,
        },
      ]);
    });

    it('among hypervisors with unmovable servers, first waits for the one whose devices are expected to sit idle for the shortest time', () => {
      const now = Date.parse('2026-11-24T22:00:00Z');
      const born = (days: number) => new Date(now - days * 86_400_000).toISOString();
      const short = server('short', 'hv2', { pinned: 'PCI device', projectId: 'beta', createdAt: born(0) });
      const long = server('long', 'hv1', { pinned: 'PCI device', createdAt: born(0) });
      const life = (kind: Server, days: number) => ({
        kind: serverKindOf(kind),
        createdAt: Date.parse(born(days)),
        seenAt: now,
        ended: true,
      });
      const lifetimes = Object.fromEntries(
        [1, 2, 3, 4, 5].flatMap((i) => [
          [`short-${i}`, life(short, 2)],
          [`long-${i}`, life(long, 30)],
        ]),
      );

      const { waits, held } = planReboots(
        waitingSite([hypervisor('hv1'), hypervisor('hv2')], [long, short], {
          lifetimes,
          exclusions: { ...NO_EXCLUSIONS, now },
        }),
      );

      expect(waits).toMatchObject([
        {
          name: 'hv2',
          why: 'the server short has a PCI device, so it cannot be live-migrated. Half of similar servers are gone within 2 days and 90% within 2 days, based on 5 servers',
          idleDays: 2,
        },
      ]);
      expect(held.map(({ name }) => name)).toEqual(['hv1']);
    });

    it('does not start a second wait for a hypervisor that another run is waiting for, but counts it towards the limit on waiting hypervisors', () => {
      const waiting = { hv1: waitRow({ run: RUN, since: Date.parse('2026-11-23T23:00:00Z') }) };
      const out = hypervisor('hv1', { disabled: rebootReason(RUN) });

      const { waits, held } = planReboots(waitingSite([out, hypervisor('hv2')], gpus, { waiting }));

      expect(waits).toMatchObject([{ name: 'hv1', why, run: RUN, since: '2026-11-23T23:00:00.000Z' }]);
      expect(held.map(({ name }) => name)).toEqual(['hv2']);
    });

    it('stops waiting for unmovable servers if somebody else has disabled the hypervisor', () => {
      const waiting = { hv1: waitRow({ run: RUN, since: Date.parse('2026-11-23T23:00:00Z') }) };
      const theirs = hypervisor('hv1', { disabled: 'disk swap, ask Kim' });

      const { waits, held } = planReboots(waitingSite([theirs], gpus, { waiting }));

      expect(waits).toEqual([]);
      expect(held).toMatchObject([{ name: 'hv1', why: 'disabled by somebody else: "disk swap, ask Kim"' }]);
    });
  });

  it("schedules Nightshift's own hypervisor last, even after hypervisors that take longer to drain", () => {
    const servers = [server('own', 'hv1', { size: size(1) }), server('big', 'hv2', { size: size(64) })];
    const hypervisors = [hypervisor('hv1'), hypervisor('hv2'), roomy];

    const { order } = planReboots(
      question(hypervisors, servers, { policy: { ...PLAIN_SITE.policy, self: ['own'] } }),
    );

    expect(order.map(({ name }) => name)).toEqual(['roomy', 'hv2', 'hv1']);
  });

  it("starts waiting for a hypervisor's unmovable servers only when the rollout reaches its stage", () => {
    const rings = { ...NO_START_LIMITS, rings: [{ hypervisors: 1 }, 'all' as const] };
    const gpu = server('gpu', 'hv2', { pinned: 'PCI device' });

    const { order, waits, held } = planReboots(
      waitingSite([hypervisor('hv1'), hypervisor('hv2')], [gpu], { startLimits: { ...rings, ringDays: 1 } }),
    );

    expect([order.map(({ name }) => name), waits.map(({ name }) => name)]).toEqual([['hv1'], []]);
    expect(held).toMatchObject([
      {
        name: 'hv2',
        why: 'kernel 6.1.0-28 goes to 1 other hypervisor first',
        reasons: [{ code: 'ring' }, { code: 'servers-block' }],
      },
    ]);
  });

  it('includes a hypervisor in the reboot plan if the current run disabled it', () => {
    const ownDisableReason = 'nightshift reboot-hypervisors~1~hv1: reboot for a new kernel';

    const { order } = planReboots(
      question([hypervisor('hv1', { disabled: ownDisableReason })], [], { ownDisableReason }),
    );

    expect(order.map(({ name }) => name)).toEqual(['hv1']);
  });

  it('includes a hypervisor in the reboot plan if the job is allowed to change its host aggregate', () => {
    const canary = hypervisor('hv1', { aggregates: ['rack-a', 'canary'] });

    const plan = planReboots(question([canary, roomy], [], { armed: { aggregates: ['canary'] } }));

    expect(plan.order.map(({ name }) => name)).toEqual(['hv1']);
  });

  it('the reboot plan accounts for every hypervisor exactly once', async () => {
    await fc.assert(
      fc.property(fleets, fc.integer({ min: 1, max: 4 }), (spec, limit) => {
        const hypervisors = spec.map(({ is }, n) => hypervisor(`hv${n}`, is));
        const servers = spec.flatMap(({ guests }, n) =>
          guests.map((is, g) => server(`s${n}-${g}`, `hv${n}`, is)),
        );
        const needs = Object.fromEntries(spec.map(({ need }, n) => [`hv${n}`, need]));

        const { order, held, later } = planReboots(question(hypervisors, servers, { needs, limit }));

        const named = [...order.map(({ name }) => name), ...held.map(({ name }) => name), ...later];
        const needy = Object.keys(needs).filter((name) => needs[name]?.need !== 'no');
        expect(named.toSorted()).toEqual(needy.toSorted());
        expect(order.length).toBeLessThanOrEqual(limit);
        expect(held.every(({ why }) => why.length > 0)).toBe(true);
      }),
    );
  });
});

const unclear: RebootNeed = { need: 'unclear', why: 'cannot be reached' };
const fleets = fc.array(
  fc.record({
    need: fc.constantFrom(needsReboot(), needsReboot(), needsNone(), unclear),
    is: fc.constantFrom<Partial<Hypervisor>>({}, {}, { up: false }, { disabled: 'x' }, { zone: 'az2' }),
    guests: fc.array(
      fc.constantFrom<Partial<Server>>({}, { status: 'SHUTOFF' }, { locked: true }, { size: size(120) }),
      { maxLength: 3 },
    ),
  }),
  { maxLength: 6 },
);

describe('hypervisors that would wait at the same time', () => {
  const gpus = ['hv1', 'hv2', 'hv3'].map((name) =>
    server(`gpu-${name}`, name, { pinned: 'PCI device of class gpu' }),
  );
  const hosts = ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name));

  it.each([
    ['no server has to move', [], ['hv1', 'hv2', 'hv3']],
    ['a server of the first has to move', [server('web', 'hv1')], ['hv1', 'hv2']],
    ['a server of the last has to move', [server('web', 'hv3')], ['hv1', 'hv2']],
  ])('keeps a target in service only where needed, if %s', (_, movers, expected) => {
    const { waits, held, unwaited } = planReboots(
      waitingSite(hosts, [...gpus, ...movers], { maxWaiting: 3 }),
    );

    expect(waits.map(({ name }) => name)).toEqual(expected);
    expect(held.map(({ reasons = [] }) => reasons.at(-1)?.code)).toEqual(movers.map(() => 'room-later'));
    expect(unwaited).toBeUndefined();
  });

  it('starts no wait on the only target of a wait that is under way', () => {
    const fleet = [hypervisor('hv1', { disabled: rebootReason('run') }), hypervisor('hv2')];
    const more = {
      maxWaiting: 3,
      waiting: { hv1: waitRow({ run: 'run', since: Date.parse('2026-11-20T22:00:00Z') }) },
    };

    const { waits } = planReboots(waitingSite(fleet, [...gpus.slice(0, 2), server('web', 'hv1')], more));

    expect(waits.map(({ name }) => name)).toEqual(['hv1']);
  });
});
