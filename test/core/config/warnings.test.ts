/** Valid settings that deserve a warning. */
import { expect, it } from 'vitest';
import { configWarnings } from '../../../src/core/config/warnings.ts';

const warningsOf = (settings: object) => configWarnings({ dryRun: false, jobs: {}, ...settings });
const ARMED = { jobs: { ping: { armed: true } } };

it.each([
  ['armed jobs without monitoring', ARMED, 1],
  ['armed jobs with a heartbeat', { ...ARMED, heartbeat: { file: '/run/beat' } }, 0],
  ['armed jobs with Prometheus', { ...ARMED, prometheus: { url: 'http://prometheus' } }, 0],
  ['armed jobs in dry-run mode', { ...ARMED, dryRun: true }, 0],
  ['no armed job', { jobs: { ping: { armed: false } } }, 0],
])(
  'warns about missing monitoring only if jobs may make changes and nothing monitors the daemon: %s',
  (_, settings, count) => {
    expect(warningsOf(settings)).toHaveLength(count);
  },
);

it.each([
  ['30 22 */2 * mon', true],
  ['30 22 1 * */2', true],
  ['30 22 1-31/2 * mon', false],
  ['30 22 */2 * *', false],
  ['30 22 * * mon', false],
  ['@weekly', false],
])('decides whether to warn that the meaning of the schedule "%s" has changed: %s', (schedule, isNamed) => {
  const warnings = warningsOf({ jobs: { ping: { armed: false, schedule } } });

  expect(warnings.join().includes(`jobs.ping.schedule: "${schedule}"`)).toBe(isNamed);
});
