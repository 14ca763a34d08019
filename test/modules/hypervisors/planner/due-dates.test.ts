/** Due dates, and what follows from them: the order of reboots, the time for an answer, and what is worth emptying. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { mostUrgent } from '../../../../src/modules/defragment/reboot-candidates.ts';
import { termsForAnswer } from '../../../../src/modules/hypervisors/notices/consent/consent-mails.ts';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { sortForReboot } from '../../../../src/modules/hypervisors/planner/reboot-sort-order.ts';
import { alignDates } from '../../../../src/modules/hypervisors/planner/urgency.ts';
import { question } from '../support/plan-question.ts';

it('reboots by due date and then by age, although the hypervisors rebooted last would be quicker', () => {
  const load = { fresh: {}, old: { a: 8 }, late: { b: 16 }, early: { c: 32 } };
  const urgencies = {
    fresh: { pendingSince: 2 },
    old: { pendingSince: 1 },
    late: { dueAt: 9 },
    early: { dueAt: 8 },
  };
  const { order } = planReboots(question(load, { urgencies }));
  expect(order.map(({ name }) => name)).toEqual(['early', 'late', 'old', 'fresh']);
});

it('aligns dates without postponing one, advancing one by an hour, or reversing two', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(5 * HOUR_MS)), (times) => {
      const sorted = times.toSorted((a, b) => a - b);
      const aligned = alignDates(Object.fromEntries(sorted.map((at, i) => [`hv${i}`, at]).toReversed()));
      for (const [i, at] of sorted.entries()) {
        expect(at - aligned[`hv${i}`]!).toSatisfy((gap: number) => gap >= 0 && gap < HOUR_MS);
        const step = aligned[`hv${i}`]! - (aligned[`hv${i - 1}`] ?? -Infinity);
        expect(step).toSatisfy((ms: number) => ms === 0 || ms >= HOUR_MS);
      }
    }),
  );
});

it('lets a hypervisor without a due date go first to make room', () => {
  const load = { due: { a: 128 }, hv2: { b: 64 }, hv3: { c: 64 } };
  const { order } = planReboots(question(load, { urgencies: { due: { dueAt: 8 } } }));
  expect(order.find(({ name }) => name === 'due')).toMatchObject({ after: 'hv2' });
});

it('keeps the due date of a hypervisor whose drain has failed, unless it keeps failing', () => {
  const failed = { dueAt: 8, givenBackAt: '2027-01-11T23:00:00Z' };
  const ready = [
    { name: 'often', ...failed, keepsFailing: true },
    { name: 'routine' },
    { name: 'once', ...failed },
    { name: 'due', dueAt: 8 },
  ];
  const sorted = sortForReboot(
    ready.map((one) => ({ ...one, drainSeconds: 1 })),
    { reserved: new Set(), hostsOfNightshift: new Set() },
  );
  expect(sorted.map(({ name }) => name)).toEqual(['due', 'once', 'routine', 'often']);
});

it.each([
  [30, 14, 7],
  [7, 6, 3],
  [-1, 2, 1],
])(
  'with %i days until the due date, asks owners to answer within %i days',
  (days, deadlineDays, reminderDays) => {
    const rules = { deadlineDays: 14, reminderDays: 7, noticeHours: 48 };
    expect(termsForAnswer(rules, { since: 0, dueAt: days * DAY_MS })).toEqual({
      deadlineDays,
      reminderDays,
    });
  },
);

it.each([
  [1, ['a', 'b']],
  [3, ['a', 'b']],
  [4, ['a', 'b', 'c', 'd']],
])('with a limit of %i, a defragmentation may empty %j', (limit, names) => {
  expect(mostUrgent(['a', 'b', 'c', 'd'], { a: { dueAt: 8 }, b: { dueAt: 8 } }, limit)).toEqual(names);
});
