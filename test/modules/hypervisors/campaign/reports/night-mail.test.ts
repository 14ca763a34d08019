/** The morning mail gives a verdict, what needs attention and the news, and is not sent without them. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { CampaignResult } from '../../../../../src/modules/hypervisors/campaign/campaign-result.ts';
import { listProgress } from '../../../../../src/modules/hypervisors/campaign/reports/fleet-progress.ts';
import type {
  FleetNews,
  MorningFacts,
} from '../../../../../src/modules/hypervisors/campaign/reports/morning-facts.ts';
import { nightMail } from '../../../../../src/modules/hypervisors/campaign/reports/night-mail.ts';
import { Verdict } from '../../../../../src/modules/hypervisors/names/verdict.ts';
import {
  HYPERVISOR_LABELS,
  type HypervisorStatus,
} from '../../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import type { Obstructed } from '../../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { CLAIM } from '../../support/stored-facts.ts';

type Outcome = CampaignResult['outcomes'][number];

/** A Tuesday. */
const DATE = '2027-01-26';
const NOW = Date.parse(`${DATE}T23:30Z`);
const NO_PLAN = { order: [], waits: [], held: [], later: [] };
const QUIET: CampaignResult = {
  plan: NO_PLAN,
  limit: 100,
  zone: 'UTC',
  outcomes: [],
  announced: [],
  at: NOW,
};
const NO_NEWS: FleetNews = { progress: [], gains: {}, replies: [], replyIds: [], mailed: {} };
const NO_DEADLINES = {
  subjects: [],
  sections: [],
  warnings: [],
  routine: [],
  advice: [],
  obstacles: [],
  verdicts: [],
  attachments: [],
  situations: {},
};
const NOT_AFFECTED = { troubled: [], held: [] };
const TIMETABLE = { job: 'reboot-hypervisors', schedule: undefined, isRunning: false, stoppedBy: [] };
const SITE = { campaignTimetable: TIMETABLE, now: NOW, zone: 'UTC' };

function names(count: number, prefix = 'hv'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i + 1}`);
}

function ended(verdict: Verdict, hosts: readonly string[], more: Partial<Outcome> = {}): Outcome[] {
  return hosts.map((name) => ({ name, verdict, why: `${name} did not answer`, run: `r~${name}`, ...more }));
}

function host(name: string, more: Partial<HypervisorStatus> = {}): HypervisorStatus {
  const status = { state: 'needs-reboot', label: 'needs-reboot', why: '', patched: false } as const;
  return { name, ...status, obstacles: [], aggregates: [], seenAt: NOW, ...more };
}

function stuck(name: string, who: 'operator' | 'owner' | 'nobody', code = 'error'): Obstructed {
  const obstacle = { code, cause: `A ${code} is on ${name}.`, nextStep: '', who, actions: [], since: NOW };
  return { names: [name], label: 'blocked', obstacles: [obstacle], unpatchedSince: NOW };
}

function write(changes: Partial<CampaignResult>, facts: Partial<MorningFacts> = {}) {
  return nightMail({ ...QUIET, ...changes }, { date: DATE, operators: ['ops@example.org'], ...facts });
}

function textOf(changes: Partial<CampaignResult>, facts?: Partial<MorningFacts>): string {
  return write(changes, facts)!.mail.text.replaceAll(/\s+/g, ' ');
}

const ONE_REBOOT = { outcomes: ended(Verdict.rebooted, ['hv9']) };

it('tells a night that went to plan in a few lines', () => {
  const rebooted = names(34);
  const gpuNodes = names(10, 'gpu');
  const dueAt = Date.parse('2027-02-04T22:30Z');
  const view = {
    hypervisors: [
      ...names(36).map((name) => host(name, { label: 'rebooted', patched: true })),
      ...names(53, 'next').map((name) => host(name, { plannedFor: NOW + DAY_MS + 7_200_000 })),
      ...gpuNodes.map((name, i) => host(name, { plannedFor: NOW + (5 + (i % 2)) * DAY_MS })),
      host('highmem01', { label: 'failed' }),
    ],
    dueMachines: [{ name: 'gpu1', dueAt, estimate: { kind: 'dated', at: NOW + 5 * DAY_MS } as const }],
    expectedRestarts: { gpu1: names(28, 'vm') },
    claims: { highmem01: { ...CLAIM, until: NOW + DAY_MS } },
    ...SITE,
  };
  const gains = Object.fromEntries(
    rebooted.map((name) => [name, { update: 'kernel 6.1.0-51', isPatched: true }]),
  );
  const rule = { key: 'rule', title: 'Security updates', text: 'All is on time.' };

  const { mail } = write(
    { outcomes: ended(Verdict.rebooted, rebooted, { movedForRoom: ['vm1'], drainMs: 60_000 }) },
    {
      fleet: { ...NO_NEWS, gains, progress: listProgress(view, NOT_AFFECTED) },
      deadlines: { ...NO_DEADLINES, sections: [rule], routine: ['rule'] },
      moves: { migrated: 175, retried: 1 },
      consoleUrl: 'https://ns.example',
    },
  )!;

  expect(mail.subject).toBe('[nightshift] 34 hypervisors patched, nothing to do (night of 26 January)');
  expect(mail.text.split('\n')).toEqual([
    'There is nothing to do.',
    '',
    '34 hypervisors got kernel 6.1.0-51 and are back in service. 176 live migrations succeeded. No server was shut down.',
    '',
    'Patched          36 of 100, on time for Thu 4 Feb',
    'Wednesday night  53 hypervisors',
    'From Sun 31 Jan  10 hypervisors, with restarts of 28 servers',
    'In repair        highmem01',
    '',
    'See the night:  https://ns.example/nights/2027-01-26',
    '',
  ]);
});

describe('the subject', () => {
  const gainsOf = (gain: FleetNews['gains'][string]) => ({ fleet: { ...NO_NEWS, gains: { hv9: gain } } });
  const warning = 'Security updates are overdue';
  const atRisk = { deadlines: { ...NO_DEADLINES, warnings: [warning] } };
  const failure = { outcomes: ended(Verdict.failed, ['hv3']) };

  it.each<[string, Partial<CampaignResult>, Partial<MorningFacts>]>([
    ['1 hypervisor rebooted, nothing to do (night of 26 January)', ONE_REBOOT, gainsOf({ isPatched: false })],
    [
      '1 hypervisor patched, nothing to do (by day)',
      ONE_REBOOT,
      { ...gainsOf({ isPatched: true }), isByDay: true },
    ],
    [
      '1 hypervisor rolled back, nothing to do (night of 26 January)',
      ONE_REBOOT,
      gainsOf({ isPatched: false, isReturn: true }),
    ],
    ['Cancelled after 1 reboot, nothing to do (night of 26 January)', { ...ONE_REBOOT, cancelled: true }, {}],
    ['2 restarts announced, nothing to do (night of 26 January)', { announcedServers: ['a', 'b'] }, {}],
    [
      '1 hypervisor waiting, nothing to do (night of 26 January)',
      { obstructed: [stuck('hv1', 'owner')] },
      {},
    ],
    [
      '1 hypervisor rebooted, nothing urgent (night of 26 January)',
      { ...ONE_REBOOT, plan: { ...NO_PLAN, warnings: ['No such aggregate.'] } },
      {},
    ],
    [
      'hv1 needs attention (night of 26 January)',
      { ...ONE_REBOOT, obstructed: [stuck('hv1', 'operator')] },
      {},
    ],
    ['Action needed: a health check failed (night of 26 January)', { isUnhealthy: true }, {}],
    ['Action needed: hv3 failed (night of 26 January)', failure, atRisk],
    [warning, ONE_REBOOT, atRisk],
    [
      'hv5 needs attention (night of 26 January)',
      ONE_REBOOT,
      { fleet: { ...NO_NEWS, progress: [{ label: 'Needs attention', hypervisors: ['hv5'], text: 'hv5' }] } },
    ],
    [
      'CVE-2027-1 is fixed, nothing to do',
      ONE_REBOOT,
      { deadlines: { ...NO_DEADLINES, subjects: ['CVE-2027-1 is fixed'], warnings: [] } },
    ],
  ])('can be "%s"', (subject, changes, facts) => {
    expect(write(changes, facts)?.mail.subject).toBe(`[nightshift] ${subject}`);
  });

  it('has at most 78 characters, and says "nothing to do" only without a failure or a stuck hypervisor', async () => {
    const count = fc.oneof(fc.nat(3), fc.nat(1200));
    const prefix = fc.stringMatching(/^[a-z]{1,40}$/);
    const date = fc.constantFrom('2027-05-01', '2027-09-28');
    await fc.assert(
      fc.property(count, fc.nat(5), fc.nat(5), prefix, date, (rebooted, failed, blocked, name, night) => {
        const outcomes = [
          ...ended(Verdict.rebooted, names(rebooted + 1)),
          ...ended(Verdict.failed, names(failed, `${name}-f`)),
        ];
        const obstructed = names(blocked, `${name}-b`).map((one) => stuck(one, 'operator'));

        const { subject, text } = write({ outcomes, obstructed }, { date: night })!.mail;

        expect(subject.length).toBeLessThanOrEqual(78);
        expect(subject).toContain('(night of ');
        expect(subject.includes('nothing to do')).toBe(failed + blocked === 0);
        expect(`${subject} ${text}`).not.toMatch(/tonight|tomorrow/);
      }),
      { numRuns: upTo(200) },
    );
  });
});

it.each<[Partial<HypervisorStatus>[], string[]]>([
  [[{ label: 'disabled', patched: true }], ['Patched: All 2', 'Disabled: hv1 (patched)']],
  [
    [{ label: 'down', patched: true }, { label: 'down' }],
    ['Patched: 2 of 3', 'Down: hv1 and hv2 (1 patched)'],
  ],
])('counts a patched hypervisor as patched although it is out of service: %j', (others, rows) => {
  const hypervisors = [
    host('hv0', { label: 'rebooted', patched: true }),
    ...others.map((status, i) => host(`hv${i + 1}`, status)),
  ];

  const table = listProgress({ hypervisors, claims: {}, dueMachines: [], ...SITE }, NOT_AFFECTED);

  expect(table.map(({ label, text }) => `${label}: ${text}`)).toEqual(rows);
});

it.each([{ armed: false }, { armed: true, isDryRun: true }])(
  'promises no night to a job with %j',
  (arming) => {
    const at = NOW + DAY_MS;
    const view = {
      ...SITE,
      hypervisors: [host('hv1', { label: 'rebooted', patched: true }), host('hv2', { plannedFor: at })],
      dueMachines: [{ name: 'hv2', dueAt: NOW + 9 * DAY_MS, estimate: { kind: 'dated', at } as const }],
      campaignTimetable: { ...TIMETABLE, schedule: { cron: '30 22 * * *', ...arming } },
    };

    expect(listProgress(view, NOT_AFFECTED).map(({ label, text }) => `${label}: ${text}`)).toEqual([
      'Patched: 1 of 2; the deadline is Thu 4 Feb',
      'Left to do: hv2, but the coming campaigns are only dry runs',
    ]);
  },
);

it('has a table whose counts add up, and whose first count is that of status', async () => {
  const drawn = fc.record({
    label: fc.constantFrom(...HYPERVISOR_LABELS),
    patched: fc.boolean(),
    days: fc.option(fc.nat(12), { nil: undefined }),
    role: fc.constantFrom('none', 'none', 'troubled', 'held', 'claimed', 'stuck'),
  });
  await fc.assert(
    fc.property(fc.array(drawn, { minLength: 1, maxLength: 40, size: 'max' }), (all) => {
      const hosts = all.map((one, i) => ({ ...one, name: `hv${i}` }));
      const withRole = (wanted: string) =>
        hosts.filter(({ role }) => role === wanted).map(({ name }) => name);
      const hypervisors = hosts.map(({ name, label, patched, days, role }) =>
        host(name, {
          label,
          patched,
          plannedFor: days === undefined ? undefined : NOW + days * DAY_MS,
          obstacles: role === 'stuck' ? stuck(name, 'operator').obstacles : [],
        }),
      );
      const claims = Object.fromEntries(
        withRole('claimed').map((name) => [name, { ...CLAIM, until: NOW + DAY_MS }]),
      );

      const [done, ...others] = listProgress(
        { hypervisors, claims, dueMachines: [], ...SITE },
        { troubled: withRole('troubled'), held: withRole('held') },
      );

      const [, first, total = first] = /^(?:All )?(\d+)(?: of (\d+))?$/.exec(done!.text)!;
      const counts = others.map(({ text }) => {
        const named = Number(/^\d+/.exec(text)?.[0] ?? text.match(/hv\d+/g)!.length);
        return text.includes('(patched)') ? 0 : named - Number(/\((\d+) patched/.exec(text)?.[1] ?? 0);
      });
      expect(Number(first)).toBe(hosts.filter(({ patched }) => patched).length);
      expect(counts.reduce((sum, count) => sum + count, Number(first))).toBe(hosts.length);
      expect(Number(total)).toBe(hosts.length);
      expect(new Set([done!, ...others].flatMap((row) => row.hypervisors)).size).toBe(hosts.length);
      expect(new Set(others.map(({ label }) => label)).size).toBe(others.length);
    }),
    { numRuns: upTo(300) },
  );
});

describe('a night without work', () => {
  const obstructed = [stuck('hv1', 'nobody', 'ring'), stuck('hv2', 'nobody', 'ring')];

  it('sends no mail', () => {
    expect(write({ obstructed, outcomes: ended(Verdict.notStarted, ['hv3']) })).toBeUndefined();
  });

  it('sends one with the reason, if status had announced a reboot', () => {
    const { subject, text } = write({ obstructed, announced: ['hv1'] })!.mail;

    expect(subject).toBe('[nightshift] 1 reboot postponed, nothing to do (night of 26 January)');
    expect(text).toContain('No hypervisor was rebooted.\n\nNot rebooted\n  hv1  A ring is on hv1.');
    expect(text).not.toContain('hv2');
  });

  it('sends none if the announced hypervisor needs no reboot any more', () => {
    expect(write({ obstructed, announced: ['hv3'] })).toBeUndefined();
  });

  it('is not reported as short if another hypervisor has taken the place of the announced one', () => {
    expect(textOf({ ...ONE_REBOOT, obstructed, announced: ['hv1'] })).not.toContain('Not rebooted');
  });
});

describe('a standing fact', () => {
  /** The days on which a mail with this word is sent, if each night has the same result. */
  function listDaysWith(word: string, changes: Partial<CampaignResult>): number[] {
    let { mailed } = NO_NEWS;
    return Array.from({ length: 16 }, (_, day) => day).filter((day) => {
      const date = new Date(NOW + day * DAY_MS).toISOString().slice(0, 10);
      const morning = write(changes, { date, fleet: { ...NO_NEWS, mailed } });
      mailed = morning?.mailed ?? mailed;
      return morning?.mail.text.includes(word);
    });
  }
  const wrongSetting = { plan: { ...NO_PLAN, warnings: ['No such aggregate.'] } };

  it.each<[string, string, Partial<CampaignResult>]>([
    ['an obstacle in quiet nights', 'lock', { obstructed: [stuck('hv1', 'operator', 'lock')] }],
    ['an obstacle in busy nights', 'lock', { ...ONE_REBOOT, obstructed: [stuck('hv1', 'operator', 'lock')] }],
    ["an owner's obstacle", 'lock', { ...ONE_REBOOT, obstructed: [stuck('hv1', 'owner', 'lock')] }],
    ['a wrong setting', 'aggregate', { ...ONE_REBOOT, ...wrongSetting }],
  ])('is mailed once a week: %s', (_, word, changes) => {
    expect(listDaysWith(word, changes)).toEqual([0, 7, 14]);
  });

  it('is mailed at once when it passes from an owner to the operators', () => {
    const obstructed = [{ ...stuck('hv1', 'owner'), unpatchedSince: NOW - 6 * DAY_MS }];
    const { mail, mailed } = write({ obstructed })!;

    const next = write(
      { obstructed, at: NOW + DAY_MS },
      { date: '2027-01-27', fleet: { ...NO_NEWS, mailed } },
    );

    expect(mail.subject).toContain('nothing to do');
    expect(next?.mail.subject).toBe('[nightshift] Reminder: 1 hypervisor is still not patched after 7 days');
  });

  it('still keeps every mail from saying that there is nothing to do', () => {
    const changes = { ...ONE_REBOOT, obstructed: [stuck('hv1', 'operator')] };

    expect(listDaysWith('nothing to do', changes)).toEqual([]);
    expect(listDaysWith('nightshift why hv1', changes)).toHaveLength(13);
  });
});

describe('a night with failures', () => {
  const why = 'failed 1 of 6 checks: the host is running kernel 6.1.0-18 instead of 6.1.0-28';
  const failure = { outcomes: ended(Verdict.failed, ['hv03'], { why }) };

  it('begins with them, and with the commands that end them', () => {
    const { mail } = write(failure, { consoleUrl: 'https://ns.example' })!;

    expect(mail.reportsFailure).toBe(true);
    expect(mail.text).toMatch(
      /^Action needed: hv03 failed\.\n\nNeeds attention\n {2}hv03 {2}Failed 1 of 6 checks.*nightshift resume hv03/s,
    );
    expect(mail.html).toContain('href="https://ns.example/do/resume?run=r~hv03"');
  });

  it('says what to do about a run that was cancelled, and why the others were left', () => {
    const turn = { guests: 0, ramMb: 0, diskGb: 0, why: '', drainSeconds: 0, needSeconds: 1, domains: [] };
    const text = textOf({
      plan: { ...NO_PLAN, order: [{ name: 'hv07', ...turn }] },
      outcomes: ended(Verdict.failed, ['hv03'], { cancelled: true }),
      stopped: 'cancelled by kim: wrong night',
      cancelled: true,
    });

    expect(text).toContain('nightshift run reboot-hypervisors --hosts hv03 --go');
    expect(text).not.toContain('nightshift resume');
    expect(text).toMatch(/Not rebooted hv07 .*ancelled by kim: wrong night/);
  });

  it('tells an incident once, and not again for the hypervisors that wait for it', () => {
    const item = { subject: 'hv03', text: 'It has stopped the kernel.', facts: { hypervisors: ['hv03'] } };
    const incidents = { items: [item], explained: ['hv03', 'hv1'], claimed: [] };
    const obstructed = [stuck('hv1', 'operator', 'breaker-open')];

    expect(
      textOf({ ...failure, obstructed, openBreaker: 'it is open', announced: ['hv1'] }, { incidents }),
    ).toBe('Action needed: hv03 failed. Needs attention hv03 It has stopped the kernel. ');
  });

  it('puts a deadline after the failures, and adds the obstacles that the night has not seen', () => {
    const items = ['hv03', 'hv98', 'hv99'].map((name) => ({
      text: `Enable ${name}.`,
      facts: { hypervisors: [name] },
    }));
    const deadlines = {
      ...NO_DEADLINES,
      warnings: ['Security updates are overdue'],
      sections: [{ key: 'rule', title: 'Security updates', text: '2 are overdue.' }],
      obstacles: [{ key: 'disabled', items }],
    };

    const text = textOf(
      { outcomes: [...failure.outcomes, ...ended(Verdict.rebooted, ['hv98'])] },
      { deadlines },
    );

    expect(text).toMatch(/Needs attention.*Security updates.*hv98 was rebooted/);
    expect(text.match(/Enable hv\d+/g)).toEqual(['Enable hv98', 'Enable hv99']);
  });

  it.each<[string, Partial<CampaignResult>]>([
    ['refused starts', { outcomes: ended(Verdict.notStarted, names(55)), isUnhealthy: true }],
    ['failures', { outcomes: ended(Verdict.failed, names(55)) }],
    ['failed drains', { outcomes: ended(Verdict.returnedToService, names(55), { code: 'drain-stopped' }) }],
  ])('stays short for 55 %s', (_, changes) => {
    const text = textOf(changes);

    expect(text.split(' ').length).toBeLessThan(200);
    expect(text).toMatch(/(same applies to|similar entries for) hv2, hv3/);
  });

  it('names every host that needs a command, and shows a rare cause in full', () => {
    const rare = ended(Verdict.failed, ['gpu1'], { why: 'its GPU is missing' });
    const text = textOf({ outcomes: [...ended(Verdict.failed, names(55)), ...rare] });

    expect(names(55).filter((name) => !text.includes(name))).toEqual([]);
    expect(text).toContain('GPU is missing');
  });
});

describe('a warning about a deadline', () => {
  const [subject, danger] = ['Security updates are overdue on hv1', 'The deadline has passed for hv1.'];
  const deadlines = {
    ...NO_DEADLINES,
    subjects: [subject],
    warnings: [subject],
    sections: ['rule', 'fix'].map((key) => ({ key, title: key, items: [{ text: `2 are due. ${danger}` }] })),
    verdicts: [
      { key: 'rule', subject, dangers: [danger] },
      { key: 'fix', count: '1 is patched.', dangers: [danger] },
    ],
  };

  it('names the late hypervisor once, in the first line', () => {
    expect(textOf({}, { deadlines })).toBe(`Action needed. ${danger} fix 1 is patched. `);
  });

  it('leaves the subject to an incident that has stopped the work', () => {
    const incidents = { items: [], explained: [], claimed: [], stop: 'All reboots are stopped: hv2 crashed' };

    const { mail } = write({}, { deadlines, incidents })!;

    expect(mail.subject).toBe('[nightshift] All reboots are stopped: hv2 crashed (night of 26 January)');
    expect(mail.text.split(danger)).toHaveLength(2);
  });
});

it('gives one count and one reason for what a stop that has ended has left undone', () => {
  const passedFault = 'The work was interrupted, because hv1 did not answer. That is over.';
  const outcomes = [
    ...ended(Verdict.returnedToService, ['hv1'], { why: 'hv1 cannot be reached' }),
    ...ended(Verdict.notStarted, names(4, 'next'), { why: 'all reboots are stopped' }),
  ];

  expect(textOf({ outcomes, passedFault, isStopOver: true })).toBe(
    `There is nothing to do. Not rebooted 5 hypervisors ${passedFault} `,
  );
});

it('gives no command for an owner who has been asked, and keeps the deadline in its table', () => {
  const [obstacle] = stuck('hv1', 'owner', 'lock').obstacles;
  const actions = [{ label: 'The owner can run', command: 'openstack server unlock vm1' }];
  const obstacles = [{ ...obstacle!, actions, ownerHasUntil: NOW + 2 * DAY_MS }];
  const due = { name: 'hv1', dueAt: NOW + 9 * DAY_MS, ownersHaveUntil: NOW + 2 * DAY_MS };
  const view = {
    hypervisors: [host('hv1', { label: 'blocked', obstacles })],
    dueMachines: [{ ...due, estimate: { kind: 'needs-somebody' } as const }],
    ...SITE,
  };
  const fleet = { ...NO_NEWS, progress: listProgress(view, NOT_AFFECTED) };

  expect(textOf({ obstructed: [{ ...stuck('hv1', 'owner'), obstacles }] }, { fleet })).toBe(
    'There is nothing to do. Patched 0 of 1; the deadline is Thu 4 Feb Waiting for owners hv1 Waiting for others hv1 A lock is on hv1. ',
  );
});

it("counts the same migrations as the night's page, also those of other runs", () => {
  expect(textOf(ONE_REBOOT, { moves: { migrated: 10, retried: 1 }, otherMoves: { migrated: 4 } })).toContain(
    '11 live migrations succeeded, including 4 by other runs.',
  );
});

it('counts the servers that were shut down', () => {
  expect(textOf(ONE_REBOOT, { moves: { migrated: 10, retried: 1, stopped: 2 } })).toContain(
    '11 live migrations succeeded. 2 servers were stopped for a reboot.',
  );
});
