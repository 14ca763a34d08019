/** What operators are told about the machines that miss a deadline. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { sortDeadlines } from '../../../../../src/modules/hypervisors/campaign/reports/night-obstacles.ts';
import { adviceSections } from '../../../../../src/modules/hypervisors/outlook/advice/deadline-advice.ts';
import {
  findDeadlineNews,
  warningSections,
} from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-news.ts';
import {
  describeDangers,
  describeDeadline,
  earliestDueDates,
} from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-outlook.ts';
import type { FleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import {
  NEEDS_SOMEBODY,
  patchedBy,
} from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { deadlineChart } from '../../../../../src/modules/hypervisors/pages/deadlines/deadline-chart.ts';

const NOW = { now: 0, zone: 'UTC' };
const LATE = { name: 'gpu1', dueAt: DAY_MS, estimate: patchedBy(2 * DAY_MS) };

it('names the machines that miss a deadline, apart from those with a later one', () => {
  const later = ['gpu1', 'hv1', 'hv2'].map((name) => ({ name, dueAt: 3 * DAY_MS, estimate: NEEDS_SOMEBODY }));

  expect(describeDeadline([LATE, ...later], NOW)).toContain(
    'will be missed for gpu1. hv1 and hv2 may miss another deadline.',
  );
});

it.for([
  [
    'none has passed',
    { now: 0, days: [1, 3, 5, 6] },
    [
      'The deadline of Fri 2 Jan will be missed for hv1 unless somebody acts.',
      'The deadline of Sun 4 Jan will be missed for hv2 unless somebody acts.',
      'hv3 and hv4 may miss another deadline.',
    ],
  ],
  [
    'two have passed',
    { now: 4, days: [1, 3, 5, 6] },
    [
      'The deadline of Fri 2 Jan has passed for hv1, and a later one for hv2.',
      'The deadline of Tue 6 Jan will be missed for hv3 unless somebody acts.',
      'hv4 may miss another deadline.',
    ],
  ],
  [
    'two are on one day',
    { now: 1.25, days: [1, 1.5] },
    ['The deadline of Fri 2 Jan has passed for hv1.', 'hv2 may miss another deadline.'],
  ],
  [
    'there are too many to name',
    { now: 4, days: [1, 2, 2, 3, 3, 5, 6, 6, 7, 8] },
    [
      'The deadline of Fri 2 Jan has passed for hv1, and a later one for 4 more.',
      'The deadline of Tue 6 Jan will be missed for hv6 unless somebody acts.',
      '4 more may miss another deadline.',
    ],
  ],
] as const)(
  'accounts for each blocked machine with its own deadline, if %s',
  ([, { now, days }, dangers]) => {
    const machines = days.map((day, i) => ({
      name: `hv${i + 1}`,
      dueAt: day * DAY_MS,
      estimate: NEEDS_SOMEBODY,
    }));
    const present = { now: now * DAY_MS, zone: 'UTC' };

    expect(describeDangers(machines, present)).toEqual(dangers);
    expect(describeDeadline(machines, present)).toBe(dangers.join(' '));
  },
);

it('counts a machine with two deadlines once', () => {
  expect(describeDeadline([LATE, { ...LATE, dueAt: 9 * DAY_MS }], NOW)).toContain(
    'for gpu1. gpu1 should be done',
  );
});

it.for([
  [[9, 9], '2 hypervisors should be done by Tue 6 Jan, in time for the deadline of Sat 10 Jan.'],
  [
    [3, 9],
    '2 hypervisors should be done by Tue 6 Jan. Every deadline should be met; the next is Sun 4 Jan, for 1 of them.',
  ],
  [
    [1, 9],
    'The deadline of Fri 2 Jan will be missed for hv1. In all, 2 hypervisors should be done by Tue 6 Jan.',
  ],
] as const)(
  'says which machines a date is for, if they are due on the days %j',
  ([[first, second], text]) => {
    const machines = [
      { name: 'hv1', dueAt: first * DAY_MS, estimate: patchedBy(2 * DAY_MS) },
      { name: 'hv2', dueAt: second * DAY_MS, estimate: patchedBy(5 * DAY_MS) },
    ];

    expect(describeDeadline(machines, NOW)).toBe(text);
  },
);

it('plans a machine with two deadlines for the earlier one', () => {
  const later = { ...LATE, dueAt: 9 * DAY_MS };

  expect([earliestDueDates([LATE, later]), earliestDueDates([later, LATE])]).toEqual([
    { gpu1: DAY_MS },
    { gpu1: DAY_MS },
  ]);
});

it('advises an earlier run for controllers that only wait for their schedule', () => {
  expect(
    adviceSections([{ ...LATE, name: 'ctl1', isController: true }], {
      ...NOW,
      hypervisors: [],
    } as unknown as FleetView),
  ).toMatchObject([
    {
      items: [
        {
          text: expect.stringContaining('ctl1'),
          actions: [{ command: 'nightshift run roll-services --go' }],
        },
      ],
    },
  ]);
});

it.each([
  ['device', undefined, ['last-resort']],
  ['no-room', 'give-back', ['last-resort']],
  ['device', 'restart', []],
  ['locked', 'give-back', []],
])(
  'decides whether to advise restarts for the obstacle %s with owners.otherwise: %s',
  (code, otherwise, keys) => {
    const site = { rules: { owners: otherwise && { otherwise } } };
    const view = { ...NOW, site, hypervisors: [{ name: 'gpu1', obstacles: [{ code, who: 'owner' }] }] };

    const sections = adviceSections([{ ...LATE, estimate: NEEDS_SOMEBODY }], view as unknown as FleetView);

    expect(sections.map(({ key }) => key)).toEqual(keys);
  },
);

it.each([
  ['a holiday before the deadline', '1970-01-02', 'budget', ['closed-days']],
  ['a holiday after the deadline', '1970-01-03', 'budget', ['next-run']],
  ['its ring', '1970-01-03', 'ring', ['ring']],
  ['an announced restart', '1970-01-03', 'restart-planned', ['notice-period']],
])('names the wait for a late hypervisor with %s, if no setting is advised', (_, holiday, code, codes) => {
  const window = { zone: 'UTC', times: { except: [{ from: holiday, to: '1970-01-09' }] } };
  const hypervisors = [{ name: 'gpu1', obstacles: [{ code }] }];
  const view = { ...NOW, site: { schedules: { campaign: { window } } }, hypervisors };

  const items = adviceSections([LATE], view as unknown as FleetView).flatMap(
    (section) => section.items ?? [],
  );

  expect(items.map((item) => item.code)).toEqual(codes);
});

it('says in the last mail about a fix which machines were late', () => {
  const hosts = Object.entries({ hv1: Date.UTC(2027, 1, 1, 23), ctl1: Date.UTC(2027, 1, 3, 23) }).map(
    ([name, since]) => ({ name, since, state: 'fixed', findings: [], evidence: {}, obstacles: [] }),
  );
  const fix = {
    id: 'CVE-1',
    key: '',
    deadline: Date.UTC(2027, 1, 2),
    hosts,
    unpatched: [],
    losing: [],
    dueMachines: [],
  };
  const view = {
    ...NOW,
    fixes: [fix],
    hypervisors: [],
    controllers: [],
    manualDeadlines: [],
    dueMachines: [],
  } as unknown as FleetView;

  const { sections } = findDeadlineNews(view, new Map(), '2027-02-03');

  expect(sections[0]?.text).toContain('On ctl1, the fix was first seen running after that deadline.');
});

const OVERDUE = { name: 'gpu2', dueAt: 0, estimate: NEEDS_SOMEBODY } as const;
const NOON = { now: DAY_MS / 2, zone: 'UTC' };

it.each([
  [0, 'The deadline of Thu 1 Jan has passed for gpu2.'],
  [1, 'The deadline of Fri 2 Jan will be missed for gpu2 unless somebody acts.'],
])('gives the outlook of a new round beside a blocked machine that is due on day %i', (day, blocked) => {
  const machines = [
    { ...OVERDUE, dueAt: day * DAY_MS },
    { name: 'hv1', dueAt: 9 * DAY_MS, estimate: patchedBy(2 * DAY_MS) },
  ];

  expect(describeDeadline(machines, NOON)).toBe(
    `${blocked} The deadline of Sat 10 Jan should be met. 1 other should be done by Sat 3 Jan.`,
  );
});

it.each([
  ['too slow', 2 * DAY_MS, ['Security updates are overdue, and will miss Fri 2 Jan']],
  ['on track', DAY_MS, []],
])('decides whether a round that is %s is news while another machine is overdue', (_, date, subjects) => {
  const dueMachines = [OVERDUE, { ...LATE, estimate: patchedBy(date) }];
  const view = {
    ...NOON,
    site: { schedules: {} },
    rule: { machines: [], dueMachines },
    fixes: [],
    hypervisors: [],
    controllers: [],
    manualDeadlines: [],
    dueMachines,
  } as unknown as FleetView;
  const reported = new Map([['patchWithin', { situation: 'overdue 1970-01-01', night: '1970-01-01' }]]);

  expect(findDeadlineNews(view, reported, '1970-01-01').subjects).toEqual(subjects);
});

it.each([
  ['ring', true],
  ['restart-planned', true],
  ['kernel-held', false],
])('decides whether a warning advises on a held kernel beside the obstacle %s', (code, isAdvised) => {
  const dueMachines = [{ ...LATE, estimate: NEEDS_SOMEBODY, needsMoreThanReboot: true }];
  const openUpdates = [{ package: 'kernel', version: '6.1.178-1', stage: 'held', comesWithReboot: false }];
  const obstacles = [{ code, cause: 'it is waiting', advice: '', actions: [] }];
  const view = {
    ...NOON,
    site: { schedules: {} },
    rule: { machines: [{ name: 'gpu1', state: 'due', openUpdates, obstacles, evidence: {} }], dueMachines },
    fixes: [],
    hypervisors: [],
    controllers: [],
    manualDeadlines: [],
    dueMachines,
  } as unknown as FleetView;

  const { sections } = findDeadlineNews(view, new Map(), '1970-01-01');

  expect(JSON.stringify(sections).includes('Remove the hold, pin or version lock')).toBe(isAdvised);
});

it('gives a deadline of the option by once in a warning, and is as certain in its subject', () => {
  const dueMachines = [LATE];
  const view = {
    ...NOON,
    site: { schedules: {} },
    fixes: [],
    hypervisors: [],
    controllers: [],
    manualDeadlines: [{ at: DAY_MS, due: ['gpu1'], dueMachines }],
    dueMachines,
  } as unknown as FleetView;

  const news = findDeadlineNews(view, new Map(), '1970-01-01');
  const { warning, danger = '' } = sortDeadlines(news);

  expect([warning, danger]).toEqual([
    'Reboots will miss the Fri 2 Jan deadline',
    'The deadline of Fri 2 Jan will be missed for gpu1.',
  ]);
  expect(JSON.stringify(warningSections(news, danger))).not.toContain('2 Jan');
});

it('names the obstacles of the hypervisors at risk, for a mail that has no report of a night', () => {
  const obstacles = [{ code: 'breaker', cause: 'A breaker is open.', nextStep: 'Reset it.', actions: [] }];
  const hypervisors = ['gpu2', 'hv1'].map((name) => ({ name, label: 'skipped', obstacles }));
  const dueMachines = [OVERDUE, { name: 'hv1', dueAt: 9 * DAY_MS, estimate: patchedBy(DAY_MS) }];
  const view = {
    ...NOON,
    fixes: [],
    hypervisors,
    controllers: [],
    manualDeadlines: [],
    dueMachines,
  } as unknown as FleetView;

  expect(findDeadlineNews(view, new Map(), '1970-01-01').obstacles).toMatchObject([
    { items: [{ code: 'breaker', facts: { hypervisors: ['gpu2'] } }] },
  ]);
});

it('marks the coming deadline in the chart, although a machine is overdue', () => {
  const chart = deadlineChart(NOON, [{ name: 'gpu2', from: Date.parse('1969-12-20') }], [OVERDUE, LATE]);

  expect(JSON.stringify(chart)).toContain('Deadline 2 Jan');
});

it('shows no day in the chart for which the evidence is incomplete', () => {
  const chart = JSON.stringify(
    deadlineChart(NOON, [{ name: 'gpu2', from: Date.parse('1969-12-20') }], [], '1969-12-25'),
  );

  expect([chart.includes('24 Dec'), chart.includes('25 Dec')]).toEqual([false, true]);
});

it('says what is awaited, unless somebody has to act or the deadline has passed', () => {
  const waiting = {
    name: 'gpu1',
    dueAt: 3 * DAY_MS,
    estimate: { kind: 'needs-somebody', awaitedServers: 2 },
  } as const;
  const broken = { ...waiting, name: 'hv1', estimate: NEEDS_SOMEBODY };
  const present = { now: 0, zone: 'UTC' };

  expect(describeDeadline([waiting, { ...waiting, name: 'gpu2' }], present)).toBe(
    'gpu1 and gpu2 are waiting for 4 servers to end. If that takes until Sun 4 Jan, the deadline will be missed.',
  );
  expect(describeDeadline([waiting, broken], present)).toContain('unless somebody acts');
  expect(describeDeadline([waiting], { ...present, now: 4 * DAY_MS })).toContain('has passed');
});
