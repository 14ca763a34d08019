/** The obstacles of a hypervisor: their cause, their age, who can remove them, and what the overview makes of them. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import {
  areWorthMail,
  factsOfObstacles,
} from '../../../../../src/modules/hypervisors/campaign/reports/standing-facts.ts';
import type { Reason } from '../../../../../src/modules/hypervisors/names/reason.ts';
import type { RestartProhibition } from '../../../../../src/modules/hypervisors/names/restart-prohibition.ts';
import type { ServerCause } from '../../../../../src/modules/hypervisors/names/server-cause.ts';
import { judgeDelivery } from '../../../../../src/modules/hypervisors/notices/notice-delivery.ts';
import {
  describeFleet,
  expectedBy,
  isWaitingForOthers,
  mustOperatorsAct,
} from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-outlook.ts';
import {
  groupObstructed,
  obstructedItem,
} from '../../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { lossReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { mergeFleetCheck } from '../../../../../src/modules/hypervisors/tables/merge-last-seen.ts';
import { nextRebootRecord } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import { hypervisor } from '../../../../support/builders.ts';
import { CLAIM, NEEDS_REBOOT, type Rows, SEEN_AT, statusFromRows } from '../../support/stored-facts.ts';
import { waitRow } from '../../support/wait-row.ts';

const day = (n: number) => SEEN_AT + n * DAY_MS;
const isoDay = (n: number) => toIso(day(n));
const seen = {
  at: day(0),
  up: true,
  aggregates: [],
  servers: 4,
  answer: NEEDS_REBOOT,
  unpatched: { since: day(-3) },
};
const planned = (...reasons: Reason[]) =>
  ({ label: 'blocked', why: '', bootId: 'a', reasons, at: day(0) }) as const;
const blockedBy = (cause: ServerCause, bar?: RestartProhibition): Reason => {
  const outlook = { endings: 0, medianDays: undefined, ninetyDays: undefined };
  const server = {
    id: 's1',
    name: 'db',
    projectId: 'p',
    cause,
    bar,
    canAsk: true,
    isAwaited: true,
    ...outlook,
  };
  return { code: 'servers-block', facts: { servers: [server] } };
};
const LOCKED = blockedBy({ code: 'locked' });
const BUSY = blockedBy({ code: 'busy', status: 'MIGRATING' });
const RING: Reason = { code: 'ring', facts: { finding: 'its ring is not due' } };
const BREAKER: Reason = {
  code: 'breaker-open',
  facts: { name: 'all', since: isoDay(-2), why: 'hv1 failed' },
};
const PINNED = { ...NEEDS_REBOOT, need: 'no', updates: { kind: 'pending', pinnedKernel: 'old' } } as const;
const breakers = { 'reboot-hypervisors': { state: 'open', since: day(-2), why: 'hv1 failed' } } as const;

function givenBackOn(...days: number[]) {
  const ended = {
    verdict: 'given back',
    why: 'a guest is unknown',
    kernel: 'new',
    run: 'r',
    drainFailedInBoot: 'a',
  } as const;
  const [first = 0, ...rest] = days;
  return rest.reduce(
    (before, n) => nextRebootRecord(before, { ...ended, at: day(n) }),
    nextRebootRecord(undefined, { ...ended, at: day(first) }),
  );
}

function waitingFor(email: string | null): Partial<Rows> {
  const notice = { email, by: null, at: day(-1), run: 'w' };
  const notices = new Map([['s1', { ...notice, delivery: judgeDelivery(notice, {}) }]]);
  return { obstacle: planned(LOCKED), activeRun: 'w', wait: waitRow({ run: 'w', since: day(-1) }), notices };
}

const statusOf = (facts: Partial<Rows>, name = 'hv1') => statusFromRows(name, { seen, ...facts });

it.each<[string, Partial<Rows>, string, string[]]>([
  ['is next in line', {}, 'needs-reboot', []],
  ['has a locked server', { obstacle: planned(LOCKED) }, 'blocked', ['locked owner']],
  [
    'had a locked server during an earlier need',
    { obstacle: { ...planned(LOCKED), at: day(-4) } },
    'needs-reboot',
    [],
  ],
  ['waits for an owner', waitingFor('ann@example.org'), 'blocked', ['locked owner']],
  [
    'has the consent of the owner',
    { ...waitingFor('ann@example.org'), wait: waitRow({ run: 'w', since: day(-1), agreed: { s1: {} } }) },
    'blocked',
    ['locked nobody'],
  ],
  ['waits for a server without an owner', waitingFor(null), 'blocked', ['locked operator']],
  ['has a server that is busy now', { obstacle: planned(BUSY) }, 'blocked', ['busy nobody']],
  [
    'has a server that was busy yesterday too',
    { obstacle: planned(BUSY), obstacleAges: { since: { 'busy s1': day(-1) } } },
    'blocked',
    ['busy operator'],
  ],
  [
    'is claimed and has a locked server',
    { claim: CLAIM, obstacle: planned(LOCKED) },
    'skipped',
    ['claimed nobody', 'locked owner'],
  ],
  ['was left out of the plan only for reasons that have ended', { obstacle: planned() }, 'needs-reboot', []],
  ['is disabled', { seen: { ...seen, disabled: 'disk' } }, 'disabled', ['disabled operator']],
  ['is kept empty for the campaign', { seen: { ...seen, disabled: 'x' }, isReserved: true }, 'disabled', []],
  [
    'is disabled but needs no reboot',
    { seen: { ...seen, disabled: 'disk', answer: { ...NEEDS_REBOOT, need: 'no' } } },
    'disabled',
    [],
  ],
  [
    'was disabled after a loss, and needs no reboot',
    { seen: { ...seen, disabled: lossReason('run~1'), answer: { ...NEEDS_REBOOT, need: 'no' } } },
    'disabled',
    ['disabled-after-loss operator'],
  ],
  [
    'is disabled with servers on a pinned kernel',
    { seen: { ...seen, disabled: 'disk', servers: 2, answer: PINNED } },
    'disabled',
    ['kernel-pinned operator'],
  ],
  [
    'is disabled and empty on a pinned kernel',
    { seen: { ...seen, disabled: 'disk', servers: 0, answer: PINNED } },
    'disabled',
    ['kernel-pinned operator'],
  ],
  [
    'is outside the armed aggregates',
    { armed: { aggregates: ['canary'] } },
    'skipped',
    ['not-armed operator'],
  ],
  ['is in a later ring', { obstacle: planned(RING) }, 'skipped', ['ring nobody']],
  [
    'is in a ring that no run reaches',
    { obstacle: planned(RING), whyOutOfReach: { finding: 'never' } },
    'skipped',
    ['out-of-reach operator', 'ring nobody'],
  ],
  ['is held by a breaker', { obstacle: planned(RING), breakers }, 'skipped', ['breaker-open operator']],
  ['was held by a breaker that has been reset', { obstacle: planned(BREAKER) }, 'needs-reboot', []],
  [
    'failed to drain twice in one night',
    { reboot: givenBackOn(-1, -0.9) },
    'needs-reboot',
    ['drain-failed nobody'],
  ],
  ['failed to drain on two nights', { reboot: givenBackOn(-2, -1) }, 'blocked', ['drain-failed operator']],
  [
    'was skipped for a reason without a code',
    { obstacle: { ...planned({ code: 'unexplained', facts: { finding: 'no room' } }), label: 'skipped' } },
    'skipped',
    ['unexplained operator'],
  ],
])('gives the state and the obstacles of a hypervisor that %s', (_, facts, label, obstacles) => {
  const status = statusOf(facts);

  expect([status.label, status.obstacles.map(({ code, who }) => `${code} ${who}`)]).toEqual([
    label,
    obstacles,
  ]);
});

it.each([
  ['from when it was first seen', day(-2), day(-2)],
  ['anew if it was last seen before the present need', day(-30), day(0)],
])('counts the age of an obstacle %s', (_, recorded, since) => {
  const { obstacles } = statusOf({
    obstacle: planned(LOCKED),
    obstacleAges: { since: { 'locked s1': recorded } },
  });

  expect(obstacles).toMatchObject([{ since }]);
});

it.each([
  ['keeps counting while the need persists', [NEEDS_REBOOT, NEEDS_REBOOT], day(0)],
  [
    'keeps counting while the host does not answer',
    [NEEDS_REBOOT, { need: 'unclear', why: '' }, NEEDS_REBOOT],
    day(0),
  ],
  ['starts again after a boot', [NEEDS_REBOOT, { ...NEEDS_REBOOT, bootId: 'b' }], day(1)],
  ['ends with the need', [NEEDS_REBOOT, { ...NEEDS_REBOOT, need: 'no' }], undefined],
] as const)('the time for which a hypervisor is unpatched %s', (_, answers, since) => {
  const fleet = { hypervisors: [hypervisor('hv1')], servers: [] };
  let rows = new Map<string, Rows['seen']>();
  for (const [n, hv1] of answers.entries())
    rows = mergeFleetCheck(rows, { fleet, needs: { hv1 }, at: day(n) });

  expect(statusOf({ seen: rows.get('hv1')! }).unpatchedSince).toBe(since);
});

it.each([
  ['done', day(-1), undefined],
  ['failed', day(-1), day(-3)],
  ['done', day(-4), day(-3)],
] as const)(
  'a host that does not answer after a reboot with the verdict %s at %d is unpatched since %s',
  (verdict, at, since) => {
    const reboot = nextRebootRecord(undefined, { at, verdict, why: '', kernel: '6.1', run: 'r' });
    const answer = { need: 'unclear', why: 'its host key has changed', at: day(0) } as const;

    expect(statusOf({ seen: { ...seen, answer }, reboot }).unpatchedSince).toBe(since);
  },
);

it.each([
  ['has patched it', undefined, undefined],
  ['may not have patched it', 'no-answer', day(-3)],
] as const)('decides since when a host is unpatched whose failed reboot %s', (_, doubt, since) => {
  const failure = { at: day(1), verdict: 'failed', why: '', kernel: 'new', run: 'r' } as const;
  const reboot = nextRebootRecord(undefined, failure);

  expect(statusOf({ reboot, patchVerdict: { openUpdates: [], doubt } }).unpatchedSince).toBe(since);
});

it.each([
  ['harm', undefined, 'If the kernel is fine, lift the stop'],
  ['a failed reboot', [{ faults: ['failure hv2 new'], tolerated: 0 }], 'To go on anyway'],
])('advises on the breaker of a kernel that %s has opened', (_, causes, label) => {
  const status = statusOf({ breakers: { 'kernel new': { ...breakers['reboot-hypervisors'], causes } } });

  const { text, actions } = obstructedItem({ ...status, names: ['hv1'] }, day(0));

  expect(actions).toMatchObject([{ label }]);
  expect(formatText(text, 'UTC').includes('needs no reset')).toBe(causes !== undefined);
});

it('advises a claim before a reboot by hand, which would otherwise look like a crash', () => {
  const status = statusOf({ obstacle: planned(blockedBy({ code: 'locked' }, { code: 'runs-nightshift' })) });

  const { text } = obstructedItem({ ...status, names: ['hv1'] }, day(0));

  expect(formatText(text, 'UTC')).toContain('by hand: claim it, shut down all its servers');
});

it.each([
  ['keeps a disable reason that a run has written since it began', day(2), 'ours'],
  ['replaces a disable reason that is older than it', day(0), undefined],
])('a fleet check %s', (_, switchedAt, disabled) => {
  const fleet = { hypervisors: [hypervisor('hv1')], servers: [] };
  const before = new Map([['hv1', { ...seen, disabled: 'ours', switchedAt }]]);

  const after = mergeFleetCheck(before, { fleet, needs: {}, at: day(1) });

  expect(after.get('hv1')?.disabled).toBe(disabled);
});

it.each([
  ['keeps what a faster fleet check has seen since it began', day(2), ['no', 4]],
  ['replaces what was seen before it began', day(0), ['yes', 0]],
  ['replaces what a clock has dated in the future', day(9), ['yes', 0]],
])('a slow fleet check %s', (_, at, expected) => {
  const fleet = { hypervisors: [hypervisor('hv1')], servers: [] };
  const before = new Map([['hv1', { ...seen, at, answer: { ...NEEDS_REBOOT, need: 'no' as const, at } }]]);

  const after = mergeFleetCheck(before, { fleet, needs: { hv1: NEEDS_REBOOT }, at: day(1) }, day(3)).get(
    'hv1',
  );

  expect([after?.answer?.need, after?.servers]).toEqual(expected);
});

describe('the overview', () => {
  it('promises no date for a hypervisor that the forecast had left out, even once its obstacle is gone', () => {
    const forecast = { finishAt: day(1), undated: ['hv1'] };

    const dates = ['hv1', 'hv2'].map((name) => expectedBy(statusOf({}, name), forecast, day(0)));

    expect(dates).toEqual([undefined, day(1)]);
  });

  it.each<[string, Partial<Rows>, boolean, boolean]>([
    ['an owner can clear', { obstacle: planned(LOCKED) }, false, true],
    ['an operator has disabled', { seen: { ...seen, disabled: 'disk' } }, false, true],
    ['only an operator can clear', { seen: { ...seen, up: false } }, true, true],
    ['was disabled after a loss', { seen: { ...seen, disabled: lossReason('run~1') } }, true, true],
    ['waits for its ring', { obstacle: planned(RING) }, false, false],
  ])('decides when a hypervisor that %s needs attention', (_, facts, atOnce, afterAWeek) => {
    const [group] = groupObstructed([statusOf(facts)]);

    expect([0, 4].map((n) => mustOperatorsAct(group!, day(n)))).toEqual([atOnce, afterAWeek]);
  });

  it.each<[string, Partial<Rows>, boolean]>([
    ['an owner can clear', { obstacle: planned(LOCKED) }, true],
    ['an operator has disabled', { seen: { ...seen, disabled: 'disk' } }, true],
    ['an open breaker holds', { obstacle: planned(RING), breakers }, false],
  ])('decides whether a hypervisor that %s is waiting for others', (_, facts, isWaiting) => {
    const [group] = groupObstructed([statusOf(facts)]);

    expect(isWaitingForOthers(group!, day(0))).toBe(isWaiting);
  });

  it.each([
    [day(2), '1 of 3 is patched. 1 should be done by Thu 26 Nov 2026. 1 needs somebody to act.'],
    [day(-1), '1 of 3 is patched. 1 still needs a reboot, and has no date yet. 1 needs somebody to act.'],
  ])(
    'promises a date only for hypervisors without an obstacle, and only if it is still ahead (%s)',
    (finishAt, text) => {
      const fleet = [
        {},
        { obstacle: planned(LOCKED) },
        { seen: { ...seen, answer: { ...NEEDS_REBOOT, need: 'no' } } },
      ] as const;

      const said = describeFleet(
        fleet.map((facts) => statusOf(facts)),
        { finishAt },
        day(0),
      );

      expect(formatText(said, 'UTC')).toBe(text);
    },
  );

  it('names an unpatched hypervisor in maintenance instead of waiting for its date', () => {
    const maintenance = {
      hypervisor: 'hv1',
      run: 'r',
      name: 'rack-a',
      stage: 'ready' as const,
      from: null,
      by: 'kim',
      reason: 'fan',
      until: day(3),
      problem: null,
    };
    const fleet = [statusOf({ maintenance: { ...maintenance, state: 'empty' } }, 'hv1')];

    expect(formatText(describeFleet(fleet, undefined, day(0)), 'UTC')).toBe(
      '0 of 1 are patched. hv1 is in maintenance.',
    );
  });

  it('names the patched hypervisors that are out of service', () => {
    const patched = { ...seen, unpatched: undefined, answer: { ...NEEDS_REBOOT, need: 'no' } } as const;
    const fleet = [
      statusOf({ seen: patched }, 'hv1'),
      statusOf({ seen: { ...patched, disabled: 'disk swap' } }, 'hv2'),
      statusOf({ seen: { ...patched, disabled: 'new memory' } }, 'hv3'),
      statusOf({ seen: { ...patched, up: false } }, 'hv4'),
    ];

    expect(formatText(describeFleet(fleet, undefined, day(0)), 'UTC')).toBe(
      '4 of 4 are patched. hv2 and hv3 are disabled. hv4 is down.',
    );
  });
});

it('reminds operators of a stuck hypervisor within a week, and never sooner than a week after the last mail', async () => {
  const stuckFrom = fc.array(fc.nat(20), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(stuckFrom, (firstNights) => {
      const mailed: Record<string, string> = {};
      let lastMail = Number.NEGATIVE_INFINITY;
      for (let n = 0; n < 40; n += 1) {
        const night = isoDay(n).slice(0, 10);
        const stuck = firstNights.flatMap((first, i) => (first <= n ? [`hv${i}`] : []));
        const groups = groupObstructed(stuck.map((name) => statusOf({ obstacle: planned(LOCKED) }, name)));

        const facts = groups.flatMap((group) => factsOfObstacles(group, day(0)));
        const due = areWorthMail(facts, { mailed, date: night });

        const isWeekOver = stuck.length > 0 && n - lastMail === 7;
        expect(due).toBe(firstNights.includes(n) || isWeekOver);
        if (!due) continue;
        lastMail = n;
        for (const fact of facts) mailed[fact] = night;
      }
    }),
    { numRuns: 25 },
  );
});

it('names the servers that have the same device in one sentence, and says what each owner has answered', () => {
  const cause = { code: 'device', devices: ['PCI device'] } as const;
  const outlook = { endings: 0, medianDays: undefined, ninetyDays: undefined };
  const server = { projectId: 'p', cause, canAsk: true, isAwaited: true, ...outlook };
  const servers = [
    { ...server, id: 's1', name: 'gpu-a' },
    { ...server, id: 's2', name: 'gpu-b', hasAgreed: true as const },
  ];
  const obstacle = planned({ code: 'servers-block', facts: { servers } });
  const status = statusOf({ ...waitingFor('ann@example.org'), obstacle });

  const { text, actions } = obstructedItem({ ...status, names: ['hv1'] }, day(-3));

  expect(formatText(text, 'UTC')).toMatch(
    /^The servers gpu-a and gpu-b each have a PCI device, so they cannot be live-migrated\. The owner of gpu-a was asked [^.]+\. The owner of gpu-b has agreed to a restart\.$/,
  );
  expect(actions?.map(({ command }) => command)).toEqual(['nightshift approve w gpu-a --answer yes']);
});

it('says only once that the owners of servers with the same device have all agreed', () => {
  const cause = { code: 'device', devices: ['PCI device'] } as const;
  const outlook = { endings: 0, medianDays: undefined, ninetyDays: undefined };
  const server = {
    projectId: 'p',
    cause,
    canAsk: true,
    isAwaited: true,
    hasAgreed: true as const,
    ...outlook,
  };
  const servers = ['gpu-a', 'gpu-b'].map((name) => ({ ...server, id: name, name }));
  const obstacle = planned({ code: 'servers-block', facts: { servers } });
  const status = statusOf({ ...waitingFor('ann@example.org'), obstacle });

  const { text } = obstructedItem({ ...status, names: ['hv1'] }, day(-3));

  expect(formatText(text, 'UTC')).toMatch(
    /cannot be live-migrated\. Their owners have agreed to a restart\.$/,
  );
});

it.each<[ServerCause, boolean]>([
  [{ code: 'locked' }, true],
  [{ code: 'no-room' }, false],
  [{ code: 'device', devices: ['PCI device of class gpu'] }, false],
])('asks to unlock a server with the cause %j, and suggests allow.locked: %s', (cause, isSuggested) => {
  const bar = { code: 'protected', isLocked: true, status: 'ACTIVE' } as const;
  const entry = { kind: 'request', cause: 'locked', server: { id: 's1', name: 'db' } } as const;
  const request = {
    entry,
    hypervisor: 'hv1',
    email: 'kim@example.org',
    at: Date.parse('2026-11-24T22:00:00Z'),
    isUnsent: true,
  } as const;
  const requests = new Map([['s1', { ...request, delivery: judgeDelivery(request, {}) }]]);

  const { obstacles } = statusFromRows('hv1', { seen, obstacle: planned(blockedBy(cause, bar)), requests });

  expect(obstacles).toMatchObject([{ actions: [{ command: 'openstack server unlock s1' }] }]);
  expect(JSON.stringify(obstacles).includes('allow.locked')).toBe(isSuggested);
});

it.each<[ServerCause, string, string[]]>([
  [{ code: 'unconfirmed-resize' }, 'Confirm or revert the resize.', ['openstack server resize confirm s1']],
  [{ code: 'policy-invalid', says: 'x', valid: ['live'] }, 'Correct the drain policy of the server.', []],
])(
  'says how to clear the cause %j before its owner has been asked for a restart',
  (cause, step, commands) => {
    const obstacle = { ...planned(blockedBy(cause)), waitTerms: { days: 14, asksOwners: true } };

    const { nextStep, actions } = statusOf({ obstacle }).obstacles[0]!;

    expect(formatText(nextStep, 'UTC')).toContain(
      `waits up to 14 days. The owner can clear this sooner. ${step}`,
    );
    expect(actions.map(({ command }) => command)).toEqual(commands);
  },
);
