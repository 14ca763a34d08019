/** Maintenance windows follow the wall clock, including on nights when the clocks change. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { memoize } from '../../../src/common/memoize.ts';
import {
  firstOfEachOpening,
  WEEKDAYS,
  type Window,
  whyNotNow,
  windowAt,
  windowFault,
} from '../../../src/common/time/window.ts';

const nightly: Window = {
  open: '22:00',
  startBy: '04:00',
  backBy: '05:00',
  days: ['mon', 'tue', 'wed', 'thu'],
  except: [{ from: '2026-12-24', to: '2027-01-02' }],
};
const everyNight: Window = { ...nightly, days: WEEKDAYS, except: [] };

describe('windowAt', () => {
  it.each([
    { when: 'on a Thursday evening', now: '2026-11-26T22:30Z', day: '2026-11-26', mayStart: true },
    { when: 'at the moment it opens', now: '2026-11-26T22:00Z', day: '2026-11-26', mayStart: true },
    {
      when: 'on Friday at 02:00, because it opened on Thursday',
      now: '2026-11-27T02:00Z',
      day: '2026-11-26',
      mayStart: true,
    },
    {
      when: 'at startBy, but only for finishing work',
      now: '2026-11-27T04:00Z',
      day: '2026-11-26',
      mayStart: false,
    },
    {
      when: 'in the last minute before backBy',
      now: '2026-11-27T04:59Z',
      day: '2026-11-26',
      mayStart: false,
    },
    {
      when: 'in a night that extends into an excluded day',
      now: '2026-12-24T02:00Z',
      day: '2026-12-23',
      mayStart: true,
    },
  ])('the maintenance window is open $when', ({ now, day, mayStart }) => {
    const state = windowAt(nightly, 'Europe/London', new Date(now));

    expect(state).toMatchObject({ current: { day }, mayStart });
  });

  it.each([
    { when: 'at backBy', now: '2026-11-26T05:00Z', next: '2026-11-26T22:00Z' },
    { when: 'a minute before it opens', now: '2026-11-26T21:59Z', next: '2026-11-26T22:00Z' },
    { when: 'on a Friday night', now: '2026-11-27T23:00Z', next: '2026-11-30T22:00Z' },
    {
      when: 'on Monday at 02:00, because it does not open on Sundays',
      now: '2026-11-30T02:00Z',
      next: '2026-11-30T22:00Z',
    },
    { when: 'in an excluded night', now: '2026-12-28T23:00Z', next: '2027-01-04T22:00Z' },
  ])('the maintenance window is closed $when, and reports when it opens next', ({ now, next }) => {
    const state = windowAt(nightly, 'Europe/London', new Date(now));

    expect(state).toMatchObject({ mayStart: false, next: { opensAt: new Date(next) } });
    expect(state.current).toBeUndefined();
  });

  it.each([
    {
      night: 'clocks go forward in London',
      zone: 'Europe/London',
      now: '2026-03-28T23:00Z',
      opensAt: '2026-03-28T22:00Z',
      startBy: '2026-03-29T03:00Z',
      backBy: '2026-03-29T04:00Z',
    },
    {
      night: 'clocks go back in London',
      zone: 'Europe/London',
      now: '2026-10-24T23:00Z',
      opensAt: '2026-10-24T21:00Z',
      startBy: '2026-10-25T04:00Z',
      backBy: '2026-10-25T05:00Z',
    },
    {
      night: 'clocks go forward in Berlin',
      zone: 'Europe/Berlin',
      now: '2026-03-28T23:00Z',
      opensAt: '2026-03-28T21:00Z',
      startBy: '2026-03-29T02:00Z',
      backBy: '2026-03-29T03:00Z',
    },
    {
      night: 'clocks go back in Berlin',
      zone: 'Europe/Berlin',
      now: '2026-10-24T23:00Z',
      opensAt: '2026-10-24T20:00Z',
      startBy: '2026-10-25T03:00Z',
      backBy: '2026-10-25T04:00Z',
    },
    {
      night: 'clocks go forward in New York',
      zone: 'America/New_York',
      now: '2026-03-08T04:00Z',
      opensAt: '2026-03-08T03:00Z',
      startBy: '2026-03-08T08:00Z',
      backBy: '2026-03-08T09:00Z',
    },
    {
      night: 'clocks go back in New York',
      zone: 'America/New_York',
      now: '2026-11-01T04:00Z',
      opensAt: '2026-11-01T02:00Z',
      startBy: '2026-11-01T09:00Z',
      backBy: '2026-11-01T10:00Z',
    },
  ])(
    'the maintenance window follows local time on the night when $night',
    ({ zone, now, opensAt, startBy, backBy }) => {
      const { current } = windowAt(everyNight, zone, new Date(now));

      expect(current).toMatchObject({
        opensAt: new Date(opensAt),
        startBy: new Date(startBy),
        backBy: new Date(backBy),
      });
    },
  );

  it.each([
    {
      what: 'it opens right after the change if its opening time is skipped',
      open: '02:30',
      now: '2026-03-29T01:10Z',
      opensAt: '2026-03-29T01:00Z',
    },
    {
      what: 'it opens only the first time if its opening time occurs twice',
      open: '02:30',
      now: '2026-10-25T01:40Z',
      opensAt: '2026-10-25T00:30Z',
    },
  ])('the maintenance window handles a daylight saving change: $what', ({ open, now, opensAt }) => {
    const window = { ...everyNight, open };

    expect(windowAt(window, 'Europe/Berlin', new Date(now)).current?.opensAt).toEqual(new Date(opensAt));
  });

  it('moves the period in which work may start to a later time if a daylight saving change skips that whole period', () => {
    const window = { ...everyNight, open: '02:00', startBy: '03:00', backBy: '06:00' };
    const whyAt = (now: string) =>
      whyNotNow({ name: 'night', times: window, zone: 'Europe/Berlin' }, new Date(now), 0);

    expect(whyAt('2027-03-28T00:59Z')).toContain('which opens Sun 28 Mar 2027 03:00');
    expect(whyAt('2027-03-28T01:00Z')).toBeUndefined();
    expect(whyAt('2027-03-28T01:59Z')).toBeUndefined();
    expect(whyAt('2027-03-28T02:00Z')).toBe('no new work may start after 04:00 (window night)');
    expect(whyAt('2027-03-29T01:00Z')).toBe('no new work may start after 03:00 (window night)');
  });

  it('a maintenance window never opens if every day is excluded', () => {
    const window = { ...nightly, except: [{ from: '2000-01-01', to: '2100-01-01' }] };

    expect(windowAt(window, 'UTC', new Date('2026-11-24T23:00Z'))).toEqual({ mayStart: false });
  });

  it('a maintenance window is always open if each day ends when the next one begins', async () => {
    const window = { ...everyNight, open: '00:00', startBy: '00:00', backBy: '00:00' };

    await fc.assert(
      fc.property(instants, (now) => {
        expect(windowAt(window, 'Europe/London', now).mayStart).toBe(true);
      }),
    );
  });

  it('the maintenance window calculation agrees with a reference implementation that checks every minute', async () => {
    await fc.assert(
      fc.property(windows, zones, instants, (window, zone, now) => {
        const state = windowAt(window, zone, now);

        expect(watched(window, zone, now)).toMatchObject({
          open: state.current !== undefined,
          mayStart: state.mayStart,
        });
        if (state.next && state.next.opensAt.getTime() - now.getTime() < 7 * 86_400_000) {
          expect(watched(window, zone, new Date(state.next.opensAt.getTime() - 60_000)).day).not.toBe(
            state.next.day,
          );
          expect(watched(window, zone, state.next.opensAt).day).toBe(state.next.day);
        }
      }),
    );
  });
});

describe('windowFault', () => {
  it.each([
    { open: '22:00', startBy: '04:00', backBy: '05:00' },
    { open: '22:00', startBy: '05:00', backBy: '05:00' },
    { open: '09:00', startBy: '16:00', backBy: '17:00' },
    { open: '00:00', startBy: '00:00', backBy: '00:00' },
  ])(
    'accepts a maintenance window with the settings open: $open, startBy: $startBy and backBy: $backBy',
    (window) => {
      expect(windowFault(window)).toBeUndefined();
    },
  );

  it.each([
    { why: 'after backBy', window: { open: '22:00', startBy: '06:00', backBy: '05:00' } },
    { why: 'before open', window: { open: '22:00', startBy: '21:00', backBy: '05:00' } },
    { why: 'equal to open', window: { open: '22:00', startBy: '22:00', backBy: '05:00' } },
  ])('rejects a maintenance window whose `startBy` time is $why', ({ window }) => {
    expect(windowFault(window)).toBe(
      `startBy (${window.startBy}) is not between open (22:00) and backBy (05:00)`,
    );
  });
});

const QUARTER_MS = 15 * 60_000;
const clockOf = memoize((timeZone: string) => {
  const shows = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  return memoize((quarter: number) => shows.format(quarter * QUARTER_MS));
});

/** As in `2026-11-26 22:07`. Intl is slow, and clocks change only by and at whole quarters of an hour. */
function wallClock(zone: string, ms: number): string {
  const quarter = clockOf(zone)(Math.floor(ms / QUARTER_MS));
  const minute = Number(quarter.slice(-2)) + Math.floor((ms % QUARTER_MS) / 60_000);
  return quarter.slice(0, -2) + String(minute).padStart(2, '0');
}

/** Looks at the wall clock at every minute of the last 50 hours: what has it passed? */
function watched(
  window: Window,
  zone: string,
  now: Date,
): { open: boolean; mayStart: boolean; day?: string } {
  const shown = Array.from({ length: 50 * 60 }, (_, ago) => wallClock(zone, now.getTime() - ago * 60_000));
  const earliest = shown.at(-1)!.slice(0, 10);
  for (const day of new Set(shown.map((time) => time.slice(0, 10)))) {
    const weekday = new Date(`${day}T12:00Z`).getUTCDay();
    const excepted = window.except.some(({ from, to }) => day >= from && day <= to);
    if (day === earliest || excepted || !window.days.includes(WEEKDAYS[weekday]!)) continue;
    const tomorrow = new Date(Date.parse(`${day}T12:00Z`) + 86_400_000).toISOString().slice(0, 10);
    const passed = (time: string) =>
      shown.some((minute) => minute >= `${time > window.open ? day : tomorrow} ${time}`);
    const openFor = shown.filter((minute) => minute >= `${day} ${window.open}`).length;
    if (openFor === 0 || passed(window.backBy)) continue;
    // Whoever watched saw it open and saw startBy pass in one minute: all time between them was skipped.
    const closedFor = shown.filter(
      (minute) => minute >= `${window.startBy > window.open ? day : tomorrow} ${window.startBy}`,
    ).length;
    const isSkipped = closedFor === openFor;
    return { open: true, mayStart: isSkipped ? openFor <= minutesBetween(window) : closedFor === 0, day };
  }
  return { open: false, mayStart: false };
}

function minutesBetween({ open, startBy }: Window): number {
  const minuteOf = (time: string) => Number(time.slice(0, 2)) * 60 + Number(time.slice(3));
  return (minuteOf(startBy) - minuteOf(open) + 1440) % 1440 || 1440;
}

const zones = fc.constantFrom(
  'Europe/London',
  'Europe/Berlin',
  'America/New_York',
  'Australia/Lord_Howe',
  'UTC',
);

/** Minutes of 2026 and 2027, half of them within two days of a change of the clocks. */
const instants = fc
  .oneof(
    fc.integer({ min: Date.parse('2026-01-01'), max: Date.parse('2027-12-31') }),
    fc
      .tuple(
        fc.constantFrom('2026-03-08', '2026-03-29', '2026-04-05', '2026-10-04', '2026-10-25', '2026-11-01'),
        fc.integer({ min: -86_400_000, max: 2 * 86_400_000 }),
      )
      .map(([day, past]) => Date.parse(day) + past),
  )
  .map((instant) => new Date(Math.floor(instant / 60_000) * 60_000));

const times = fc
  .oneof(
    fc.integer({ min: 0, max: 1439 }),
    // Where clocks jump.
    fc.integer({ min: 0, max: 240 }),
  )
  .map(
    (minute) => `${String(Math.floor(minute / 60)).padStart(2, '0')}:${String(minute % 60).padStart(2, '0')}`,
  );

const windows: fc.Arbitrary<Window> = fc
  .record({
    open: times,
    startBy: times,
    backBy: times,
    days: fc.subarray([...WEEKDAYS], { minLength: 1 }),
    except: fc.constantFrom(
      [],
      [{ from: '2026-03-28', to: '2026-03-28' }],
      [{ from: '2026-10-24', to: '2026-11-01' }],
    ),
  })
  .filter((window) => windowFault(window) === undefined);

it.each([
  [90, true],
  [91, false],
])('90 minutes before the window closes, lets work begin that takes %i minutes: %s', (minutes, mayBegin) => {
  const window = { name: 'nightly', times: everyNight, zone: 'UTC' };

  expect(whyNotNow(window, new Date('2026-11-27T03:30Z'), minutes * 60_000) === undefined).toBe(mayBegin);
});

describe('firstOfEachOpening', () => {
  const zone = 'Europe/London';
  /** The clocks change ten days later. */
  const from = Date.parse('2026-10-15T00:00Z');

  it('finds the same starts as a look at the window at each of them', async () => {
    const minutes = fc.uniqueArray(fc.nat(20 * 24 * 60), { maxLength: 60, size: 'max' });
    const times = fc.constantFrom(nightly, everyNight, { ...everyNight, startBy: '22:00', backBy: '22:00' });
    await fc.assert(
      fc.property(times, minutes, (window, offsets) => {
        const starts = offsets.map((minute) => from + minute * 60_000).toSorted((a, b) => a - b);
        const allowed = starts.flatMap((start) => {
          const { mayStart, current } = windowAt(window, zone, start);
          return mayStart ? [{ start, opening: current }] : [];
        });

        expect(firstOfEachOpening({ name: 'w', times: window, zone }, starts)).toEqual(
          allowed.filter(({ opening }, i) => opening?.day !== allowed[i - 1]?.opening?.day),
        );
      }),
    );
  });

  it('looks at the window no more often for a start every minute than for one every hour', () => {
    function countLooks(everyMinutes: number): number {
      let looks = 0;
      const times = new Proxy(nightly, {
        get(target, key) {
          looks += 1;
          return Reflect.get(target, key);
        },
      });
      const starts = Array.from(
        { length: (7 * 24 * 60) / everyMinutes },
        (_, i) => from + i * everyMinutes * 60_000,
      );
      expect(firstOfEachOpening({ name: 'w', times, zone }, starts)).toHaveLength(5);
      return looks;
    }

    expect(countLooks(1)).toBe(countLooks(60));
  });
});
