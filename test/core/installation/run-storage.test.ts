/** Which schedules `check-config` warns of. */
import { expect, it } from 'vitest';
import type { Config } from '../../../src/core/config/read-config.ts';
import { whyOutgrowsRedis } from '../../../src/core/installation/run-storage.ts';

const OFTEN = { schedule: '*/5 * * * *' };
const INIT = { successfulRuns: 500, failedRuns: 500 };
const BOTH = /7.3 GB.*keepSuccessfulRuns and keep.failedRuns/;

it.each([
  ['every five minutes', OFTEN, {}, 200, BOTH],
  ['in a named schedule', { schedules: { quick: OFTEN } }, {}, 200, BOTH],
  ['with the limits of init', OFTEN, INIT, 200, /^$/],
  [
    'with a limit on successful runs only',
    OFTEN,
    { successfulRuns: 500 },
    200,
    /7.3 GB.*with keep.failedRuns/,
  ],
  [
    'with a higher limit of its own',
    { ...OFTEN, keepSuccessfulRuns: 5000 },
    INIT,
    200,
    /1.4 GB.*keepSuccessfulRuns\.$/,
  ],
  ['whose runs of one day are too large', { schedule: '* * * * *' }, INIT, 1000, /2.0 GB.*less often/],
  ['every night', { schedule: '@daily' }, {}, 200, /^$/],
])('estimates the storage of a check %s', (_, check, limits, hosts, expected) => {
  const config = { jobs: { check }, keep: { runsDays: 90, ...limits } } as unknown as Config;

  const warning = whyOutgrowsRedis(config, 'check', hosts, new Date('2026-11-24T00:00:00Z'));

  expect(warning ?? '').toMatch(expected);
});
