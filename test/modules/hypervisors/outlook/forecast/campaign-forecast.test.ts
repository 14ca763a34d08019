/** A campaign's forecast: its end date, by how much it misses a deadline, and what would meet it. */

import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { WEEKDAYS } from '../../../../../src/common/time/window.ts';
import {
  parallelRulesOf,
  startLimitsOf,
} from '../../../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import { advisoryAddress } from '../../../../../src/modules/hypervisors/options/deadline-option.ts';
import { AdviceKey } from '../../../../../src/modules/hypervisors/outlook/advice/deadline-advice.ts';
import { findDeadlines } from '../../../../../src/modules/hypervisors/outlook/deadlines/advisory-deadline.ts';
import { forecastCampaign } from '../../../../../src/modules/hypervisors/outlook/forecast/campaign-forecast.ts';
import { describeCampaignForecast } from '../../../../../src/modules/hypervisors/outlook/forecast/describe-forecast.ts';
import type { Scenario } from '../../../../../src/modules/hypervisors/outlook/forecast/scenario.ts';
import type { Exclusions } from '../../../../../src/modules/hypervisors/planner/exclusions.ts';
import type { LastResort } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { AdviceChoice } from '../../../../../src/modules/hypervisors/tables/forecasts.ts';
import {
  type Reservations,
  reservedReason,
} from '../../../../../src/modules/hypervisors/tables/reservations.ts';
import type { Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { NOTHING } from '../../../../../src/modules/openstack/fleet/resources.ts';
import type { Lives } from '../../../../../src/modules/openstack/fleet/server-lifetimes.ts';
import { hypervisor, needsReboot, server, size } from '../../../../support/builders.ts';
import { NO_EXCLUSIONS, PLAIN_SITE } from '../../../../support/plan-input.ts';
import { waitRow } from '../../support/wait-row.ts';

const Options = z.object(campaignSettings);
const at = (time: string): number => Date.parse(`2026-11-${time}Z`);
const iso = (time: string): string => new Date(at(time)).toISOString();
const window = {
  name: 'nightly',
  zone: 'UTC',
  times: { open: '22:00', startBy: '22:40', backBy: '23:30', days: WEEKDAYS, except: [] },
};

interface Given {
  readonly earlierAdvice?: AdviceChoice;
  readonly count?: number;
  readonly mayPostponeAdvice?: boolean;
  readonly hasLastResort?: boolean;
  readonly noticeHours?: number;
  readonly statuses?: LastResort['statuses'];
  readonly options?: object;
  readonly exclusions?: Partial<Exclusions>;
  readonly servers?: readonly Server[];
  /** The memory in use on each hypervisor. */
  readonly usedGib?: readonly number[];
  readonly by?: string;
  readonly scenario?: Partial<Scenario>;
  /** The aggregates of every hypervisor. */
  readonly aggregates?: readonly string[];
  readonly lifetimes?: Lives;
  /** Disable reasons by hypervisor. */
  readonly disabled?: Readonly<Record<string, string>>;
  readonly reserved?: Reservations;
  readonly ended?: readonly string[];
  readonly waiting?: Readonly<Record<string, ReturnType<typeof waitRow>>>;
}

/** Eight hypervisors in two zones, ten minutes each, four a night, from Tue 24 Nov. */
function forecast({
  options: given,
  hasLastResort,
  noticeHours = 48,
  statuses = {},
  exclusions,
  servers = [],
  usedGib = [],
  lifetimes = {},
  waiting = {},
  disabled = {},
  reserved = {},
  ended = [],
  by = '25T12:00',
  scenario,
  aggregates = [],
  earlierAdvice,
  count = 8,
  mayPostponeAdvice,
}: Given) {
  const options = Options.parse({ limit: 100, ...given });
  const hypervisors = Array.from({ length: count }, (_, i) =>
    hypervisor(`hv${i}`, {
      zone: `az${i % 2}`,
      aggregates,
      used: { ...NOTHING, ramMb: (usedGib[i] ?? 0) * 1024 },
      ...(disabled[`hv${i}`] !== undefined && { disabled: disabled[`hv${i}`] }),
    }),
  );
  const now = at('24T08:00');
  const dueDates = Object.fromEntries(hypervisors.map(({ name }) => [name, at(by)]));
  const result = forecastCampaign({
    plannerInput: {
      ...PLAIN_SITE,
      ...options,
      rules: options,
      fleet: { takenAt: '', hypervisors, servers, groups: [] },
      needs: Object.fromEntries(hypervisors.map(({ name }) => [name, needsReboot()])),
      armed: true,
      waiting,
      reserved,
      ended,
      lifetimes,
      devices: undefined,
      urgencies: hasLastResort
        ? Object.fromEntries(hypervisors.map(({ name }) => [name, { dueAt: at(by) }]))
        : {},
      lastResort: hasLastResort
        ? { noticeHours, notifiesAt: at('24T22:00'), nights: [], statuses }
        : undefined,
      policy: options,
      notice: { noticeHours, notices: {}, refusals: {} },
      exclusions: { ...NO_EXCLUSIONS, now: new Date(now).getTime(), ...exclusions },
      startLimits: startLimitsOf({ options, window }),
    },
    scenario: {
      ...options,
      concurrency: 2,
      window,
      starts: [24, 25, 26, 27, 28, 29].map((day) => at(`${day}T22:00`)),
      ...scenario,
    },
    rules: parallelRulesOf({ options }),
    dueDates,
    earlierAdvice,
    mayPostponeAdvice,
    overheadSeconds: 0,
    fixedDrainSeconds: 0,
  });
  const owners = { gpu: { email: 'alice@alpha.example', by: 'user' } } as const;
  return describeCampaignForecast(result, {
    now,
    dueDates,
    zone: 'UTC',
    owners,
    isScheduled: true,
    obstructed: [],
    options,
  });
}

/** For the cases about the pace of a night, which the first rings would hide. */
function withoutRings(given: Given) {
  return forecast({ ...given, options: { rings: [], ...given.options } });
}

describe('the forecast on a full cloud', () => {
  // In az0, only the servers of hv0 fit elsewhere. The others need an empty hypervisor.
  const full = {
    usedGib: [80, 0, 72, 0, 72, 0, 72, 0],
    servers: [
      ...['a', 'b'].map((name) => server(name, 'hv0', { size: size(40) })),
      ...['hv2', 'hv4', 'hv6'].map((host) => server(`on-${host}`, host, { size: size(72) })),
    ],
    options: { mbPerSecond: 10_000 },
  };

  it('gives a date to hypervisors that get room from earlier reboots', () => {
    expect(withoutRings(full)).toMatchObject({
      remaining: 8,
      blocked: 0,
      finishAt: expect.stringMatching(/^2026-11-25/),
    });
  });

  it('lets them wait for the hypervisor that makes room', () => {
    const claims = { hv0: { by: 'kim', reason: '', since: 0, until: Date.parse(iso('28T12:00')) } };

    expect(withoutRings({ ...full, exclusions: { claims } }).finishAt).toMatch(/^2026-11-28T22:4/);
  });
});

describe('the forecast', () => {
  it.each<[string, Given, string]>([
    ['the maintenance window', {}, '25T22:40'],
    ["the customers' notice period", { scenario: { notBefore: at('26T22:00') } }, '27T22:40'],
    ['the limit', { options: { limit: 3 } }, '26T22:20'],
    ['budgets', { options: { budgets: [{ per: 'zone', atMost: 1 }] } }, '27T22:20'],
    ['rings', { options: { rings: [{ hypervisors: 1 }, 'all'], ringDays: 1 } }, '27T22:30'],
    ['parallel drains', { options: { parallel: { hypervisors: 4 } } }, '24T22:40'],
    ['batches of empty hypervisors', { options: { parallelEmpty: { atOnce: 4, perZone: 2 } } }, '24T22:20'],
    [
      'a claim',
      {
        exclusions: {
          claims: { hv0: { by: 'kim', reason: '', since: 0, until: Date.parse(iso('28T12:00')) } },
        },
      },
      '28T22:10',
    ],
    [
      'a notice period',
      {
        options: { allow: { stop: true } },
        servers: [server('a', 'hv0', { metadata: { 'nightshift:drain': 'stop' } })],
      },
      '26T22:10',
    ],
  ])('takes %s into account when it forecasts the end of a reboot campaign', (_, given, finish) => {
    expect(withoutRings({ ...given, by: '30T12:00' })).toMatchObject({ finishAt: iso(finish), onTime: true });
  });

  it('gives the first night to two hypervisors if the site has written no rings', () => {
    expect(forecast({ by: '30T12:00' })).toMatchObject({ firstRun: 2, finishAt: iso('26T22:20') });
  });

  it('says by how much the deadline will be missed, and which changes would meet it', () => {
    const { headline, lines } = withoutRings({});

    expect([headline, ...lines]).toMatchInlineSnapshot(`
      [
        "The deadline of Wed 25 Nov 2026 12:00 UTC will be missed for 4 hypervisors. 8 hypervisors should be done by Wed 25 Nov 2026 22:40 UTC, 10 h 40 min late.",
        "",
        "This change is enough to meet the deadline:",
        "  If you drain 2 hypervisors at once, the reboots should be done by Tue 24 Nov 2026 22:40 UTC, 13 h 20 min early.",
        "",
        "Set these keys and reload:",
        "  jobs.reboot-hypervisors.options.parallel.hypervisors: 2",
        "  jobs.reboot-hypervisors.options.parallel.perZone: 1",
        "  jobs.reboot-hypervisors.options.parallel.moveOnce: true",
        "  engine.concurrency: 3",
        "",
        "No reboot has been measured yet. This forecast assumes 10 min per reboot, migrations at the speed of the option mbPerSecond, and no failures.",
      ]
    `);
  });

  it('suggests a combination of changes if no single change meets the deadline, and names the owners of blocking servers', () => {
    const { headline, lines } = withoutRings({
      options: { limit: 4 },
      servers: [server('gpu', 'hv0', { pinned: 'virtual GPU' })],
    });

    expect([headline, ...lines]).toMatchInlineSnapshot(`
      [
        "The deadline of Wed 25 Nov 2026 12:00 UTC will be missed for 4 hypervisors. 7 hypervisors should be done by Wed 25 Nov 2026 22:30 UTC, 10 h 30 min late. 1 other needs somebody to act.",
        "",
        "This change is enough to meet the deadline, if owners shut down the servers that are in the way:",
        "  If you allow 8 hypervisors per run and drain 2 hypervisors at once, the reboots should be done by Tue 24 Nov 2026 22:40 UTC, 13 h 20 min early.",
        "",
        "Set these keys and reload:",
        "  jobs.reboot-hypervisors.options.limit: 8",
        "  jobs.reboot-hypervisors.options.parallel.hypervisors: 2",
        "  jobs.reboot-hypervisors.options.parallel.perZone: 1",
        "  jobs.reboot-hypervisors.options.parallel.moveOnce: true",
        "  engine.concurrency: 3",
        "",
        "1 hypervisor has servers that cannot be moved:",
        "  Set the option owners.ask to have Nightshift ask the owners to agree to a restart.",
        "",
        "These owners can unblock 1 hypervisor by shutting down their servers before the next run (done by Wed 25 Nov 2026 22:40 UTC, 10 h 40 min late):",
        "  alice@alpha.example: gpu on hv0",
        "",
        "No date",
        "  hv0  The server gpu has a virtual GPU, so it cannot be live-migrated.",
        "",
        "No reboot has been measured yet. This forecast assumes 10 min per reboot, migrations at the speed of the option mbPerSecond, and no failures.",
      ]
    `);
  });

  it('does not predict that the campaign will finish if owners can unblock only some hypervisors', () => {
    const servers = [
      server('gpu', 'hv0', { pinned: 'virtual GPU' }),
      server('new', 'hv1', { status: 'ERROR' }),
    ];

    expect(forecast({ servers, by: '30T12:00' }).lines.join()).toContain(
      'early, except for 1 hypervisor that needs a different solution)',
    );
  });

  it('says that a hypervisor is blocked by its servers while a run is waiting for them', () => {
    const servers = [server('gpu', 'hv0', { pinned: 'virtual GPU' })];
    const waiting = { hv0: waitRow({ run: 'reboot-hypervisors~1~hv0', since: Date.parse(iso('23T22:00')) }) };

    const disabled = { hv0: rebootReason(waiting.hv0.run) };

    expect(forecast({ servers, waiting, disabled }).lines).toContainEqual(
      expect.stringMatching(/hv0 .*virtual GPU/),
    );
  });

  it('gives no date for failed, disabled and blocked hypervisors', () => {
    const run = 'reboot-hypervisors~1~hv1';
    const { outOfReach, blocked } = forecast({
      servers: [server('gpu', 'hv0', { pinned: 'virtual GPU' })],
      disabled: { hv1: rebootReason(run), hv2: 'disk swap' },
      ended: [run],
    });

    expect(outOfReach?.flatMap(({ names }) => names).toSorted()).toEqual(['hv0', 'hv1', 'hv2']);
    expect(blocked).toBe(3);
  });

  it('estimates waiting times from the lifetimes of servers, and names the options that are set too low', () => {
    const createdAt = iso('24T08:00');
    const lived = (days: number) => ({
      kind: 'other virtual GPU',
      createdAt: Date.parse(iso('01T00:00')),
      seenAt: Date.parse(iso(`${days + 1}T00:00`)),
      ended: true,
    });
    const lifetimes = Object.fromEntries([10, 12, 14, 16, 18].map((days) => [`s${days}`, lived(days)]));
    const servers = ['hv0', 'hv1', 'hv1'].map((on, i) =>
      server(`gpu${i}`, on, { pinned: 'virtual GPU', createdAt }),
    );

    expect(forecast({ servers, lifetimes, options: { waitDays: 7 } }).lines).toEqual(
      expect.arrayContaining([
        '  Judging by the lifetimes of similar servers, the wait will take between 14 days and 16 days for 2 hypervisors.',
        '  waitDays=7 is probably too short for 2 hypervisors. Raise it to 16, or the wait will end before the servers are deleted.',
        '  The option maxWaiting lets only 1 hypervisor wait at a time. With maxWaiting=2, all of them wait at once, but they accept no new servers during the wait.',
      ]),
    );
  });

  it.each([
    ['done', '25T22:48', /late\.$/],
    ['failed', '26T22:48', /late\. If drains are slow or fail, it may take until Thu 26 Nov 2026\.$/],
  ] as const)(
    'forecasts a range of end dates for a campaign from past reboots (one of them ended as "%s")',
    (verdict, latest, headline) => {
      const took = [{ drainSeconds: 0, plannedSeconds: 0, bootSeconds: 600 }];
      const record = {
        at: Date.parse(iso('20T23:00')),
        verdict: 'done',
        why: '',
        kernel: '',
        run: '',
        took,
      } as const;

      const made = withoutRings({ exclusions: { records: { a: record, b: { ...record, verdict } } } });

      expect(made).toMatchObject({ finishAt: iso('25T22:40'), latestFinishAt: iso(latest) });
      expect(made.headline).toMatch(headline);
    },
  );

  it('if each server may move only once, the forecast allows more parallel drains only as rebooted hypervisors add capacity', () => {
    const size = { vcpus: 1, ramMb: 1024, diskGb: 0 };
    const servers = Array.from({ length: 8 }, (_, i) => server(`s${i}`, `hv${i}`, { size }));
    const finishWith = (moveOnce: boolean) =>
      Date.parse(withoutRings({ servers, options: { parallel: { hypervisors: 2, moveOnce } } }).finishAt!);

    expect(finishWith(true)).toBeGreaterThan(finishWith(false));
  });

  it.each<[string, Given]>([
    [
      'the last resort',
      { hasLastResort: true, servers: [server('a', 'hv0', { metadata: { 'nightshift:drain': 'stop' } })] },
    ],
    [
      'the drain policy stop',
      {
        options: { allow: { stop: true } },
        servers: [server('a', 'hv0', { metadata: { 'nightshift:drain': 'stop' } })],
      },
    ],
  ])('misses a deadline that comes during a night, just after a notice of %s has ended', (_, given) => {
    // The notice ends at 22:30, half an hour after the run has started.
    const late = withoutRings({ ...given, noticeHours: 48.5, by: '26T22:35' });
    expect(late).toMatchObject({ finishAt: iso('26T22:40'), onTime: false });
  });

  it('does not predict that the deadline will be met if it comes before the next run', () => {
    expect(forecast({ by: '24T12:00' }).lines[1]).toBe(
      'None of the changes that Nightshift tried meets the deadline, but this comes closest:',
    );
  });

  const plannedFor = (day: number, { dates }: ReturnType<typeof forecast>): string[] =>
    Object.keys(dates).filter((name) => new Date(dates[name]!).getUTCDate() === day);

  it('takes a hypervisor first in the night of its announced restarts, as the campaign does', () => {
    const servers = [server('gpu', 'hv7', { pinned: 'PCI device of class gpu' })];

    const result = forecast({ options: { limit: 1 }, hasLastResort: true, servers, by: '30T12:00' });

    expect(plannedFor(26, result)).toEqual(['hv7']);
  });

  it.each([
    [
      'advises a margin for a second notice if room is short, although one hypervisor is blocked',
      '28T23:59',
      true,
    ],
    ['advises nothing if a full cloud has that margin', '30T23:59', false],
  ])('%s', (_, by, isPrecaution) => {
    const usedGib = Array.from({ length: 8 }, () => 96);
    const servers = usedGib.map((gib, i) => server(`vm${i}`, `hv${i}`, { size: size(gib), locked: i === 0 }));
    const options = { limit: isPrecaution ? 2 : 8, mbPerSecond: 100_000 };

    const { sections } = forecast({ hasLastResort: true, noticeHours: 24, servers, usedGib, options, by });

    expect(sections?.some(({ key }) => key === 'precaution')).toBe(isPrecaution);
  });

  it('expects no second notice for a server with the drain policy stop whose restart is announced', () => {
    const servers = [
      server('gpu', 'hv7', { pinned: 'PCI device of class gpu' }),
      server('batch', 'hv7', { metadata: { 'nightshift:drain': 'stop' } }),
    ];
    const status = {
      kind: 'announced',
      from: at('24T22:00'),
      until: at('27T00:00'),
      notifiedAt: iso('22T22:00'),
    } as const;
    const given = { hasLastResort: true, servers, statuses: { gpu: status, batch: status } };

    const result = forecast({ ...given, options: { limit: 2, allow: { stop: true } }, by: '30T12:00' });

    expect(plannedFor(24, result)).toEqual(['hv0', 'hv7']);
  });

  it.each([
    ['all hypervisors follow a ring that has got guests', [], 6],
    ['only one hypervisor follow a ring that had no room for guests', [1000], 1],
  ])('lets %s, as the campaign does', (_, usedGib, following) => {
    const servers = Array.from({ length: 8 }, (_, i) => server(`web${i}`, `hv${i}`));
    const parallel = { hypervisors: 2, perZone: 2, moveOnce: false };
    const options = { rings: [{ hypervisors: 2 }, 'all'], ringDays: 0.9, parallel };

    const result = forecast({
      options,
      servers: servers.slice(usedGib.length),
      usedGib,
      scenario: { concurrency: 4 },
      by: '30T12:00',
    });

    expect([24, 25].map((day) => plannedFor(day, result).length)).toEqual([2, following]);
  });

  it('does not pause a later ring for a hypervisor that is only disabled until its reboot', () => {
    const reserved = { run: 'night~1', until: Date.parse(iso('26T05:00')), forRestarts: true } as const;
    const options = { rings: [{ hypervisors: 1 }, 'all'] };
    const given = { options, disabled: { hv0: reservedReason(reserved) }, reserved: { hv0: reserved } };

    expect(forecast({ ...given, by: '30T12:00' })).toMatchObject({ blocked: 0, onTime: true });
  });

  it('forecasts no end date while the circuit breaker is open', () => {
    const breakers = {
      'reboot-hypervisors': { state: 'open', since: Date.parse(iso('23T23:00')), why: 'hv9 failed' },
    } as const;

    expect(forecast({ exclusions: { breakers } })).toMatchObject({
      blocked: 8,
      finishAt: null,
      daysLeft: null,
      onTime: false,
      // Otherwise, the views would advise another schedule.
      outOfReach: undefined,
    });
  });
});

describe('the advice', () => {
  const TWO_AT_ONCE = { hypervisors: 2, perZone: 1, moveOnce: true, concurrency: 3 };
  const claims = { hv0: { by: 'kim', reason: '', since: 0, until: Date.parse(iso('28T12:00')) } };
  const weekly = { cron: '0 22 * * tue', starts: [at('24T22:00')] };

  it.each<[string, Given, object]>([
    ['changes nothing if the deadline is met', { by: '26T12:00' }, {}],
    ['raises the limit only as far as needed', { options: { limit: 1 }, by: '29T12:00' }, { limit: 2 }],
    ['prefers parallel drains to a longer window', {}, TWO_AT_ONCE],
    ['shares a rack if there is only one', { aggregates: ['rack-1'] }, { ...TWO_AT_ONCE, perRack: 2 }],
    [
      'prefers more nights to parallel drains',
      { scenario: weekly, by: '28T12:00' },
      { schedule: '0 22 * * *' },
    ],
    [
      'extends the window only if nothing else is enough',
      { options: { parallel: { hypervisors: 2 } }, scenario: { starts: [at('24T22:30'), at('25T22:30')] } },
      { startBy: '23:40', backBy: '00:30' },
    ],
    ['changes nothing if a claim is the cause', { exclusions: { claims }, by: '27T12:00' }, {}],
    ['helps the others although one hypervisor cannot be in time', { exclusions: { claims } }, TWO_AT_ONCE],
    [
      'keeps the window if the notice period is the cause',
      {
        options: { parallel: { hypervisors: 2 } },
        scenario: { notBefore: at('26T22:00'), starts: [26, 27, 28, 29].map((day) => at(`${day}T22:30`)) },
      },
      {},
    ],
  ])('%s', (_, given, expected) => {
    const byLastKey = Object.entries(withoutRings(given).advice ?? {}).map(([path, value]) => [
      path.split('.').at(-1),
      value,
    ]);

    expect(Object.fromEntries(byLastKey)).toEqual(expected);
  });
});

describe('the advice of the last forecast', () => {
  const nights = (...days: number[]) => ({ starts: days.map((day) => at(`${day}T22:00`)) });
  /** More than any search would choose, so that it shows whether it was kept. */
  const generous = (given: Given) => {
    const choice = forecast(given).adviceChoice!;
    return { ...choice, steps: choice.steps.map(() => 9) };
  };

  it('gives the same forecast as a search', () => {
    const first = forecast({});

    expect(forecast({ earlierAdvice: first.adviceChoice })).toEqual(first);
  });

  it('is kept without a search while it meets the deadline', () => {
    const earlierAdvice = generous({});

    expect(forecast({ earlierAdvice }).adviceChoice).toEqual(earlierAdvice);
  });

  it.each<[string, Given]>([
    ['a setting has changed', { options: { limit: 50 } }],
    ['the deadline has moved', { by: '25T13:00' }],
  ])('is searched for again if %s', (_, given) => {
    expect(forecast({ ...given, earlierAdvice: generous({}) })).toEqual(forecast(given));
  });

  it('is replaced if it no longer meets the deadline', () => {
    const given = { by: '28T12:00', options: { limit: 1 } };
    const first = forecast(given);
    const later = { ...given, exclusions: { now: at('27T08:00') }, scenario: nights(27, 28, 29) };

    const second = forecast({ ...later, earlierAdvice: first.adviceChoice });

    expect(second.adviceChoice!.basis).toBe(first.adviceChoice!.basis);
    expect(second.advice).not.toEqual(first.advice);
    expect(second).toEqual(forecast(later));
  });

  it('is dropped once the campaign is fast enough', () => {
    const earlierAdvice = generous({ by: '27T12:00', scenario: nights(24, 29) });

    expect(forecast({ by: '27T12:00', earlierAdvice }).advice).toBeUndefined();
  });
});

it('makes a longer window conditional if only the assumed speed of migrations requires it', () => {
  const { advice, lines } = withoutRings({
    options: { parallel: { hypervisors: 2 } },
    scenario: { starts: [at('24T22:00')] },
    servers: ['hv0', 'hv2', 'hv4', 'hv6'].map((host) => server(`on-${host}`, host, { size: size(16) })),
  });

  expect(advice).toEqual({});
  expect(lines.join()).toMatch(/still a guess.*after the first reboots.*windows.nightly.startBy/);
});

describe('a security advisory', () => {
  it.each([
    ['Date: 2026-11-07\n\nHosts MUST be patched or\ndisabled by 2026-11-15, 00:00 UTC.', ['15T00:00']],
    ['<p>They <b>must</b> be patched<br />by <em>2026-11-15</em>&nbsp; 17:00 UTC</p>', ['15T17:00']],
    ['**Due date**: 2026-11-20. Deadline: 2026-11-15', ['15T00:00', '20T00:00']],
    ['Sites must patch within 7 days. Fixed by 2026-11-01.', []],
    ['Deadline: 2026-11-31', []],
  ])('extracts the deadlines from the advisory text %j', (page, times) => {
    expect(findDeadlines(page).map(Number)).toEqual(times.map(at));
  });

  it('identifies an advisory by its ID or its URL', () => {
    expect(
      ['egi-svg-2026-30', 'https://example.org/a', 'ftp://example.org/a', '8d'].map(advisoryAddress),
    ).toEqual([
      'https://advisories.egi.eu/Advisory-EGI-SVG-2026-30',
      'https://example.org/a',
      undefined,
      undefined,
    ]);
  });
});

it.each([
  ['leaves the weekend free if every server can move', [], false],
  [
    'runs every day if a second notice of a restart would otherwise come too late',
    [server('gpu-a', 'hv0', { pinned: 'PCI device of class gpu' })],
    true,
  ],
])('gives advice that %s', (_, servers, isDaily) => {
  const starts = ['24', '25', '26', '30'].map((day) => at(`${day}T22:00`));

  const { advice } = forecast({
    options: { limit: 1 },
    servers,
    hasLastResort: true,
    by: '30T23:59',
    scenario: { starts, cron: '0 22 * * mon-thu' },
  });

  expect('jobs.reboot-hypervisors.schedule' in advice!).toBe(isDaily);
});

describe('for somebody who is waiting for the dates', () => {
  it('leaves out the advice for a large cloud, and says nothing in its place', () => {
    const whole = forecast({ count: 101 });
    const { advice, sections, dates, headline } = forecast({ count: 101, mayPostponeAdvice: true });

    expect(whole.advice).toBeDefined();
    expect({ advice, dates, headline }).toEqual({
      advice: undefined,
      dates: whole.dates,
      headline: whole.headline,
    });
    expect(sections).toEqual(
      whole.sections.filter(({ key }) => !Object.values<string>(AdviceKey).includes(key)),
    );
  });

  it('has the advice for a small cloud at once', () => {
    expect(forecast({ mayPostponeAdvice: true })).toEqual(forecast({}));
  });
});
