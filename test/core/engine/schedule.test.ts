/** Schedules agree with Debian's cron, and their instants become runs. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { cronFault, parseCron } from '../../../src/common/time/cron.ts';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import { dueInstants, nextInstants, planTick } from '../../../src/core/engine/schedule.ts';
import { PAUSED_SCHEDULES } from '../../../src/core/engine/schedule-pauses.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { jobOf } from './support/jobs.ts';

it.each([
  ['0 3 L * *', ['2028-01-31', '2028-02-29', '2028-03-31', '2028-04-30']],
  ['0 3 15,L * *', ['2028-01-15', '2028-01-31', '2028-02-15', '2028-02-29']],
  ['0 3 * * sun#1', ['2028-01-02', '2028-02-06', '2028-03-05', '2028-04-02']],
  ['0 3 * * mon#5', ['2028-01-31', '2028-05-29', '2028-07-31', '2028-10-30']],
  ['0 3 * * friL', ['2028-01-28', '2028-02-25', '2028-03-31', '2028-04-28']],
])('finds the days of each month that match the cron expression "%s"', (cron, days) => {
  const instants = nextInstants({ cron, zone: 'UTC' }, new Date('2028-01-01T00:00Z'), 4);
  expect(instants.map((at) => at.toISOString().slice(0, 10))).toEqual(days);
});

describe('dueInstants', () => {
  /** Recorded from cron 3.0pl1-162 of Debian 12, whose clock was set to each of these nights. */
  it.each([
    { cron: '30 2 * * *', zone: 'Europe/Berlin', day: '2027-03-28', due: ['01:00'] },
    { cron: '0 3 * * *', zone: 'Europe/Berlin', day: '2027-03-28', due: ['01:00'] },
    { cron: '30 2,3 * * *', zone: 'Europe/Berlin', day: '2027-03-28', due: ['01:00', '01:30'] },
    { cron: '*/15 2 * * *', zone: 'Europe/Berlin', day: '2027-03-28', due: [] },
    { cron: '30 2 * * *', zone: 'Europe/Berlin', day: '2027-10-31', due: ['00:30'] },
    {
      cron: '*/30 2 * * *',
      zone: 'Europe/Berlin',
      day: '2027-10-31',
      due: ['00:00', '00:30', '01:00', '01:30'],
    },
    { cron: '30 2 * * *', zone: 'America/New_York', day: '2027-03-14', due: ['07:00'] },
    { cron: '30 1 * * *', zone: 'America/New_York', day: '2027-11-07', due: ['05:30'] },
    { cron: '15 2 3 10 *', zone: 'Australia/Lord_Howe', day: '2027-10-02', due: ['15:30'] },
    { cron: '0 0 * * fri', zone: 'Africa/Cairo', day: '2027-04-29', due: ['22:00'] },
    { cron: '0 0 * * sun', zone: 'America/Santiago', day: '2027-09-05', due: ['04:00'] },
    { cron: '0 0 * * sun', zone: 'America/Havana', day: '2027-03-14', due: ['05:00'] },
  ])(
    "the schedule $cron in $zone is due at the same times on $day as in Debian's cron",
    ({ cron, zone, day, due }) => {
      const after = new Date(Date.parse(day) - 1);
      const upTo = new Date(after.getTime() + 24 * 3_600_000);

      const instants = dueInstants({ cron, zone }, { after, upTo });

      expect(instants.map((at) => at.toISOString().slice(11, 16))).toEqual(due);
    },
  );

  it('the scheduled times agree with a reference implementation that checks every minute', async () => {
    await fc.assert(
      fc.property(expressions, nights, (cron, [zone, evening]) => {
        const after = new Date(evening);
        const upTo = new Date(after.getTime() + 2 * 86_400_000);

        expect(dueInstants({ cron, zone }, { after, upTo, most: 10_000 })).toEqual(
          watched(cron, zone, { after, upTo }),
        );
      }),
    );
  });

  it.each(['Europe/Berlin', 'America/New_York'])(
    'an hourly schedule in %s skips no hour on any day of the year',
    (zone) => {
      const after = new Date('2027-01-01T00:00:00Z');
      const upTo = new Date('2028-01-01T00:00:00Z');

      const instants = dueInstants({ cron: '0 * * * *', zone }, { after, upTo, most: 10_000 });

      expect(instants).toHaveLength(365 * 24);
    },
  );
});

describe('nextInstants', () => {
  it('finds the next 29 February that is a Sunday, across a century year without a leap day', () => {
    const next = nextInstants({ cron: '0 0 29 2 */7', zone: 'UTC' }, new Date('2088-03-01T00:00:00Z'), 1);

    expect(next).toEqual([new Date('2128-02-29T00:00:00Z')]);
  });
});

/** Evenings before clocks change, and of one ordinary day. */
const nights = fc.constantFrom<[string, string]>(
  ['Europe/Berlin', '2027-03-27T20:00Z'],
  ['Europe/Berlin', '2027-10-30T20:00Z'],
  ['Australia/Lord_Howe', '2027-10-02T04:00Z'],
  ['Australia/Lord_Howe', '2027-04-03T04:00Z'],
  ['Africa/Cairo', '2027-04-29T12:00Z'],
  ['Africa/Cairo', '2027-10-28T12:00Z'],
  ['America/Santiago', '2027-09-04T20:00Z'],
  ['America/Santiago', '2027-04-03T20:00Z'],
  ['America/Havana', '2027-03-13T20:00Z'],
  ['America/Havana', '2027-11-06T20:00Z'],
  ['America/Nuuk', '2027-03-27T12:00Z'],
  ['Asia/Kathmandu', '2027-01-30T20:00Z'],
);

const expressions = fc
  .tuple(
    fc.constantFrom('*', '*/15,30', '0', '30', '5,35', '10-50/20', '*/2,7'),
    fc.constantFrom('*', '*/2', '0', '1-3', '2', '23', '0-6', '22,22-23'),
    fc.constantFrom('*', '*', '*/2', '1-31', '3,28', '31'),
    fc.constantFrom('*', '*/3', '3-10', 'oct,mar'),
    fc.constantFrom('*', '*', 'sun', '0,7', '5-7', '1-5,fri', '*/2'),
  )
  .map((fields) => fields.join(' '))
  .filter((cron) => cronFault(cron) === undefined);

/** Reads the local time at every minute, and detects what it skips or repeats. */
function watched(cron: string, zone: string, { after, upTo }: { after: Date; upTo: Date }): Date[] {
  const times = parseCron(cron);
  const isMeant = (wall: number) => {
    const date = new Date(wall);
    const days = [times.days.includes(date.getUTCDate()), times.weekdays.includes(date.getUTCDay())];
    return (
      times.minutes.includes(date.getUTCMinutes()) &&
      times.hours.includes(date.getUTCHours()) &&
      times.months.includes(date.getUTCMonth() + 1) &&
      (times.needsBoth ? days.every(Boolean) : days.some(Boolean))
    );
  };
  const due: Date[] = [];
  const [first, ...minutes] = minutesOn(zone, after.getTime(), upTo.getTime());
  let latest = first!.shown;
  for (const { instant, shown } of minutes) {
    const passed = [];
    for (let wall = latest + 60_000; wall <= shown; wall += 60_000) passed.push(wall);
    latest = Math.max(latest, shown);
    if ((times.followsClock ? [shown] : passed).some(isMeant)) due.push(new Date(instant));
  }
  return due;
}

interface Minute {
  readonly instant: number;
  readonly shown: number;
}

const watches = new Map<string, Minute[]>();

/** What the clocks of a zone show at every minute of a night. */
function minutesOn(zone: string, from: number, upTo: number): Minute[] {
  const known = watches.get(`${zone} ${from}`);
  if (known !== undefined) return known;
  const clock = new Intl.DateTimeFormat('sv-SE', { timeZone: zone, dateStyle: 'short', timeStyle: 'short' });
  const minutes = Array.from({ length: (upTo - from) / 60_000 + 1 }, (_, minute) => {
    const instant = from + minute * 60_000;
    return { instant, shown: Date.parse(`${clock.format(instant).replace(' ', 'T')}Z`) };
  });
  watches.set(`${zone} ${from}`, minutes);
  return minutes;
}

const NIGHTLY = {
  job: 'try',
  cron: '30 22 * * *',
  zone: 'UTC',
  overlap: 'skip',
  catchUp: 'window',
  window: {
    name: 'nightly',
    zone: 'UTC',
    times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
  },
  options: {},
  acting: true,
} as const satisfies CronJob;

/** `04 22:30` is that time on 4 January 2027. */
function january(time: string): Date {
  return new Date(`2027-01-${time.replace(' ', 'T')}Z`);
}

describe('a schedule that was missed in a maintenance window', () => {
  const holiday = { ...NIGHTLY.window.times, except: [{ from: '2027-01-04', to: '2027-01-04' }] };

  it.each<[string, Partial<CronJob>, string, string[]]>([
    ['starts minutes later', {}, '04 22:33', ['04 22:30']],
    ['starts after midnight', {}, '05 03:59', ['04 22:30']],
    ['is skipped once no new work may start', {}, '05 04:00', []],
    ['is not carried into the next night', {}, '05 22:10', []],
    ['starts once after several nights', {}, '07 23:00', ['07 22:30']],
    ['starts once after several times in one night', { cron: '0 * * * *' }, '05 01:30', ['05 01:00']],
    ['is skipped if it was due before the window opened', { cron: '0 21 * * *' }, '04 22:33', []],
    ['is skipped on a holiday', { window: { ...NIGHTLY.window, times: holiday } }, '04 22:33', []],
    ['is skipped if the job has no window', { window: undefined }, '04 22:33', []],
    ['is skipped with catchUp: none', { catchUp: 'none' }, '04 22:33', []],
    ['starts outside the window with catchUp: last', { catchUp: 'last' }, '05 12:00', ['04 22:30']],
  ])('%s', (_, changes, now, started) => {
    const after = january('04 12:00');

    const due = planTick({ ...NIGHTLY, ...changes }, { after, now: january(now), ruleSince: after });

    expect(due.flatMap(({ instant, missed }) => (missed ? [] : instant))).toEqual(started.map(january));
  });
});

describe('planTick', () => {
  const hourly = { cron: '0 * * * *', zone: 'UTC', overlap: 'skip' } as const;

  it('starts at most the most recent missed scheduled run, and reports the other missed runs', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 72 }),
        fc.constantFrom('none' as const, 'last' as const),
        (hours, catchUp) => {
          const after = new Date('2027-01-01T00:30:00Z');
          const now = new Date(after.getTime() + hours * 3_600_000 + 15 * 60_000);

          const due = planTick({ ...hourly, catchUp }, { after, now });

          expect(due).toHaveLength(hours);
          expect(due.filter(({ missed }) => missed === undefined)).toHaveLength(
            catchUp === 'last' && hours > 0 ? 1 : 0,
          );
        },
      ),
    );
  });
});

describe('cron', () => {
  let testBed: TestBed;
  beforeEach(async () => {
    testBed = await openTestBed();
  });
  afterEach(() => testBed.close());

  const minutely = (overlap: CronJob['overlap']): CronJob => ({
    job: 'try',
    cron: '* * * * *',
    zone: 'UTC',
    overlap,
    catchUp: 'last',
    options: {},
    acting: true,
  });
  const jobs = { try: jobOf(async () => {}) };

  it.each<[string, Partial<CronJob>, boolean]>([
    ['the same settings', {}, true],
    ['no record of its rule', { catchUp: 'none', window: undefined }, false],
    ['catchUp: none', { catchUp: 'none' }, false],
    ['no arming', { acting: false }, false],
  ])('catches up only what was missed under the present rule: %s before', async (_, before, isStarted) => {
    const earlier = await testBed.engine(jobs, { schedules: [{ ...NIGHTLY, ...before }] });
    await earlier.engine.cron.tick(january('04 22:29'));
    const { engine } = await testBed.engine(jobs, { schedules: [NIGHTLY] });

    await engine.cron.tick(january('04 22:33'));

    expect(await engine.cron.history()).toMatchObject([
      isStarted ? { run: 'try~20270104T223000Z' } : { leftOut: expect.stringMatching(/^missed: /) },
    ]);
  });

  it('does not catch up a time that fell into a pause', async () => {
    const { engine } = await testBed.engine(jobs, { schedules: [NIGHTLY] });
    await engine.cron.tick(january('04 22:00'));
    const value = {
      job: 'try',
      by: 'kim',
      why: 'repairs',
      since: january('04 22:00').toISOString(),
      until: january('04 23:00').toISOString(),
    };
    await engine.control.setRow(
      { table: PAUSED_SCHEDULES, key: 'try', value },
      { by: 'kim', why: 'repairs' },
    );

    await engine.cron.tick(january('04 23:30'));

    expect(await engine.cron.history()).toMatchObject([{ leftOut: expect.stringMatching(/^paused by kim/) }]);
  });

  it('skips a scheduled run while the previous run has not ended, and names that run', async () => {
    const { engine } = await testBed.engine(jobs, { schedules: [minutely('skip')] });
    const start = new Date('2027-01-01T00:00:30Z').getTime();

    for (const minute of [0, 1, 2]) await engine.cron.tick(new Date(start + minute * 60_000));

    expect(await engine.cron.history()).toEqual([
      { job: 'try', at: '2027-01-01T00:02:00.000Z', leftOut: 'skipped: try~20270101T000100Z had not ended' },
      { job: 'try', at: '2027-01-01T00:01:00.000Z', run: 'try~20270101T000100Z' },
    ]);
  });

  it('executes the queued runs of a job one at a time', async () => {
    let inside = 0;
    const alone = {
      try: jobOf((ctx) =>
        ctx.step('work', { effect: 'read' }, async () => {
          inside += 1;
          expect(inside).toBe(1);
          await new Promise((resolve) => setTimeout(resolve, 20));
          inside -= 1;
        }),
      ),
    };
    const { engine } = await testBed.engine(alone, { schedules: [minutely('queue')] });
    const start = new Date('2027-01-01T00:00:30Z').getTime();
    for (const minute of [0, 1, 2, 3]) await engine.cron.tick(new Date(start + minute * 60_000));

    await engine.start();

    await expect
      .poll(async () => (await engine.runs.list({})).filter(({ state }) => state === 'succeeded').length, {
        timeout: 120_000,
      })
      .toBeGreaterThanOrEqual(3);
    expect((await engine.runs.list({ state: 'failed' })).length).toBe(0);
  });

  it('reports the scheduled runs that were missed while no daemon was running', async () => {
    const { engine } = await testBed.engine(jobs, { schedules: [minutely('queue')] });
    const start = new Date('2027-01-01T00:00:30Z').getTime();
    await engine.cron.tick(new Date(start));

    await engine.cron.tick(new Date(start + 5 * 60_000));

    const [last, ...missed] = await engine.cron.history();
    expect(last?.run).toBe('try~20270101T000500Z');
    expect(missed.map(({ leftOut }) => leftOut?.split(':')[0])).toEqual([
      'missed',
      'missed',
      'missed',
      'missed',
    ]);
  });
});
