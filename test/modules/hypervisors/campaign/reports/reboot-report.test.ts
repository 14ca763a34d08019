/** Reports and emails about a reboot plan and its results. Problems that need attention come first. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { withLines } from '../../../../../src/core/reports/render-text.ts';
import { type StructuredReport, withoutEmptySections } from '../../../../../src/core/reports/report.ts';
import type { CampaignResult } from '../../../../../src/modules/hypervisors/campaign/campaign-result.ts';
import { nightMail } from '../../../../../src/modules/hypervisors/campaign/reports/night-mail.ts';
import { describeNight } from '../../../../../src/modules/hypervisors/campaign/reports/night-report.ts';
import { nameNotRebooted } from '../../../../../src/modules/hypervisors/campaign/reports/night-summary.ts';
import { listNotRebooted } from '../../../../../src/modules/hypervisors/campaign/reports/not-rebooted.ts';
import { describePlan } from '../../../../../src/modules/hypervisors/campaign/reports/plan-report.ts';
import { Verdict } from '../../../../../src/modules/hypervisors/names/verdict.ts';
import {
  findNextTurns,
  groupObstructed,
} from '../../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import type { RebootPlan } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { CLAIM, NEEDS_REBOOT, statusFromRows } from '../../support/stored-facts.ts';

const RUN = 'reboot-hypervisors~20261124T224100Z';
const DRY_RUN = { limit: 2, acting: false, now: Date.parse('2026-11-24T22:00:00Z') };
const kernel = '6.1.0-18 runs, 6.1.0-28 boots next';
const plan: RebootPlan = {
  order: [
    {
      name: 'hv03',
      guests: 0,
      ramMb: 0,
      diskGb: 0,
      why: kernel,
      drainSeconds: 0,
      needSeconds: 900,
      domains: [],
    },
    {
      name: 'hv07',
      guests: 11,
      ramMb: 90_112,
      diskGb: 16,
      why: kernel,
      drainSeconds: 360,
      needSeconds: 1620,
      domains: [],
    },
  ],
  waits: [],
  held: [{ name: 'hv11', why: 'disabled by somebody else: "disk swap, ask Kim"' }],
  later: ['hv04', 'hv05'],
};
const night: CampaignResult = {
  plan,
  limit: 2,
  zone: 'UTC',
  outcomes: [
    { name: 'hv03', verdict: 'done', why: 'rebooted in 41 s', run: `${RUN}~hv03` },
    { name: 'hv07', verdict: 'done', why: 'rebooted in 50 s', drainMs: 660_000, run: `${RUN}~hv07` },
  ],
  at: Date.parse('2026-11-24T23:30:00Z'),
};

it('asks for attention once for all hypervisors that have lost the same kernel arguments', () => {
  const facts = { kernel: '6.1.0-28', bootMs: 1, checks: 9, wasReset: false, updated: [] };
  const reason = { code: 'rebooted', facts: { ...facts, lostArguments: ['intel_iommu=on'] } } as const;

  const { sections } = describeNight({
    ...night,
    outcomes: night.outcomes.map((one) => ({ ...one, reason })),
  });

  expect(sections.find(({ key }) => key === 'attention')?.items?.map(({ text }) => text)).toEqual([
    "hv03 and hv07 booted without the earlier kernel argument intel_iommu=on. Unless you intended that, correct the boot loader's configuration and request another reboot.",
  ]);
});

it.each([
  ['over-limit', 'it has reached its limit', { limit: 2 }],
  ['campaign-stopped', 'it has stopped', { limit: 3, stopped: 'the window has closed' }],
  ['obstacle-removed', 'it could have gone on', { limit: 3 }],
])('a night gives the reason %s for a hypervisor whose obstacle has gone, if %s', (code, _, changes) => {
  const { sections } = describeNight({ ...night, ...changes, plan: { ...plan, later: [] }, obstructed: [] });

  expect(sections.find(({ key }) => key === 'postponed')?.items).toMatchObject([
    { code, facts: { hypervisors: ['hv11'] } },
  ]);
});

it('reports a hypervisor with GPU servers as blocked, even if the limit maxWaiting keeps the campaign from waiting for it', () => {
  const held = [{ name: 'hv19', why: '1 server cannot be live-migrated', isBlocked: true as const }];
  const reports = [
    describePlan({ ...plan, held }, DRY_RUN),
    describeNight({ ...night, plan: { ...plan, held } }),
  ];

  for (const report of reports) {
    expect(report.headline).toMatch(/^5 hypervisors .* 1 is blocked/);
    expect(listedIn(report).blocked).toEqual(['hv19']);
    expect(listedIn(report)).not.toHaveProperty('skipped');
  }
});

it('says that a blocked hypervisor is disabled only once its wait has started', () => {
  const waiting = { ...night, plan: { ...plan, waits: [{ name: 'hv19', why: '1 server is locked' }] } };

  expect(listedIn(describeNight(waiting))).not.toHaveProperty('waits');
  expect(listedIn(describeNight({ ...waiting, nowWaiting: ['hv19'] })).waits).toEqual(['hv19']);
});

it('does not speak of the longest drain if only one hypervisor was rebooted', () => {
  const lines = linesOf(describeNight({ ...night, outcomes: night.outcomes.slice(1) }));

  expect(lines).toContain('  hv07 is back in service. Its drain took 11 min.');
});

describe('the morning mail about 55 hypervisors with one cause', () => {
  type Outcome = CampaignResult['outcomes'][number];
  const names = Array.from({ length: 55 }, (_, i) => `node${i + 10}`);
  const each = (more: (name: string) => Partial<Outcome>) => ({
    outcomes: names.map(
      (name): Outcome => ({
        name,
        verdict: Verdict.notStarted,
        why: `${name} did not answer in time`,
        run: RUN,
        ...more(name),
      }),
    ),
  });
  const textOf = (changes: Partial<CampaignResult>) =>
    nightMail(
      { ...night, ...changes },
      { date: '2026-11-24', operators: ['ops@example.org'] },
    )!.text.replaceAll(/\s+/g, ' ');

  it.each<[string, Partial<CampaignResult>]>([
    ['refused starts', { ...each(() => ({})), isUnhealthy: true }],
    ['failures', each(() => ({ verdict: Verdict.failed }))],
    [
      'failed drains',
      each((name) => ({
        verdict: Verdict.returnedToService,
        code: 'drain-stopped',
        why: `vm${name.slice(4)} stayed`,
      })),
    ],
    ['waits that did not start', { notWaiting: names.map((name) => ({ name, why: 'Nova is away' })) }],
  ])('stays short for %s', (_, changes) => {
    const text = textOf(changes);

    expect(text.split(' ').length).toBeLessThan(200);
    expect(text).toMatch(/(same applies to|similar entries for) node11, node12/);
  });

  it('leaves the moves that made room to the report of the run', () => {
    const changes = each((name) => ({ verdict: Verdict.rebooted, movedForRoom: [`vm${name.slice(4)}`] }));

    expect(textOf(changes)).not.toContain('vm10');
    expect(JSON.stringify(describeNight({ ...night, ...changes }))).toContain('vm10');
  });

  it('has one item for all hosts that go to plan, and calls only the others skipped', () => {
    const wait = { cause: 'It waits.', nextStep: '', who: 'nobody', actions: [], since: night.at } as const;
    const restarts = { from: Date.parse('2026-11-26T22:30Z'), servers: 2, unnotified: 0, lacksRoom: false };
    const obstacles = [
      { ...wait, code: 'ring' },
      { ...wait, code: 'restart-planned', restarts },
      { ...wait, code: 'claimed', cause: 'Kim has claimed it.', who: 'operator' },
    ] as const;
    const obstructed = ['node10', 'node11', 'node12'].map((name, i) => ({
      names: [name],
      label: 'skipped' as const,
      obstacles: [obstacles[i]!],
    }));

    const text = textOf({ obstructed });

    expect(text).toContain('1 is skipped, 1 is waiting for its ring, 1 follows later');
    expect(text).toContain(
      'node12 Kim has claimed it. node10 and node11 They are waiting for their turn. 2 servers on 1 hypervisor will be restarted after Thu 26 Nov 2026 22:30 UTC, because they cannot be moved.',
    );
  });

  it.each([
    [100, ['Other jobs', 'back in service']],
    [300, ['back in service']],
    [450, []],
  ])('beside a failure of %i words, keeps %j', (words, kept) => {
    const [failure, ...others] = each(() => ({ verdict: Verdict.rebooted })).outcomes;
    const outcomes = [{ ...failure!, verdict: Verdict.failed, why: 'word '.repeat(words) }, ...others];
    const otherJobs = [{ subject: 'Releases', text: 'word '.repeat(150) }];

    const { text } = nightMail({ ...night, outcomes }, { date: '2026-11-24', operators: ['a'], otherJobs })!;

    expect(['Other jobs', 'back in service'].filter((part) => text.includes(part))).toEqual(kept);
  });

  it('names every host that needs a command, and shows a rare cause in full', () => {
    const text = textOf(
      each((name) => ({ verdict: Verdict.failed, ...(name === 'node40' && { why: 'its GPU is missing' }) })),
    );

    expect(names.filter((name) => !text.includes(name))).toEqual([]);
    expect(text).toContain('GPU is missing');
  });
});

it.each([
  ['2026-11-24T23:30Z', '2026-11-26T01:00Z', 'tomorrow'],
  ['2026-11-25T03:00Z', '2026-11-25T23:00Z', 'tonight'],
  ['2026-11-26T23:30Z', '2026-11-30T23:00Z', undefined],
])('at %s, says of a reboot at %s that it follows: %s', (now, at, turn) => {
  expect(findNextTurns({ hv1: Date.parse(at) }, { now: Date.parse(now), zone: 'UTC' }).hv1).toBe(turn);
});

it.each([
  ['ring', 'Waiting for their ring'],
  ['claimed', 'Skipped'],
] as const)('records hosts with the obstacle %s as skipped, and shows them as "%s"', (code, word) => {
  const seen = { at: night.at, up: true, aggregates: [], servers: 0, answer: NEEDS_REBOOT };
  const obstacles = statusFromRows('hv31', { seen, claim: CLAIM }).obstacles.map((one) => ({
    ...one,
    code,
  }));
  const obstructed = [{ names: ['hv31', 'hv32'], label: 'skipped' as const, obstacles }];

  const group = listNotRebooted({ ...night, obstructed }).find(({ names }) => names.includes('hv31'))!;

  expect([group.state, nameNotRebooted(group)]).toEqual(['skipped', word]);
});

describe('describePlan', () => {
  it('counts a hypervisor that failed with its new kernel, although it needs no reboot', () => {
    const record = {
      at: Date.parse('2026-11-23T23:00:00Z'),
      why: '',
      kernel: 'new',
      run: 'r',
      errors: 0,
      took: [],
    };
    const seen = { at: Date.parse('2026-11-23T22:00:00Z'), up: true, aggregates: [], servers: 0 };
    const obstructed = groupObstructed([
      statusFromRows('hv09', { seen, reboot: { ...record, verdict: 'failed' } }),
    ]);

    const { headline } = describePlan({ order: [], waits: [], held: [], later: [], obstructed }, DRY_RUN);

    expect(headline).toBe(
      'No hypervisor needs a reboot. 1 hypervisor failed earlier and still needs attention.',
    );
  });

  it('does not say that no hypervisor needs a reboot if another run holds one that does', () => {
    const held = [{ name: 'hv07', why: 'disabled by another run', reasons: [] }];

    const { headline } = describePlan({ order: [], waits: [], held, later: [], obstructed: [] }, DRY_RUN);

    expect(headline).toMatch(/^1 hypervisor needs a reboot\. .*cannot be rebooted in this run\.$/);
  });

  it('estimates the time of a drain from the measured ones', () => {
    const { sheet } = describePlan({ ...plan, drainFactor: 0.5 }, DRY_RUN);

    expect(sheet?.rows[1]).toContain('~3 min');
  });

  it('shows which hypervisors are rebooted tonight, which are blocked and why, and which are postponed', () => {
    expect(withLines(describePlan(plan, DRY_RUN), 'UTC')).toMatchObject({
      headline:
        '5 hypervisors need a reboot. 2 would be rebooted in this run, 1 is skipped and 2 are over the limit of 2.',
      sheet: {
        columns: ['#', 'hypervisor', 'servers', 'reason', 'drain time', 'GiB to move'],
        keys: ['rank', 'hypervisor', 'servers', 'reason', 'drainTime', 'gibToMove'],
        rows: [
          [1, 'hv03', 0, kernel, null, null],
          [2, 'hv07', 11, kernel, '~6 min', 104],
        ],
      },
      lines: [
        '',
        'Skipped',
        '  hv11  Disabled by somebody else: "disk swap, ask Kim".',
        '',
        'Postponed',
        '  hv04 and hv05 have to wait for a later run. The limit is 2 hypervisors per run.',
      ],
    });
  });

  it('says in one line that no hypervisor needs a reboot', () => {
    const nothing = { order: [], waits: [], held: [], later: [] };

    expect(withLines(describePlan(nothing, DRY_RUN), 'UTC')).toEqual({
      headline: 'No hypervisor needs a reboot.',
      sections: [],
      lines: [],
    });
  });
});

describe('hypervisors that could not be checked', () => {
  const away = ['hv21', 'hv22'].map((name) => ({
    name,
    why: `${name} cannot be reached`,
    unchecked: 'the host cannot be reached',
  }));
  const silent = { at: Date.parse('2026-11-24T22:00:00Z'), up: true, aggregates: [], servers: 0 };
  const obstructed = groupObstructed([
    statusFromRows('hv11', { seen: { ...silent, answer: NEEDS_REBOOT }, claim: CLAIM }),
    ...away.map(({ name, why, unchecked: cause }) =>
      statusFromRows(name, { seen: { ...silent, answer: { need: 'unclear', why, cause, at: silent.at } } }),
    ),
  ]);
  const some = { ...plan, held: [...plan.held, ...away], obstructed };
  const line =
    '  hv21 and hv22  The host cannot be reached. Fix that, and check the host again with a dry run.';

  it('does not count unchecked hypervisors as needing a reboot, and prints one line for each cause', () => {
    const { headline, lines } = withLines(describePlan(some, DRY_RUN), 'UTC');

    expect(headline).toBe(
      '5 hypervisors need a reboot. 2 would be rebooted in this run, 1 is skipped and 2 are over the limit of 2. 2 could not be checked.',
    );
    expect(lines).toContain(line);
  });

  it('does not count unchecked hypervisors as needing a reboot in the morning report', () => {
    const { headline, lines } = withLines(describeNight({ ...night, plan: some }), 'UTC');

    expect(headline).toBe(
      '5 hypervisors needed a reboot. 2 were rebooted, 1 is skipped and 2 were postponed. 2 could not be checked.',
    );
    expect(lines).toContain(line);
  });

  it('does not claim that everything is up to date if some hypervisors could not be checked', () => {
    const { headline } = describePlan({ order: [], waits: [], held: away, later: [] }, DRY_RUN);

    expect(headline).toBe('No hypervisor that could be checked needs a reboot. 2 could not be checked.');
  });
});

describe('nightMail', () => {
  it('the morning report describes a successful night of reboots', () => {
    expect(mailOf(night)).toMatchObject({
      subject: '[nightshift] 2 hypervisors rebooted, 1 skipped (night of 24 November)',
      text: [
        '5 hypervisors needed a reboot. 2 were rebooted, 1 is skipped and 2 were postponed.',
        '',
        'Rebooted',
        '  hv03 and hv07 are back in service. The longest drain took 11 min (hv07).',
        '',
        'Skipped',
        '  hv11  Disabled by somebody else: "disk swap, ask Kim".',
        '',
        'Postponed',
        '  hv04 and hv05 have to wait for a later run. The limit is 2 hypervisors per run.',
        '',
      ].join('\n'),
    });
  });

  it('starts the morning report with the problems that need attention and the commands to fix them', () => {
    const why = 'failed 1 of 6 checks: the host is running kernel 6.1.0-18 instead of 6.1.0-28';
    const mail = mailOf({
      ...night,
      outcomes: [{ name: 'hv03', verdict: 'failed', why, run: `${RUN}~hv03` }],
      stopped: 'the campaign stopped after hv03',
    });

    expect(mail?.reportsFailure).toBe(true);
    expect(mail?.subject).toBe('[nightshift] 1 hypervisor needs attention, 1 skipped (night of 24 November)');
    expect(mail?.text.split('\n').slice(0, 7)).toEqual([
      '5 hypervisors needed a reboot. 1 needs attention, 1 is skipped and 3 were postponed.',
      '',
      'Needs attention',
      '  hv03  Failed 1 of 6 checks: the host is running kernel 6.1.0-18 instead of 6.1.0-28. It is still disabled.',
      '        See what happened:      nightshift show hv03',
      '        After fixing it, run:   nightshift resume hv03',
      '        Or enable it yourself:  openstack compute service set --enable "$(openstack hypervisor show hv03 -f value -c service_host)" nova-compute',
    ]);
    expect(mail?.text).toContain('hv07 has to wait for a later run. The campaign stopped after hv03');
  });

  it('reports that a night was cancelled, and what to do about a run that cannot be resumed', () => {
    const why = 'the drain left 1 server broken: a is in ERROR';
    const mail = mailOf({
      ...night,
      outcomes: [{ name: 'hv03', verdict: 'failed', why, run: `${RUN}~hv03`, cancelled: true }],
      stopped: 'cancelled by kim: wrong night',
      cancelled: true,
    });

    expect(mail?.subject).toBe(
      '[nightshift] Campaign cancelled, 1 hypervisor needs attention, 1 skipped (night of 24 November)',
    );
    expect(mail?.text).toContain(
      'Then try again:        nightshift run reboot-hypervisors --hosts hv03 --go\n',
    );
    expect(mail?.text).not.toContain('nightshift resume');
    expect(mail?.text).toContain('hv07 has to wait for a later run. Cancelled by kim: wrong night');
  });

  it('counts the migrations, and links to the timeline and to the page that resumes a failed hypervisor', () => {
    const outcomes = [
      { name: 'hv03', verdict: 'failed', why: 'it did not come back', run: 'r~hv03' } as const,
    ];
    const moves = { migrated: 10, retried: 1, stopped: 2 };

    const mail = nightMail(
      { ...night, outcomes },
      { operators: [], date: '2026-11-24', moves, consoleUrl: 'https://ns.example' },
    );

    expect(mail?.text).toContain(
      '11 live migrations succeeded. 1 of them needed a retry. 2 servers were stopped for a reboot.',
    );
    expect(mail?.text).toMatch(/\n\nSee the details: +https:\/\/ns.example\/nights\/2026-11-24\n$/);
    expect(mail?.html).toContain('href="https://ns.example/do/resume?run=r~hv03"');
  });

  it('puts the deadlines after the failures, and before the lists of hypervisors', () => {
    const outcomes = [{ name: 'hv03', verdict: 'failed', why: 'it is down', run: 'r~hv03' } as const];
    const sections = [{ key: 'rule', title: 'Security updates', text: '2 are due.' }];
    const deadlines = { subjects: [], sections, attachments: [], situations: {} };

    const mail = nightMail({ ...night, outcomes }, { operators: [], date: '2026-11-24', deadlines });

    expect(mail?.text).toMatch(/^Needs attention$.*^Security updates$.*^Skipped$/ms);
  });

  it('adds the obstacle of a hypervisor at risk that the report of the night lacks', () => {
    const outcomes = [
      { name: 'hv03', verdict: 'failed', why: 'it is down', run: 'r~hv03' },
      { name: 'hv98', verdict: 'done', why: '', run: 'r~hv98' },
    ] as const;
    const items = ['hv03', 'hv98', 'hv99'].map((name) => ({
      text: `Enable ${name}.`,
      facts: { hypervisors: [name] },
    }));
    const obstacles = [{ key: 'disabled', items }];
    const deadlines = { subjects: [], sections: [], obstacles, attachments: [], situations: {} };

    const mail = nightMail({ ...night, outcomes }, { operators: [], date: '2026-11-24', deadlines });

    expect(mail?.text.match(/Enable hv\d+/g)).toEqual(['Enable hv98', 'Enable hv99']);
  });

  it('writes no morning report for a night in which nothing was changed', () => {
    const outcomes = [{ name: 'hv03', verdict: 'held', why: 'no room', run: `${RUN}~hv03` } as const];

    expect(mailOf({ ...night, outcomes })).toBeUndefined();
  });
});

describe('describeNight', () => {
  it.each([
    { names: ['hv03'], says: '1 hypervisor needed a reboot. 1 needs attention.' },
    { names: ['hv03', 'hv07'], says: '2 hypervisors needed a reboot. 2 need attention.' },
  ])('the report of a night of reboots has the headline "$says"', ({ names, says }) => {
    const order = plan.order.filter(({ name }) => names.includes(name));
    const outcomes = names.map((name) => ({ name, verdict: 'failed', why: 'x', run: RUN }) as const);

    const { headline } = describeNight({
      ...night,
      plan: { order, waits: [], held: [], later: [] },
      outcomes,
    });

    expect(headline).toBe(says);
  });

  it('the report of a night of reboots counts every planned hypervisor once', () => {
    const verdicts = fc.constantFrom('done', 'skipped', 'held', 'given back', 'failed');
    fc.assert(
      fc.property(
        fc.array(verdicts, { maxLength: 6 }),
        fc.nat(3),
        fc.nat(3),
        fc.nat(3),
        fc.nat(3),
        (ends, rest, waits, held, later) => {
          const order = names(ends.length + rest, 'hv').map((name) => ({ ...plan.order[0]!, name }));
          const outcomes = ends.map((verdict, i) => ({
            name: `hv${i}`,
            verdict: verdict as 'done',
            why: 'x',
            run: RUN,
          }));
          const planned = {
            order,
            waits: names(waits, 'waits').map((name) => ({ name, why: 'x' })),
            held: names(held, 'held').map((name) => ({ name, why: 'x' })),
            later: names(later, 'later'),
          };

          const { headline } = describeNight({ ...night, plan: planned, outcomes });

          const numbers = [...headline.matchAll(/\d+/g)].map(Number);
          const [all = 0, ...parts] = numbers;
          expect(parts).not.toContain(0);
          expect(parts.reduce((sum, n) => sum + n, 0)).toBe(all);
          expect(all).toBe(order.length + waits + held + later);
        },
      ),
    );
  });
});

function names(n: number, as: string): string[] {
  return Array.from({ length: n }, (_, i) => `${as}${i}`);
}

it('reports a hypervisor that failed on an earlier night as needing attention, and not also as skipped', () => {
  const left = [{ name: 'hv11', why: 'it failed on Monday', run: RUN }];

  const report = describePlan({ ...plan, later: [], left }, { ...DRY_RUN, acting: true });

  expect(report.headline).toBe(
    '3 hypervisors need a reboot. 2 will be rebooted in this run and 1 needs attention.',
  );
  expect(listedIn(report)).toEqual({ attention: ['hv11'] });
});

function mailOf(result: CampaignResult) {
  return nightMail(result, { operators: [], date: '2026-11-24' });
}

function linesOf(report: StructuredReport): readonly string[] {
  return withLines(report, 'UTC').lines ?? [];
}

/** The subjects or the names in each section that has any. */
function listedIn({ sections }: StructuredReport) {
  const filled = withoutEmptySections(sections);
  return Object.fromEntries(
    filled.map(({ key, items = [] }) => [
      key,
      items.flatMap(({ subject, facts }) => facts?.hypervisors ?? subject),
    ]),
  );
}
