/** Valid settings that deserve a warning. */
import { describe, expect, it } from 'vitest';
import type { Config } from '../../../src/core/config/read-config.ts';
import { configWarnings } from '../../../src/core/config/warnings.ts';

const warningsOf = (settings: object) =>
  configWarnings(
    {
      dryRun: false,
      jobs: {},
      timezone: 'Europe/London',
      operators: { mail: ['ops@example.org'] },
      notifications: {},
      mail: { smtp: 'smtp://relay' },
      ...settings,
    } as unknown as Config,
    new Date('2027-01-01T12:00Z'),
  );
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
      `ping is armed, but reports to nobody, so a failure may go unnoticed. Set ${missing}. See docs/guides/mail.md.`,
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

describe('a schedule and its window', () => {
  const days = ['mon', 'tue', 'wed', 'thu'];
  const except = [{ from: '2027-01-01', to: '2027-02-28' }];
  const windows = { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00', days, except } };
  const warningsFor = (job: object) => warningsOf({ windows, jobs: { ping: { window: 'nightly', ...job } } });

  it.each([
    ['in the morning', { schedule: '30 10 * * mon-thu' }],
    ['on the wrong days', { schedule: '30 22 * * sat,sun' }],
    ['in the night before the first window of the week', { schedule: '0 2 * * mon' }],
    ['when no more work may start', { schedule: '0 4 * * *' }],
    ['in another time zone', { schedule: '30 22 * * *', timezone: 'Asia/Tokyo' }],
    ['every minute of the afternoon', { schedule: '* 12-17 * * *' }],
  ])('gets a warning if the job is only due %s', (_, job) => {
    expect(warningsFor(job)).toEqual([expect.stringMatching(/^jobs\.ping\.schedule: .* is never due while/)]);
  });

  it.each([
    ['as the window opens', { schedule: '0 22 * * thu' }],
    ['after midnight of the last day', { schedule: '0 2 * * fri' }],
    ['by day and by night', { schedule: '0 10,23 * * *' }],
    ['on a date that is a working day only in some years', { schedule: '0 23 2 1 *' }],
    ['by day, and may ignore its window', { schedule: '0 10 * * *', options: { outsideWindow: true } }],
    ['by day, and has no window', { schedule: '0 10 * * *', window: undefined }],
  ])('gets no warning if the job is due %s', (_, job) => {
    expect(warningsFor(job)).toEqual([]);
  });

  it('names the one of several schedules that misses the window', () => {
    const schedules = { early: { schedule: '0 21 * * *' }, late: { schedule: '0 23 * * *' } };

    expect(warningsFor({ schedules })).toEqual([
      'jobs.ping.schedules.early: "0 21 * * *" is never due while the window "nightly" is open, so its runs cannot start the work that needs the window. ' +
        "Choose a time from 22:00 to before 04:00, on one of the window's days.",
    ]);
  });
});
