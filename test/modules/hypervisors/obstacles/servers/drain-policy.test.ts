/** The drain decision for each kind of server, with a reason wherever one holds up the drain. */

import { describe, expect, it } from 'vitest';
import { describeServerCause } from '../../../../../src/modules/hypervisors/obstacles/servers/describe-server-cause.ts';
import {
  type DrainDecision,
  type DrainPolicy,
  decideDrain,
} from '../../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import type { DrainPreference } from '../../../../../src/modules/hypervisors/options/drain-options.ts';
import { DRAIN_PREFERENCES } from '../../../../../src/modules/hypervisors/options/drain-options.ts';
import type { Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { server } from '../../../../support/builders.ts';
import { outcomeOf } from '../../support/drain-decisions.ts';

const KEY = 'nightshift:drain';
const EVERYTHING: DrainPolicy = { projects: {}, classes: [], allow: { cold: true, stop: true } };

function inWords(decision: DrainDecision): object {
  const { does } = decision;
  return 'cause' in decision ? { does, why: describeServerCause(decision.cause).problem } : { does };
}

describe('decideDrain', () => {
  it.each([
    ['ACTIVE', 'live'],
    ['PAUSED', 'live'],
    ['SHUTOFF', 'stays'],
    ['SUSPENDED', 'stays'],
    ['SHELVED', 'stays'],
    ['SHELVED_OFFLOADED', 'stays'],
    ['SOFT_DELETED', 'stays'],
    ['DELETED', 'stays'],
    ['BUILD', 'waits'],
    ['REBUILD', 'waits'],
    ['REBOOT', 'waits'],
    ['HARD_REBOOT', 'waits'],
    ['PASSWORD', 'waits'],
    ['RESIZE', 'waits'],
    ['REVERT_RESIZE', 'waits'],
    ['MIGRATING', 'waits'],
    ['VERIFY_RESIZE', 'blocks'],
    ['RESCUE', 'blocks'],
    ['ERROR', 'blocks'],
    ['UNKNOWN', 'blocks'],
    ['A_STATUS_OF_2031', 'blocks'],
  ])('given a server in the status %s, the drain decision is "%s"', (status, does) => {
    expect(decideDrain(server('web-1', 'hv1', { status })).does).toBe(does);
  });

  it.each([
    { what: 'a running server that is locked', is: { locked: true }, does: 'blocks', why: 'is locked' },
    { what: 'a locked server that is stopped', is: { locked: true, status: 'SHUTOFF' }, does: 'stays' },
    {
      what: 'a running server that cannot be migrated',
      is: { pinned: 'PCI device of class gpu' },
      does: 'blocks',
      why: 'has a GPU, so it cannot be live-migrated',
    },
    {
      what: 'a stopped server that cannot be migrated',
      is: { pinned: 'PCI device', status: 'SHUTOFF' },
      does: 'stays',
    },
    {
      what: 'a stopped server that is being started',
      is: { status: 'SHUTOFF', task: 'powering-on' },
      does: 'waits',
      why: 'is busy (powering-on)',
    },
    {
      what: 'a running server with a snapshot in progress',
      is: { task: 'image_snapshot' },
      does: 'waits',
      why: 'is busy (image_snapshot)',
    },
    {
      what: 'an unconfirmed resize, busy or not',
      is: { status: 'VERIFY_RESIZE', task: 'resize_confirming' },
      does: 'blocks',
      why: 'has a resize that nobody has confirmed',
    },
  ])('given $what, the drain decision is $does', ({ is, does, why }) => {
    const decision = decideDrain(server('web-1', 'hv1', is));

    expect(inWords(decision)).toEqual({ does, why });
  });
});

describe('decideDrain, with drain preferences', () => {
  it.each<[string, object, Partial<DrainPolicy>, string, string?]>([
    ['follows the preference live', { metadata: { [KEY]: 'live' } }, {}, 'live'],
    ['follows the preference cold if cold migration is allowed', { metadata: { [KEY]: 'cold' } }, {}, 'cold'],
    [
      'handles the preference cold if cold migration is not allowed',
      { metadata: { [KEY]: 'cold' } },
      { allow: { cold: false, stop: true } },
      'blocks',
      'is only to be migrated cold (nightshift:drain = cold), which this site does not allow (allow.cold)',
    ],
    ['follows the preference stop if stopping is allowed', { metadata: { [KEY]: 'stop' } }, {}, 'stop'],
    [
      'handles the preference stop if stopping is not allowed',
      { metadata: { [KEY]: 'stop' } },
      { allow: { cold: true, stop: false } },
      'blocks',
      'is only to be stopped (nightshift:drain = stop), which this site does not allow (allow.stop)',
    ],
    [
      'handles the preference stop for a server with a device',
      { metadata: { [KEY]: 'stop' }, pinned: 'PCI device' },
      {},
      'stop',
    ],
    [
      'handles the preference live for a server with a device',
      { metadata: { [KEY]: 'live' }, pinned: 'PCI device' },
      {},
      'blocks',
      'has a PCI device, so it cannot be live-migrated',
    ],
    [
      'handles a server whose owner wants to be asked',
      { metadata: { [KEY]: 'ask' } },
      {},
      'blocks',
      'has an owner who wants to be asked first (nightshift:drain = ask)',
    ],
    [
      'handles the preference never',
      { metadata: { [KEY]: 'never' } },
      {},
      'blocks',
      'has an owner who does not want it touched (nightshift:drain = never)',
    ],
    [
      'handles an unknown drain preference',
      { metadata: { [KEY]: 'Live' } },
      {},
      'blocks',
      'has an unknown drain policy (nightshift:drain = Live). The valid values are live, cold, stop, ask and never',
    ],
    [
      "uses the project's preference stop if the server has none",
      {},
      { projects: { alpha: 'stop' } },
      'stop',
    ],
    [
      'handles the preference live on a server whose project prefers never',
      { metadata: { [KEY]: 'live' } },
      { projects: { alpha: 'never' } },
      'live',
    ],
    [
      'handles a server without a preference whose class prefers never and whose project prefers live',
      { name: 'db-1' },
      { projects: { alpha: 'live' }, classes: [{ class: 'db', name: 'db-*', drain: 'never' }] },
      'blocks',
      'must not be touched under a rule of this site (class db: never)',
    ],
    [
      'handles the preference stop for a paused server',
      { metadata: { [KEY]: 'stop' }, status: 'PAUSED' },
      {},
      'blocks',
      'is to be stopped (nightshift:drain = stop), which Nova refuses while it is paused',
    ],
    [
      'handles the preference never for a server that is already stopped',
      { metadata: { [KEY]: 'never' }, status: 'SHUTOFF' },
      {},
      'stays',
    ],
    [
      'handles the preference stop for a locked server',
      { metadata: { [KEY]: 'stop' }, locked: true },
      {},
      'blocks',
      'is locked',
    ],
  ])(
    "applies a server's drain preference when its hypervisor is drained (%s)",
    (_, is, policy, does, why) => {
      const decision = decideDrain(server('web-1', 'hv1', is), { ...EVERYTHING, ...policy });

      expect(inWords(decision)).toEqual({ does, why });
    },
  );
});

/** An independent second implementation, compared for every status, task, lock, device, preference, class and permission. */
describe('decideDrain, where owners are asked', () => {
  const asking: DrainPolicy = {
    projects: {},
    classes: [],
    allow: { cold: false, stop: false },
    owners: { ask: true },
  };
  const gpu = (wish?: string) =>
    server('gpu', 'hv1', {
      pinned: 'PCI device of class gpu',
      metadata: wish === undefined ? {} : { [KEY]: wish },
    });

  it.each([
    [undefined, 'device'],
    ['stop', 'device'],
    ['ask', 'device'],
    ['never', 'policy-never'],
    ['cold', 'device'],
  ])('given an unmovable server with the drain preference %s, the drain decision is "%s"', (wish, does) => {
    expect(outcomeOf(gpu(wish), asking)).toBe(does);
  });

  it('does not call the drain policy stop forbidden if it is the answer of the owner', () => {
    const agreeing = server('a', 'hv1', { metadata: { [KEY]: 'stop' } });

    expect(outcomeOf(agreeing, asking)).toBe('policy-needs-notice');
    expect(outcomeOf(agreeing, { ...asking, owners: undefined })).toBe('policy-not-allowed');
  });

  it.each([
    ['owner', 'stop', 'stop'],
    // Withdrawn in the meantime.
    ['owner', undefined, 'blocks'],
    ['owner', 'never', 'blocks'],
    ['operator', undefined, 'stop'],
    ['operator', 'ask', 'stop'],
    ['operator', 'never', 'blocks'],
  ] as const)(
    'if the %s has agreed to stop a server whose drain preference is %s, the drain decision is "%s"',
    (by, wish, does) => {
      expect(decideDrain(gpu(wish), { ...asking, agreed: { gpu: { by } } }).does).toBe(does);
    },
  );

  describe.each<[string, Partial<Server>, Partial<DrainPolicy>?]>([
    ['locked', { locked: true }],
    ['in-error', { status: 'ERROR' }],
    ['in-rescue', { status: 'RESCUE' }],
    ['unconfirmed-resize', { status: 'VERIFY_RESIZE' }],
    ['paused', { status: 'PAUSED' }, { projects: { alpha: 'stop' }, allow: EVERYTHING.allow }],
    ['policy-ask', {}, { projects: { alpha: 'ask' } }],
    ['policy-not-allowed', {}, { projects: { alpha: 'cold' } }],
    ['group', {}, { groupTies: { a: { group: 'etcd', policy: 'anti-affinity' } } }],
  ])('a server with the cause %s', (code, state, site) => {
    const a = server('a', 'hv1', state);
    const policy = { ...asking, ...site };
    const agreed = { a: { by: 'link', askedIn: a } } as const;

    it('is waited for only where owners are asked', () => {
      expect(decideDrain(a, policy)).toMatchObject({ cause: { code }, canAsk: true, isAwaited: true });
      expect(decideDrain(a, { ...policy, owners: undefined })).toMatchObject({
        canAsk: true,
        isAwaited: false,
      });
    });

    it('is stopped once its owner has agreed', () => {
      expect(outcomeOf(a, { ...policy, agreed })).toBe('stop');
    });

    it.each(['never', 'nevre'])('is neither asked about nor stopped with the drain policy %s', (wish) => {
      const vetoed = { ...a, metadata: { [KEY]: wish } };

      expect(decideDrain(vetoed, { ...policy, agreed })).toMatchObject({ does: 'blocks', canAsk: false });
    });
  });

  it.each([
    ['live', 'live'],
    ['cold', 'locked'],
    ['stop', 'locked'],
  ])(
    'with allow.locked, the outcome for a locked server with the drain policy %s is "%s"',
    (wish, outcome) => {
      const locked = server('a', 'hv1', { locked: true, metadata: { [KEY]: wish } });

      expect(outcomeOf(locked, { ...EVERYTHING, allow: { cold: true, stop: true, locked: true } })).toBe(
        outcome,
      );
    },
  );

  it('does not stop a server that has been locked or paused since its owner was asked', () => {
    const agreed: DrainPolicy = { ...asking, agreed: { gpu: { by: 'operator' } } };
    expect(decideDrain({ ...gpu(), locked: true }, agreed).does).toBe('blocks');
    expect(decideDrain({ ...gpu(), status: 'PAUSED' }, agreed).does).toBe('blocks');
  });
});

it.each([
  { movable: ['PCI device of class gpu-vf'], does: 'live' },
  { movable: ['virtual GPU', 'PCI device of class gpu-*'], does: 'live' },
  { movable: ['PCI device of class gpu'], does: 'blocks' },
])(
  'if the devices $movable are configured as movable, the drain decision for a server with a GPU is $does',
  ({ movable, does }) => {
    const policy = { projects: {}, classes: [], allow: { cold: false, stop: false }, movable };

    expect(decideDrain(server('a', 'hv1', { pinned: 'PCI device of class gpu-vf' }), policy).does).toBe(does);
  },
);

describe('all combinations of server state and drain policy', () => {
  const statuses = [
    'ACTIVE',
    'PAUSED',
    'SHUTOFF',
    'SUSPENDED',
    'SHELVED',
    'SHELVED_OFFLOADED',
    'SOFT_DELETED',
    'DELETED',
    'BUILD',
    'REBUILD',
    'REBOOT',
    'HARD_REBOOT',
    'PASSWORD',
    'RESIZE',
    'REVERT_RESIZE',
    'MIGRATING',
    'VERIFY_RESIZE',
    'RESCUE',
    'ERROR',
    'UNKNOWN',
    'A_STATUS_OF_2031',
    'constructor',
    '',
  ];
  const tasks = [undefined, 'deleting', 'image_snapshot', 'migrating', 'powering-on'];
  const wishes = [undefined, ...DRAIN_PREFERENCES, 'whatever'];
  const rows = statuses.flatMap((status) =>
    tasks.flatMap((task) =>
      wishes.flatMap((own) =>
        [undefined, ...DRAIN_PREFERENCES].flatMap((ofClass) =>
          [false, true].flatMap((locked) =>
            [undefined, 'PCI device'].flatMap((pinned) =>
              [false, true].map((allowed) => ({ status, task, own, ofClass, locked, pinned, allowed })),
            ),
          ),
        ),
      ),
    ),
  );

  function decide({ status, task, own, ofClass, locked, pinned, allowed }: (typeof rows)[number]) {
    const is: Parameters<typeof server>[2] = {
      status,
      locked,
      metadata: own === undefined ? {} : { [KEY]: own },
      ...(task === undefined ? {} : { task }),
      ...(pinned === undefined ? {} : { pinned }),
    };
    const classes = ofClass === undefined ? [] : [{ class: 'db', name: 'web-*', drain: ofClass }];
    const allow = { cold: allowed, stop: allowed };
    return decideDrain(server('web-1', 'hv1', is), { projects: {}, classes, allow });
  }

  it('returns a drain decision for every combination, with a reason whenever the server blocks the drain', () => {
    const without = rows.filter((row) => {
      const decision = decide(row);
      return ['waits', 'blocks'].includes(decision.does)
        ? !('cause' in decision) || !/^\w+ \w/.test(describeServerCause(decision.cause).problem)
        : 'cause' in decision;
    });

    expect(rows).toHaveLength(23 * 5 * 7 * 6 * 2 * 2 * 2);
    expect(without).toEqual([]);
  });

  it.each<[string, string[], (row: (typeof rows)[number]) => boolean]>([
    [
      'moves or stops only servers that are running, idle and unlocked',
      ['live', 'cold', 'stop'],
      (row) => row.status === 'ACTIVE' || row.status === 'PAUSED',
    ],
    ['never moves or stops a busy server', ['live', 'cold', 'stop'], ({ task }) => task === undefined],
    ['never moves or stops a locked server', ['live', 'cold', 'stop'], ({ locked }) => !locked],
    [
      'cold-migrates or stops a server only if it has that preference and the preference is allowed',
      ['cold', 'stop'],
      ({ own, ofClass, allowed }) => allowed && ['cold', 'stop'].includes(own ?? ofClass ?? ''),
    ],
    [
      'live-migrates a server only if it has no other preference',
      ['live'],
      ({ own, ofClass }) => (own ?? ofClass ?? 'live') === 'live',
    ],
    ['never live-migrates a server that is tied to a device', ['live'], ({ pinned }) => pinned === undefined],
    [
      'leaves only servers that are not running on the hypervisor',
      ['stays'],
      ({ status, task }) =>
        /^(SHUTOFF|SUSPENDED|SHELVED|SHELVED_OFFLOADED|SOFT_DELETED|DELETED)$/.test(status) &&
        task === undefined,
    ],
    [
      'waits only for servers that are busy',
      ['waits'],
      ({ status, task }) =>
        task !== undefined ||
        /^(BUILD|REBUILD|REBOOT|HARD_REBOOT|PASSWORD|RESIZE|REVERT_RESIZE|MIGRATING)$/.test(status),
    ],
  ])(
    'the drain rules hold for every combination of server state and policy (a drain %s)',
    (_, does, holds) => {
      const wrong = rows.filter((row) => does.includes(decide(row).does) && !holds(row));

      expect(wrong).toEqual([]);
    },
  );

  it.each(['A_STATUS_OF_2031', 'constructor', '', 'UNKNOWN'])(
    'blocks the drain of a server with the unknown status "%s", regardless of other settings',
    (status) => {
      const others = rows.filter((row) => row.status === status && decide(row).does !== 'blocks');

      expect(others).toEqual([]);
    },
  );
});

describe('decideDrain, with devices that Placement counts', () => {
  const gpu = server('gpu-1', 'hv1', { pinned: 'virtual GPU', metadata: { 'nightshift:drain': 'cold' } });
  const policy = (coldTargets: DrainPolicy['coldTargets']): DrainPolicy => ({
    projects: {},
    classes: [],
    allow: { cold: true, stop: false },
    coldTargets,
    waitDays: 7,
  });

  it.each<[string, DrainPolicy['coldTargets'], DrainDecision]>([
    ['cold-migrates a server if a device is free elsewhere', { 'gpu-1': { to: 'hv2' } }, { does: 'cold' }],
    ['cold-migrates a server if free devices have not been looked up', undefined, { does: 'cold' }],
    [
      'waits for a server if no device is free',
      { 'gpu-1': { why: 'no device of class VGPU is free elsewhere (0 of 6)' } },
      {
        does: 'blocks',
        cause: {
          code: 'device',
          devices: ['virtual GPU'],
          noColdMigration: 'no device of class VGPU is free elsewhere (0 of 6)',
        },
        canAsk: true,
        isAwaited: true,
      },
    ],
  ])('decides how a drain handles a server with a passthrough device (%s)', (_, places, decision) => {
    expect(decideDrain(gpu, policy(places))).toEqual(decision);
  });

  it('does not look for a free device if the device is configured as live-migratable', () => {
    const places = { 'gpu-1': { why: 'none is free' } };

    expect(decideDrain(gpu, { ...policy(places), movable: ['virtual GPU'] })).toEqual({ does: 'cold' });
  });
});

describe('a server that Nightshift needs', () => {
  const policy: DrainPolicy = {
    ...EVERYTHING,
    self: ['redis'],
    ownServer: 'daemon',
    owners: { ask: true },
  };

  it.each(['redis', 'daemon'])('is live-migrated if it can be, even after consent to a stop: %s', (id) => {
    const agreed = { [id]: { by: 'operator' } } as const;

    expect(decideDrain(server(id, 'hv1'), { ...policy, agreed })).toEqual({ does: 'live' });
  });

  it.each(['redis', 'daemon'])(
    'blocks its hypervisor if its group ties it, and nobody is asked: %s',
    (id) => {
      const groupTies = { [id]: { group: 'together', policy: 'affinity' } } as const;

      expect(decideDrain(server(id, 'hv1'), { ...policy, groupTies })).toMatchObject({
        does: 'blocks',
        cause: { code: 'runs-nightshift', tie: { code: 'group' } },
        canAsk: false,
        isAwaited: false,
      });
    },
  );
});

describe('a GPU server whose owner is not asked', () => {
  it.each<[string, Partial<DrainPolicy>, boolean]>([
    ['the defaults', { owners: { ask: false, otherwise: 'give-back' } }, false],
    ['owners: false', { owners: false }, false],
    ['otherwise: restart', { owners: { ask: false, otherwise: 'restart' } }, false],
    ['otherwise: wait', { owners: { ask: false, otherwise: 'wait' } }, true],
    ['waitDays', { owners: false, waitDays: 3 }, true],
    ['wait', { owners: false, wait: true }, true],
  ])('is waited for only on request: %s', (_, options, isAwaited) => {
    const gpu = server('gpu', 'hv1', { pinned: 'virtual GPU' });

    expect(decideDrain(gpu, { ...EVERYTHING, ...options })).toMatchObject({ does: 'blocks', isAwaited });
  });
});

describe('a project with the policy never', () => {
  const render = server('render-1', 'hv1');
  const site: DrainPolicy = {
    projects: { [render.projectId]: 'never' },
    classes: [],
    allow: { cold: true, stop: true },
  };
  const withClass = (drain: 'live' | 'cold' | 'stop' | 'ask'): DrainPolicy => ({
    ...site,
    classes: [{ class: 'batch', name: 'render*', drain }],
  });
  const PROTECTED = { does: 'blocks', cause: { code: 'policy-never', isSiteRule: true }, canAsk: false };

  it.each(['live', 'cold', 'stop', 'ask'] as const)('beats a class with the policy %s', (drain) => {
    expect(decideDrain(render, withClass(drain))).toMatchObject(PROTECTED);
  });

  it.each(['link', 'operator', 'notice'] as const)('beats an earlier agreement by %s', (by) => {
    expect(decideDrain(render, { ...site, agreed: { [render.id]: { by } } })).toMatchObject(PROTECTED);
  });

  it("gives way to the owner's own policy on her server", () => {
    const own = { ...render, metadata: { 'nightshift:drain': 'live' } };

    expect(decideDrain(own, withClass('stop'))).toEqual({ does: 'live' });
  });

  it('is the only policy of a project that beats a class', () => {
    const projects = { [render.projectId]: 'ask' } as const;

    expect(decideDrain(render, { ...withClass('stop'), projects })).toEqual({ does: 'stop' });
  });
});

describe('a server that matches two classes', () => {
  const decide = (first: DrainPreference | undefined, second: DrainPreference) =>
    decideDrain(server('render-1', 'hv1'), {
      ...EVERYTHING,
      classes: [
        { class: 'farm', name: 'render*', oneAtATime: true, drain: first },
        { class: 'all', name: '*', drain: second },
        { class: 'other', name: 'db*', drain: 'never' },
      ],
    });

  it.each([
    [undefined, 'never'],
    ['live', 'never'],
    ['stop', 'never'],
    ['ask', 'never'],
    [undefined, 'ask'],
    ['stop', 'ask'],
  ] as const)('is protected if the first has the policy %s, and the second %s', (first, second) => {
    expect(decide(first, second)).toMatchObject({
      does: 'blocks',
      cause: { code: `policy-${second}`, says: `class all: ${second}` },
    });
  });

  it.each([undefined, 'live'] as const)(
    'is not stopped for the second if the first has the policy %s',
    (first) => {
      expect(decide(first, 'stop')).toEqual({ does: 'live' });
    },
  );
});
