/** A hypervisor's predicted maintenance time, based on its last ten durations. */
import { expect, it } from 'vitest';
import { predictSeconds } from '../../../../src/modules/hypervisors/planner/prediction.ts';
import {
  nextRebootRecord,
  type RebootDurations,
} from '../../../../src/modules/hypervisors/tables/reboots.ts';

const ENDED = {
  at: Date.parse('2026-11-24T23:00:00Z'),
  verdict: 'done',
  why: 'rebooted',
  kernel: '6.1.0-28',
  run: 'r',
} as const;
const hv1 = { name: 'hv1', drainSeconds: 100, backSeconds: 1800 };

function took(bootSeconds: number, [drainSeconds, plannedSeconds] = [0, 0]): RebootDurations {
  return { bootSeconds, drainSeconds, plannedSeconds };
}

function fleetThat(...all: RebootDurations[]) {
  return Object.fromEntries(all.map((one, i) => [`hv${i + 10}`, { ...ENDED, took: [one] }]));
}

it.each([
  { what: 'nothing has been measured', records: {}, seconds: 200 + 1800 },
  {
    what: 'a record includes the hours until an operator resumed the run',
    records: { hv1: { ...ENDED, took: [took(33_710), took(300), took(300), took(400)] } },
    seconds: 200 + 400,
  },
  {
    what: 'too few reboots have been measured',
    records: fleetThat(took(60, [10, 20]), took(70, [10, 20])),
    seconds: 200 + 1800,
  },
  {
    what: 'three reboots have been measured, using twice the slowest drain',
    records: fleetThat(took(60, [10, 100]), took(60, [25, 100]), took(60, [20, 100])),
    seconds: 50 + 1800,
  },
  {
    what: 'ten reboots have been measured, using the second slowest',
    records: fleetThat(...[10, 20, 30, 40, 50, 60, 70, 80, 90, 1000].map((s) => took(s, [s, 100]))),
    seconds: 90 + 90,
  },
  {
    what: "the hypervisor's own boot times are known, preferring them to those of others",
    records: {
      ...fleetThat(...Array.from({ length: 10 }, () => took(60, [100, 100]))),
      hv1: { ...ENDED, took: [took(900), took(1200), took(1000)] },
    },
    seconds: 100 + 1200,
  },
])("predicts the 90th percentile of a hypervisor's maintenance time when $what", ({ records, seconds }) => {
  expect(predictSeconds(records, hv1)).toBe(seconds);
});

it('keeps the last ten maintenance durations of a hypervisor, even after a failed reboot', () => {
  let record = nextRebootRecord(undefined, { ...ENDED, took: took(1) });
  for (let i = 2; i <= 12; i += 1) record = nextRebootRecord(record, { ...ENDED, took: took(i) });
  const failed = nextRebootRecord(record, { ...ENDED, verdict: 'failed', why: 'it does not come back' });

  expect(record.took.map(({ bootSeconds }) => bootSeconds)).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  expect(failed).toMatchObject({ verdict: 'failed', took: record.took });
});
