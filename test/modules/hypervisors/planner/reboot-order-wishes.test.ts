/** Effect of owners' preferences and of measured throughput on the plan of a night. */
import { describe, expect, it } from 'vitest';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, needsReboot, server, size } from '../../../support/builders.ts';
import { NO_EXCLUSIONS, PLAIN_SITE } from '../../../support/plan-input.ts';

const wish = (value: string) => ({ metadata: { 'nightshift:drain': value } });

const WAITING = { projects: {}, classes: [], allow: { cold: true, stop: true }, waitDays: 7 };

function plan(servers: Server[], more: Partial<RebootPlanInput> = {}, room = 128) {
  const spare = hypervisor('spare', { capacity: { ...hypervisor('x').capacity, ramMb: room * 1024 } });
  return planReboots({
    ...PLAIN_SITE,
    fleet: {
      takenAt: '2026-11-24T22:00:00Z',
      hypervisors: [hypervisor('hv1'), spare],
      servers,
      groups: [],
    },
    needs: { hv1: needsReboot() },
    armed: true,
    limit: 5,
    waiting: {},
    maxWaiting: 1,
    policy: { projects: { beta: 'never' }, classes: [], allow: { cold: true, stop: true } },
    ...more,
  });
}

describe('a hypervisor whose guests have drain preferences', () => {
  it.each([
    [
      'never',
      server('a', 'hv1', wish('never')),
      'a has an owner who does not want it touched (nightshift:drain = never)',
    ],
    [
      'ask',
      server('a', 'hv1', wish('ask')),
      'a has an owner who wants to be asked first (nightshift:drain = ask)',
    ],
    [
      'never, inherited from its project',
      server('a', 'hv1', { projectId: 'beta' }),
      'a must not be touched under a rule of this site (project beta: never)',
    ],
  ])(
    'does not schedule a reboot for a hypervisor that hosts a server with the drain preference %s',
    (_, guest, why) => {
      expect(plan([guest]).held).toMatchObject([{ name: 'hv1', why: `the server ${why}` }]);
    },
  );

  it('requires spare capacity for servers that are migrated, but not for servers that are stopped', () => {
    const large = { size: size(64) };
    const stays = server('stop', 'hv1', { ...wish('stop'), ...large });
    const moves = server('cold', 'hv1', { ...wish('cold'), ...large });

    expect(plan([stays], {}, 8).order).toMatchObject([{ name: 'hv1', guests: 1, ramMb: 0 }]);
    expect(plan([moves], {}, 8).held[0]?.why).toMatch(
      /^no other hypervisor has |^the other hypervisors are short of /,
    );
    expect(plan([moves], {}).order).toMatchObject([{ name: 'hv1', guests: 1, ramMb: 65_536 }]);
  });

  it('does not wait for a server with a passthrough device if the server may be stopped', () => {
    const gpu = { pinned: 'PCI device of class gpu' };

    expect(plan([server('a', 'hv1', { ...wish('stop'), ...gpu })], { policy: WAITING })).toMatchObject({
      waits: [],
      order: [{ name: 'hv1' }],
    });
    expect(plan([server('a', 'hv1', gpu)], { policy: WAITING })).toMatchObject({
      waits: [{ name: 'hv1' }],
      order: [],
    });
  });
});

describe('a server with a passthrough device that prefers cold migration', () => {
  const gpu = server('a', 'hv1', { ...wish('cold'), pinned: 'PCI device of class gpu' });
  const own = {
    hypervisor: 'hv1',
    provider: 'p1',
    resourceClass: 'VGPU',
    capacity: 1,
    bookedBy: { a: 1 },
    traits: [],
  };
  const other = { ...own, hypervisor: 'spare', provider: 'p2', bookedBy: {} };

  it('waits for a server if no other hypervisor has a free device for it, and says so', () => {
    const devices = [own, { ...other, bookedBy: { someone: 1 } }];

    expect(plan([gpu], { devices, policy: WAITING })).toMatchObject({
      order: [],
      waits: [
        {
          name: 'hv1',
          why: 'the server a has a GPU, so it cannot be live-migrated. No device of class VGPU is free elsewhere (0 of 1)',
        },
      ],
    });
  });

  it('plans the cold migration of a server with a passthrough device if a device is free elsewhere, or if devices are not tracked', () => {
    expect(plan([gpu], { devices: [own, other] }).order).toMatchObject([{ name: 'hv1', guests: 1 }]);
    expect(plan([gpu]).order).toMatchObject([{ name: 'hv1', guests: 1 }]);
  });
});

describe('an owner who refuses to have a server stopped', () => {
  const why = 'kim recorded that its owner does not agree to a restart: a long job';
  const gpu = { pinned: 'PCI device of class gpu' };
  const exclusions = { ...NO_EXCLUSIONS, now: Date.parse('2026-11-26T22:00:00Z') };
  const refused = (at: string) => ({
    noticeHours: 0,
    notices: {},
    refusals: { a: { why, at: Date.parse(at) } },
  });

  it("blocks a hypervisor's reboot for a month after an owner refuses to have a server stopped, or until the owner replies again", () => {
    const notice = refused('2026-11-24T22:00:00Z');
    const policy = { projects: {}, classes: [], allow: { cold: true, stop: false }, owners: { ask: true } };

    expect(plan([server('a', 'hv1', gpu)], { exclusions, notice, policy }).held).toMatchObject([
      {
        name: 'hv1',
        reasons: [
          {
            code: 'stop-refused',
            facts: { servers: [{ name: 'a', why, askAgainAt: '2026-12-24T22:00:00.000Z' }] },
          },
          { code: 'servers-block' },
        ],
      },
    ]);
    const agrees = server('a', 'hv1', { ...gpu, ...wish('stop') });
    expect(plan([agrees], { exclusions, notice, policy }).waits).toMatchObject([{ name: 'hv1' }]);
    const old = refused('2026-10-27T21:59:59Z');
    expect(plan([server('a', 'hv1', gpu)], { exclusions, notice: old, policy }).waits).toMatchObject([
      { name: 'hv1' },
    ]);
  });
});

describe('a hypervisor with a GPU server at a site without a mail relay', () => {
  const planWith = (owners: object, state: object = {}) =>
    plan([server('a', 'hv1', { pinned: 'PCI device of class gpu', ...state })], {
      lacksMail: true,
      policy: {
        projects: {},
        classes: [],
        allow: { cold: false, stop: false },
        owners: { ask: true, ...owners },
      },
    });

  it.each([
    ['a question', {}, {}],
    ['a question without a notice period', { noticeHours: 0 }, {}],
    ['the notice to an owner who has agreed in advance', { noticeHours: 48 }, wish('stop')],
  ])('is not disabled for %s', (_, owners, state) => {
    expect(planWith(owners, state)).toMatchObject({
      waits: [],
      held: [{ name: 'hv1', reasons: [{ code: 'no-relay' }, { code: 'servers-block' }] }],
    });
  });

  it.each([
    ['the site waits for such servers to end', { otherwise: 'wait' }, {}],
    ['its owner has agreed in advance, and needs no notice', { noticeHours: 0 }, wish('stop')],
  ])('waits if %s', (_, owners, state) => {
    expect(planWith(owners, state).waits).toMatchObject([{ name: 'hv1' }]);
  });
});

it('estimates the drain time of a hypervisor from the migration speed that was measured on it', () => {
  const guests = [server('a', 'hv1', { size: { ramMb: 10_000, diskGb: 0, vcpus: 1 } })];
  const drainSeconds = (measured: RebootPlanInput['measured']) =>
    plan(guests, { measured }).order[0]?.drainSeconds;

  expect(drainSeconds({})).toBe(105);
  expect(drainSeconds({ hv1: [50, 50, 50, 50, 50] })).toBe(205);
  expect(drainSeconds({ hv1: [50] })).toBe(105);
  expect(drainSeconds({ other: [50, 50, 50, 50, 50] })).toBe(105);
});

it.each([
  [
    'a',
    { waits: [], held: [{ name: 'hv1', reasons: [{ code: 'relay-fails' }, { code: 'servers-block' }] }] },
  ],
  ['elsewhere', { waits: [{ name: 'hv1' }] }],
])('begins a wait only if no question about its servers is unsent (server %s)', (id, expected) => {
  const planned = plan([server('a', 'hv1', { pinned: 'PCI device of class gpu' })], {
    unsentQuestions: { [id]: {} },
    policy: { projects: {}, classes: [], allow: { cold: false, stop: false }, owners: { ask: true } },
  });

  expect(planned).toMatchObject(expected);
});
