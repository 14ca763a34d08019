/** Reports and emails about a reboot plan and its results. Problems that need attention come first. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { withLines } from '../../../../../src/core/reports/render-text.ts';
import { type StructuredReport, withoutEmptySections } from '../../../../../src/core/reports/report.ts';
import { toSentences } from '../../../../../src/core/reports/text.ts';
import type {
  CampaignResult,
  ReportedPlan,
} from '../../../../../src/modules/hypervisors/campaign/campaign-result.ts';
import { describeNight } from '../../../../../src/modules/hypervisors/campaign/reports/night-report.ts';
import { nameNotRebooted } from '../../../../../src/modules/hypervisors/campaign/reports/night-summary.ts';
import { listNotRebooted } from '../../../../../src/modules/hypervisors/campaign/reports/not-rebooted.ts';
import { describePlan } from '../../../../../src/modules/hypervisors/campaign/reports/plan-report.ts';
import {
  findNextTurns,
  groupObstructed,
  type Obstructed,
} from '../../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { CLAIM, NEEDS_REBOOT, statusFromRows } from '../../support/stored-facts.ts';

const RUN = 'reboot-hypervisors~20261124T224100Z';
const DRY_RUN = { limit: 2, acting: false, now: Date.parse('2026-11-24T22:00:00Z') };
const kernel = '6.1.0-18 runs, 6.1.0-28 boots next';

function obstructedAs(
  label: Obstructed['label'],
  hosts: readonly { name: string; why: string }[],
): Obstructed[] {
  const obstacle = {
    code: 'unexplained',
    who: 'operator',
    since: DRY_RUN.now,
    nextStep: '',
    actions: [],
  } as const;
  return hosts.map(({ name, why }) => ({
    names: [name],
    label,
    unpatchedSince: DRY_RUN.now,
    obstacles: [{ ...obstacle, cause: toSentences(why) }],
  }));
}

const HELD = [{ name: 'hv11', why: 'disabled by somebody else: "disk swap, ask Kim"' }];
const plan: ReportedPlan = {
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
  held: HELD,
  obstructed: obstructedAs('skipped', HELD),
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
  ['campaign-stopped', 'a fault has interrupted it', { limit: 3, isInterrupted: true as const }],
  ['obstacle-removed', 'it could have gone on', { limit: 3 }],
])('a night gives the reason %s for a hypervisor whose obstacle has gone, if %s', (code, _, changes) => {
  const { sections } = describeNight({ ...night, ...changes, plan: { ...plan, later: [] }, obstructed: [] });

  expect(sections.find(({ key }) => key === 'postponed')?.items).toMatchObject([
    { code, facts: { hypervisors: ['hv11'] } },
  ]);
});

it('reports a hypervisor with GPU servers as blocked, even if the limit maxWaiting keeps the campaign from waiting for it', () => {
  const held = [{ name: 'hv19', why: '1 server cannot be live-migrated', isBlocked: true as const }];
  const blocked = { ...plan, held, obstructed: obstructedAs('blocked', held) };
  const reports = [describePlan(blocked, DRY_RUN), describeNight({ ...night, plan: blocked })];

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

it('names the moves that made room, and the waits that did not start', () => {
  const outcomes = [{ ...night.outcomes[0]!, movedForRoom: ['vm10'] }];
  const lines = linesOf(
    describeNight({ ...night, outcomes, notWaiting: [{ name: 'hv19', why: 'Nova is away' }] }),
  );

  expect(lines.join('\n')).toMatch(/live-migrated vm10.*hv19 was not started\. Nova is away/s);
});

it('counts the hypervisors that go to plan by their night, and calls only the others skipped', () => {
  const wait = { cause: 'It waits.', nextStep: '', who: 'nobody', actions: [], since: night.at } as const;
  const codes = ['ring', 'ring', 'restart-planned', 'claimed'];
  const obstructed = codes.map((code, i) => ({
    names: [`node${i}`],
    label: 'skipped' as const,
    obstacles: [{ ...wait, code }],
  }));

  const { headline } = describeNight({ ...night, obstructed, turns: { node0: 'on Wednesday night' } });

  expect(headline).toContain(
    '1 is skipped, 1 follows on Wednesday night, 1 is waiting for its ring, 1 follows later',
  );
});

it.each([
  ['2026-11-24T23:30Z', '2026-11-26T01:00Z', 'on Wednesday night'],
  ['2026-11-25T03:00Z', '2026-11-25T23:00Z', 'on Wednesday night'],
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
    const { headline } = describePlan(
      { order: [], waits: [], held: away, later: [], obstructed: obstructedAs('unknown', away) },
      DRY_RUN,
    );

    expect(headline).toBe('No hypervisor that could be checked needs a reboot. 2 could not be checked.');
  });
});

it('lists every hypervisor of a successful night, with its reason', () => {
  expect(linesOf(describeNight(night))).toEqual([
    '',
    'Rebooted',
    '  hv03 and hv07 are back in service. The longest drain took 11 min (hv07).',
    '',
    'Skipped',
    '  hv11  Disabled by somebody else: "disk swap, ask Kim".',
    '',
    'Postponed',
    '  hv04 and hv05 have to wait for a later run. The limit is 2 hypervisors per run.',
  ]);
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

  it('the report of a night of reboots counts every planned hypervisor once', async () => {
    const verdicts = fc.constantFrom('done', 'skipped', 'held', 'given back', 'failed');
    await fc.assert(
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

          const obstructed = [
            ...obstructedAs('blocked', planned.waits),
            ...obstructedAs('skipped', planned.held),
          ];

          const { headline } = describeNight({ ...night, plan: { ...planned, obstructed }, outcomes });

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

  const report = describePlan(
    { ...plan, later: [], left, obstructed: obstructedAs('failed', left) },
    { ...DRY_RUN, acting: true },
  );

  expect(report.headline).toBe(
    '3 hypervisors need a reboot. 2 will be rebooted in this run and 1 needs attention.',
  );
  expect(listedIn(report)).toEqual({ attention: ['hv11'] });
});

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
