/** Valid settings that deserve a warning. */
import { describe, expect, it } from 'vitest';
import type { Config } from '../../../src/core/config/read-config.ts';
import { configWarnings } from '../../../src/core/config/warnings.ts';

const warningsOf = (settings: object) =>
  configWarnings({
    dryRun: false,
    jobs: {},
    operators: { mail: ['ops@example.org'] },
    notifications: {},
    mail: { smtp: 'smtp://relay' },
    ...settings,
  } as unknown as Config);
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

describe('an armed job that reports to nobody', () => {
  const NOBODY = { operators: { mail: [] } };
  const url = { reveal: () => 'https://chat.example.org' };
  const chat = (entry: object) => ({ notifications: { chat: { slack: url, on: ['failure'], ...entry } } });
  const watched = (settings: object) =>
    warningsOf({ ...ARMED, heartbeat: { file: '/run/beat' }, ...settings });

  it.each([
    ['no address', NOBODY, '`operators.mail`'],
    ['no relay', { mail: undefined }, '`mail.smtp`'],
    ['neither an address nor a relay', { ...NOBODY, mail: undefined }, '`operators.mail` and `mail.smtp`'],
    ['a chat for other jobs', { ...NOBODY, ...chat({ jobs: ['pong'] }) }, '`operators.mail`'],
    ['a chat for successes', { ...NOBODY, ...chat({ jobs: ['*'], on: ['success'] }) }, '`operators.mail`'],
  ])('gets a warning with the missing setting if the site has %s', (_, settings, missing) => {
    expect(watched(settings)).toEqual([
      `ping is armed, but reports to nobody, so a failure may go unnoticed. Set ${missing}. See docs/guides/monitoring.md.`,
    ]);
  });

  it.each([
    ['a chat without a relay', { ...NOBODY, mail: undefined, ...chat({ jobs: ['p*'] }) }],
    ['a webhook without a relay', { operators: { mail: [], webhook: url }, mail: undefined }],
    ['a folder for its mails', { mail: { folder: '/var/mail/nightshift' } }],
    ['only dry runs', { ...NOBODY, dryRun: true }],
  ])('gets no warning if the site has %s', (_, settings) => {
    expect(watched(settings)).toEqual([]);
  });
});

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
