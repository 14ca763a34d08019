/** The nights of the forecast, and the dates that owners get from it. A campaign runs every day, from day 0. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../../src/common/time/window.ts';
import { startLimitsOf } from '../../../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { toForecastInput } from '../../../../../src/modules/hypervisors/campaign/planning/steps/compute-forecast.ts';
import { comingNights } from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-nights.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import {
  expectNights,
  withOwnersDates,
} from '../../../../../src/modules/hypervisors/outlook/forecast/owners-dates.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootRecords } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import { reservedReason } from '../../../../../src/modules/hypervisors/tables/reservations.ts';
import { needsNone } from '../../../../support/builders.ts';
import { NO_EXCLUSIONS } from '../../../../support/plan-input.ts';
import { POLICY, question, type Site } from '../../support/plan-question.ts';

const RECORD = {
  verdict: 'done',
  why: '',
  kernel: '6.1.0-28',
  run: 'r',
  took: [],
  at: -DAY_MS,
} as const;

/** Of four like hypervisors, hv0 got the kernel a day ago, and has these servers. */
function expectDays(onFirst: Record<string, number>, changes: object): number[] {
  const rings = [{ perKind: 2 }, 'all'];
  const options = z.object(campaignSettings).parse({ limit: 100, rings, ringDays: 0.9, ...changes });
  const input = question({ hv0: onFirst, hv1: { b: 8 }, hv2: { c: 8 }, hv3: { d: 8 } });
  const plannerInput = {
    ...input,
    needs: { ...input.needs, hv0: needsNone() },
    exclusions: { ...NO_EXCLUSIONS, records: { hv0: RECORD } },
    startLimits: startLimitsOf({ options, window: undefined }),
  };
  const runs = { starts: [0, 1, 2, 3].map((day) => day * DAY_MS) };
  const { nights } = expectNights(toForecastInput(options, { plannerInput, dueDates: {}, runs }));
  return Object.values(nights).map((night) => night / DAY_MS);
}

it.each<[string, Record<string, number>, object, number[]]>([
  [
    'the rest follows in the night that completes a ring whose guests have run for a day',
    { a: 8 },
    {},
    [0, 0, 0],
  ],
  ['the trial begins with the first guests, and not with the first reboot', {}, {}, [0, 1, 1]],
  ['the limit counts for the whole night', { a: 8 }, { limit: 2 }, [0, 0, 1]],
  ['each ring has its own run if the trial is short', { a: 8 }, { ringDays: 0.1 }, [0, 1, 1]],
])('%s', (_, onFirst, changes, days) => {
  expect(expectDays(onFirst, changes)).toEqual(days);
});

const RESERVATION = { run: 'r', until: DAY_MS };

it.each<[string, Site, string[]]>([
  ['the shortest drain first', {}, ['hv1', 'hv2', 'hv3', 'hv4']],
  ["Nightshift's own hypervisor last", { policy: { ...POLICY, self: 'a' } }, ['hv1', 'hv2', 'hv4', 'hv3']],
  [
    'a reserved hypervisor first',
    { hosts: { hv2: { disabled: reservedReason(RESERVATION) } }, reserved: { hv2: RESERVATION } },
    ['hv2', 'hv1', 'hv3', 'hv4'],
  ],
])('expects %s, as a campaign does', (_, site, order) => {
  const options = z.object(campaignSettings).parse({ limit: 1 });
  const plannerInput = question({ hv1: {}, hv2: {}, hv3: { a: 8 }, hv4: { b: 32 } }, site);
  const runs = { starts: [0, 1, 2, 3].map((day) => day * DAY_MS) };

  const { nights } = expectNights(toForecastInput(options, { plannerInput, dueDates: {}, runs }));

  expect([Object.keys(nights), planReboots(plannerInput).order.map(({ name }) => name)]).toEqual([
    order,
    order,
  ]);
});

it('expects quicker hypervisors behind one that no longer fits into the window', () => {
  const times = { open: '00:00', startBy: '01:00', backBy: '01:10', days: WEEKDAYS, except: [] };
  const window = { name: 'short', zone: 'UTC', times };
  const options = z.object(campaignSettings).parse({ limit: 2, backWithinMinutes: 10 });
  const urgencies = { first: { dueAt: 5 * DAY_MS }, slow: { dueAt: 6 * DAY_MS } };
  const input = question(
    { done: {}, first: { a: 120 }, slow: { b: 120 }, quick: { c: 1 }, spare: {} },
    { urgencies, startLimits: startLimitsOf({ options, window }) },
  );
  const plannerInput = { ...input, needs: { ...input.needs, done: needsNone(), spare: needsNone() } };
  const runs = { starts: [0, DAY_MS] };
  const forecast = toForecastInput(options, { plannerInput, dueDates: {}, runs });

  expect(expectNights({ ...forecast, pace: { bootSeconds: 1200 } }).nights).toEqual({
    first: 0,
    quick: 0,
    slow: DAY_MS,
  });
});

const SLOW = { ...RECORD, took: [{ plannedSeconds: 600, drainSeconds: 600, bootSeconds: 600 }] };

it.each<[string, RebootRecords, Record<string, number>, Record<string, number>]>([
  ['waits for the speed that tonight will measure', {}, { c: 8 }, { a: 2 }],
  ['is given once the speed is known', { hv0: SLOW }, { c: 8 }, { a: 2, b: 3 }],
  ['is given if tonight will measure nothing', {}, {}, { a: 2, b: 3 }],
])('a date that is later only because of slow migrations %s', (_, records, onHv1, days) => {
  const times = { open: '00:00', startBy: '00:15', backBy: '01:00', days: WEEKDAYS, except: [] };
  const window = { name: 'short', zone: 'UTC', times };
  const options = z.object(campaignSettings).parse({ limit: 100, rings: [] });
  const gpu = { pinned: 'PCI device of class gpu' };
  const due = { dueAt: 7 * DAY_MS };
  const input = question(
    { hv0: {}, hv1: onHv1, gpu1: { a: 8, large1: 56 }, gpu2: { b: 8, large2: 56 } },
    {
      servers: { a: gpu, b: gpu },
      urgencies: { gpu1: due, gpu2: due },
      exclusions: { ...NO_EXCLUSIONS, records },
      startLimits: startLimitsOf({ options, window }),
      lastResort: { noticeHours: 48, notifiesAt: 0, nights: comingNights([], window, 0), statuses: {} },
    },
  );
  const plannerInput = { ...input, needs: { ...input.needs, hv0: needsNone() } };
  const runs = { starts: [0, 1, 2, 3, 4].map((day) => day * DAY_MS) };
  const forecast = toForecastInput(options, { plannerInput, dueDates: {}, runs });

  const { announcements = [] } = withOwnersDates(planReboots(plannerInput), plannerInput, forecast);

  expect(Object.fromEntries(announcements.map(({ id, from }) => [id, from / DAY_MS]))).toEqual(days);
});

it.each<[string, number, number]>([
  ['the last member of their ring', 0, 24],
  ['the end of their trial', 1, 23],
])('expects no hypervisor without a date in the window of those that wait for %s', (_, further, hours) => {
  const times = { open: '00:00', startBy: '01:45', backBy: '08:00', days: WEEKDAYS, except: [] };
  const window = { name: 'short', zone: 'UTC', times };
  const options = z
    .object(campaignSettings)
    .parse({ limit: 100, rings: [{ perKind: 2 }, 'all'], ringDays: 1 });
  const gpuNodes = ['gpu1', 'gpu2', 'gpu3'];
  const [passed, dated] = [gpuNodes.slice(0, 1 + further), gpuNodes.slice(1 + further)];
  const byName = <Value>(names: readonly string[], value: Value) =>
    Object.fromEntries(names.map((name) => [name, value]));
  const notice = {
    kind: 'announced',
    from: 0,
    until: 3 * DAY_MS,
    notifiedAt: '1969-12-29T00:00:00Z',
  } as const;
  const input = question(
    { ...Object.fromEntries(gpuNodes.map((name) => [name, { [name]: 8 }])), hv1: {}, hv2: {}, hv3: {} },
    {
      hosts: byName(gpuNodes, { hardware: { model: 'gpu', cpuTraits: 0, ramGib: 128, devices: [] } }),
      servers: byName(gpuNodes, { pinned: 'PCI device of class gpu' }),
      urgencies: byName(dated, { dueAt: 7 * DAY_MS }),
      exclusions: { ...NO_EXCLUSIONS, records: byName(passed, { ...RECORD, at: -hours * HOUR_MS }) },
      startLimits: startLimitsOf({ options, window }),
      lastResort: {
        noticeHours: 48,
        notifiesAt: 0,
        nights: comingNights([], window, 0),
        statuses: byName(dated, notice),
      },
    },
  );
  const plannerInput = { ...input, needs: { ...input.needs, ...byName(passed, needsNone()) } };
  const forecast = toForecastInput(options, { plannerInput, dueDates: {}, runs: { starts: [0, DAY_MS] } });

  const { nights } = expectNights({ ...forecast, pace: { bootSeconds: 2400 } });

  expect(nights).toMatchObject({ ...byName(dated, 0), hv3: DAY_MS });
});

it('does not put off a full cloud night after night for a GPU node that goes ahead in the ring', () => {
  const times = { open: '00:00', startBy: '06:00', backBy: '08:00', days: WEEKDAYS, except: [] };
  const window = { name: 'nightly', zone: 'UTC', times };
  const rings = [{ hypervisors: 2 }, 'all'];
  const options = z.object(campaignSettings).parse({ limit: 100, rings, ringDays: 0.9 });
  const [soon, later] = [{ dueAt: 12 * DAY_MS }, { dueAt: 14 * DAY_MS }];
  const plannerInput = question(
    {
      hv1: { a1: 100, a2: 16 },
      hv2: { b1: 100, b2: 16 },
      hv3: { c1: 100, c2: 16 },
      gpu1: { gpu: 100, d2: 8 },
    },
    {
      servers: { gpu: { pinned: 'PCI device of class gpu' } },
      urgencies: { hv1: soon, hv2: soon, hv3: soon, gpu1: later },
      startLimits: startLimitsOf({ options, window }),
      lastResort: { noticeHours: 48, notifiesAt: 0, nights: comingNights([], window, 0), statuses: {} },
    },
  );
  const runs = { starts: Array.from({ length: 14 }, (_, day) => day * DAY_MS) };

  const { nights } = expectNights(toForecastInput(options, { plannerInput, dueDates: {}, runs }));

  expect(nights).toEqual({ hv1: 2 * DAY_MS, hv2: 2 * DAY_MS, hv3: 3 * DAY_MS, gpu1: 3 * DAY_MS });
});
