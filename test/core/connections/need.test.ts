/** A failed connection counts unless no job in use needs it. */
import { expect, it } from 'vitest';
import type { Config } from '../../../src/core/config/read-config.ts';
import { excuseIfUnneeded } from '../../../src/core/connections/need.ts';

const FAILED = { name: 'SSH', result: 'failed', detail: 'refused', fix: 'Add the key.' } as const;
const UNUSED = { armed: false, options: {} };
const PREPARED = { ...UNUSED, options: { limit: 1 } };
const SCHEDULED = { ...UNUSED, schedule: '@daily' };

it.each([
  ['no job is configured', {}, 'failed'],
  ['only a job that needs it has settings', { reboot: PREPARED }, 'failed'],
  ['only a job that does not need it has settings', { mail: PREPARED }, 'skipped'],
  ['both have settings, and neither runs yet', { reboot: PREPARED, mail: PREPARED }, 'failed'],
  ['only the job that does not need it is scheduled', { reboot: PREPARED, mail: SCHEDULED }, 'skipped'],
  ['the job that needs it is armed', { reboot: { ...UNUSED, armed: true }, mail: SCHEDULED }, 'failed'],
  ['the job that needs it is scheduled', { reboot: SCHEDULED, mail: SCHEDULED }, 'failed'],
])('judges a failed connection when %s', (_, jobs, result) => {
  const config = { jobs: { reboot: UNUSED, mail: UNUSED, ...jobs } } as unknown as Config;

  expect(excuseIfUnneeded([FAILED], config, ['mail'])).toEqual([
    { ...FAILED, result, detail: expect.stringContaining('refused') },
  ]);
});

it('excuses nothing at a site with jobs of its own', () => {
  const config = { jobs: { mail: SCHEDULED }, jobsDir: 'jobs' } as unknown as Config;

  expect(excuseIfUnneeded([FAILED], config, ['mail'])).toEqual([FAILED]);
});
