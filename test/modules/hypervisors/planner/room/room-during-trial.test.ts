/** Two hypervisors with new CPUs have had the kernel for five hours, and the third needs the room on the second. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { comingNights } from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-nights.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { LastResort, RebootPlan } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../../../../src/modules/hypervisors/planner/start-limits.ts';
import { needsNone } from '../../../../support/builders.ts';
import { NO_EXCLUSIONS } from '../../../../support/plan-input.ts';
import { NEW, OLD, question } from '../../support/plan-question.ts';

interface Given {
  /** The memory of the servers on the hypervisor with the old CPU. */
  readonly oldGib?: number;
  /** The second new hypervisor has kept a server, so one on the third is to be restarted tonight. */
  readonly hasRestart?: true;
  readonly dueDay?: number;
  readonly hoursOnTrial?: number;
}

function plan({ oldGib = 64, dueDay = 7, hoursOnTrial = 5, hasRestart }: Given): RebootPlan {
  const input = question(
    { new1: { a: 120 }, new2: hasRestart ? { b: 48 } : {}, new3: { c: 60, e: 40 }, old: { d: oldGib } },
    { hosts: { new1: NEW, new2: NEW, new3: NEW, old: OLD } },
  );
  const at = -hoursOnTrial * HOUR_MS;
  const record = { verdict: 'done', why: '', kernel: '6.1.0-28', run: 'r', took: [], at } as const;
  const notice = {
    kind: 'announced',
    from: 0,
    until: 3 * DAY_MS,
    notifiedAt: '1969-12-29T00:00:00Z',
  } as const;
  const statuses: LastResort['statuses'] = hasRestart ? { c: notice } : {};
  const due = { dueAt: dueDay * DAY_MS };
  return planReboots({
    ...input,
    needs: { ...input.needs, new1: needsNone(), new2: needsNone() },
    urgencies: { new3: due, old: due },
    exclusions: { ...NO_EXCLUSIONS, records: { new1: record, new2: record } },
    startLimits: { ...NO_START_LIMITS, rings: [{ perKind: 2 }, 'all'], ringDays: 0.9 },
    lastResort: { noticeHours: 48, notifiesAt: 0, nights: comingNights([], undefined, 0), statuses },
  });
}

it.each<[string, Given, string[]]>([
  ['waits if it would take that room', {}, []],
  ['goes if it leaves enough of it', { oldGib: 16 }, ['old']],
  ['waits if an announced restart would no longer be enough', { hasRestart: true }, []],
  ['goes if that restart is still enough', { hasRestart: true, oldGib: 16 }, ['old']],
  ['goes if it has no night to spare', { dueDay: 3 }, ['old']],
  ['does not go ahead for its own ring once the trial is over', { hoursOnTrial: 24 }, ['new3']],
])('a drain from an older CPU %s', (_, given, names) => {
  expect(plan(given).order.map(({ name }) => name)).toEqual(names);
});

it('names the hypervisor whose room is kept', () => {
  expect(plan({}).held.find(({ name }) => name === 'old')).toMatchObject({
    why: expect.stringContaining('the reboot of new3 comes first'),
    reasons: [{ code: 'room-later' }],
  });
});
