/** The warnings of `check-config` about required fixes and the standing rule. */
import { expect, test } from 'vitest';
import type { JobConfig } from '../../../../../src/core/config/schemas/jobs.ts';
import warnOfDeadlines from '../../../../../src/modules/hypervisors/check-config.ts';
import { PatchWithinSchema } from '../../../../../src/modules/hypervisors/options/patch-within.ts';
import { KERNEL_FIX } from '../../../../support/campaigns/fix-site.ts';

test.each([
  ['2020-03-02', [expect.stringContaining('The deadline of fixes.CVE-2020-1234 passed on')]],
  ['2999-03-02', []],
])('warns about the deadline %s only if it has passed', (deadline, warnings) => {
  const config = {
    fixes: { 'CVE-2020-1234': { ...KERNEL_FIX, by: deadline } },
    timezone: 'UTC',
    dryRun: false,
    jobs: {},
  };
  expect(warnOfDeadlines(config)).toEqual(warnings);
});

const NIGHTLY: JobConfig = {
  armed: true,
  schedule: '30 22 * * mon-thu',
  overlap: 'skip',
  catchUp: 'none',
  longWaitHours: 24,
  options: { install: 'needed' },
};

test.each<[Partial<JobConfig>, string[]]>([
  [{}, []],
  [{ armed: false }, ['is not armed']],
  [{ armed: { aggregates: ['canary'] } }, ['is armed only for aggregate canary']],
  [{ schedule: undefined }, ['has no schedule']],
  [
    { schedule: undefined, schedules: { late: { schedule: '0 23 * * *', options: {} } } },
    ['has no schedule in'],
  ],
  [{ schedule: '0 22 1 * *' }, ['more than 14 days apart']],
  [{ options: {} }, ['installs no updates']],
])('warns if the campaign cannot meet the standing rule with %j', (change, warnings) => {
  const jobs = { 'reboot-hypervisors': { ...NIGHTLY, ...change } };

  expect(warnOfDeadlines({ patchWithin: '14d', timezone: 'UTC', dryRun: false, jobs })).toEqual(
    warnings.map((text) => expect.stringContaining(text)),
  );
});

test('warns if no job patches the controllers', () => {
  const roll = { ...NIGHTLY, armed: false, options: { clusters: { db: { members: ['ctl1'] } } } };
  const jobs = { 'reboot-hypervisors': NIGHTLY, 'roll-services': roll };

  expect(warnOfDeadlines({ patchWithin: '2w', timezone: 'UTC', dryRun: false, jobs })).toEqual([
    expect.stringContaining('roll-services is not armed'),
  ]);
});

test('accepts a period in words', () => {
  expect(PatchWithinSchema.safeParse('14 days').error).toBeUndefined();
});

test.each([14, '14', '0d', '3m', '400d'])('refuses the period %j', (period) => {
  expect(PatchWithinSchema.safeParse(period).error?.issues[0]?.message).toContain('such as 14d');
});
