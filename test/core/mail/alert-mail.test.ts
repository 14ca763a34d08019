/** Alert mails about failing jobs, outages and stopped runs say what happened and what to do. */
import { expect, it } from 'vitest';
import type { Alert, FailureAlert } from '../../../src/core/engine/alerts.ts';
import { alertMail } from '../../../src/core/mail/alert-mail.ts';

const SITE = { operators: ['ops@example.org'], zone: 'Europe/London' };
const CONSOLE = 'https://nightshift.example.org';
const job = 'check-services';
const run = 'check-services~20261124T223000Z';
const at = (time: string): number => new Date(`2026-11-${time}Z`).getTime();
const since = at('24T22:41:00');

const FAILING: FailureAlert = {
  kind: 'failing',
  job,
  run,
  state: 'failed',
  since,
  failures: 1,
  why: 'the host web1 did not answer',
  at: since,
};
const MISSED = { kind: 'missed', job, first: since, last: at('26T22:41:00'), missed: 3, at: 0 } as const;

const ALERTS: readonly Alert[] = [
  { ...FAILING, news: ['host web2', 'host web1'], hasTargets: true },
  { kind: 'recovered', job, run, since, failures: 2, isUnproven: true, at: at('26T22:43:00') },
  { kind: 'skipped', job, run, skipped: 1, why: 'a decision', needsPerson: true, at: since },
  { ...FAILING, failedStep: 'restart web1' },
  { ...FAILING, kind: 'reminder', failures: 3, hasTargets: true, at: at('27T22:45:00') },
  { kind: 'recovered', job, run, since, failures: 2, at: at('26T22:43:00') },
  { kind: 'succeeded', job, run, headline: '4 hosts succeeded.', at: since },
  { ...MISSED, late: false },
  { ...MISSED, last: since, missed: 1, late: true },
  { kind: 'unscheduled', job, why: '"every" is not a valid minute (0–59)', at: 0 },
  { kind: 'waiting', job, run, state: 'waiting', why: 'a free slot', since, at: at('25T22:41:00') },
  {
    kind: 'undecided',
    job,
    run: `${run}~web1`,
    why: 'a job "restart", which this version does not have',
    at: 0,
  },
];

it('words each kind of alert', () => {
  const mails = ALERTS.map((alert) => alertMail(alert, SITE)!);

  expect(mails.map(({ subject, text }) => `Subject: ${subject}\n${text}`).join('\n')).toMatchInlineSnapshot(`
    "Subject: [nightshift] check-services has a new failure on web1 and web2
    check-services has a new failure on web1 and web2.

    The run failed on Tue 24 Nov 2026 22:41 GMT.

    Needs attention
      The host web1 did not answer.
        Retry the failed hosts:  nightshift job retry check-services~20261124T223000Z --go
        Read the log:            nightshift log check-services~20261124T223000Z

    You will get a mail when a further host fails, and when the job recovers. While it keeps failing, reminders follow after 1, 3 and 7 days and then weekly.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services no longer counts as failing
    check-services no longer counts as failing.

    2 runs had failed since Tue 24 Nov 2026 22:41 GMT. No successful run has repeated the work that failed. A failure also ends when it is dismissed, when its run is deleted, or when the job no longer selects its host.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services is skipping scheduled runs
    check-services is skipping scheduled runs.

    1 scheduled run has been skipped, because an earlier run has not ended.

    Needs attention
      The earlier run is waiting for a decision.
        Cancel the run:  nightshift cancel check-services~20261124T223000Z

    Until that run ends, further runs will be skipped without another mail.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services has failed
    check-services has failed.

    The run failed in the step "restart web1" on Tue 24 Nov 2026 22:41 GMT.

    Needs attention
      The host web1 did not answer.
        Resume it after the fix:  nightshift resume check-services~20261124T223000Z
        Read the log:             nightshift log check-services~20261124T223000Z

    You will get a mail when a further host fails, and when the job recovers. While it keeps failing, reminders follow after 1, 3 and 7 days and then weekly.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services has been failing since Tue 24 Nov 2026
    check-services has been failing since Tue 24 Nov 2026.

    3 runs have failed. The latest failed on Fri 27 Nov 2026 22:45 GMT.

    Needs attention
      The host web1 did not answer.
        Retry the failed hosts:  nightshift job retry check-services~20261124T223000Z --go
        Read the log:            nightshift log check-services~20261124T223000Z

    You will get a mail when a further host fails, and when the job recovers. While it keeps failing, reminders follow after 1, 3 and 7 days and then weekly.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services has recovered after 2 days
    check-services has recovered after 2 days.

    A run succeeded on Thu 26 Nov 2026 22:43 GMT. Before that, 2 runs had failed since Tue 24 Nov 2026 22:41 GMT.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services succeeded
    check-services succeeded.

    4 hosts succeeded. The run ended on Tue 24 Nov 2026 22:41 GMT.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services missed 3 scheduled runs
    check-services missed 3 scheduled runs.

    The job was due 3 times from Tue 24 Nov 2026 22:41 GMT to Thu 26 Nov 2026 22:41 GMT, but no daemon was able to start it.

    Needs attention
      These runs will not be started later.
        Prepare a new run:  nightshift run check-services

    See the schedules:  nightshift schedule

    Subject: [nightshift] check-services missed 1 scheduled run
    check-services missed 1 scheduled run.

    The job was due on Tue 24 Nov 2026 22:41 GMT, but no daemon was able to start it.

    The run is being started late.

    See the schedules:  nightshift schedule

    Subject: [nightshift] check-services has an invalid schedule and will not start
    check-services has an invalid schedule and will not start.

    Other jobs are not affected.

    Needs attention
      "every" is not a valid minute (0–59). Correct jobs.check-services.schedule in the configuration, and reload the daemon.
        Prepare a new run:  nightshift run check-services

    Subject: [nightshift] check-services has been waiting for 24 h
    check-services has been waiting for 24 h.

    The wait began on Tue 24 Nov 2026 22:41 GMT.

    Needs attention
      The run is waiting for a free slot. If you cancel the run, it cleans up before it stops.
        Cancel the run:  nightshift cancel check-services~20261124T223000Z

    You will not get another mail about this wait.

    See the details:  nightshift show check-services~20261124T223000Z

    Subject: [nightshift] check-services (web1) has stopped and needs attention
    check-services (web1) has stopped and needs attention.

    Needs attention
      The run is waiting for a job "restart", which this version does not have. If you cancel the run, it cleans up before it stops.
        Resume the run:  nightshift resume web1
        Cancel the run:  nightshift cancel check-services~20261124T223000Z~web1

    See the details:  nightshift show check-services~20261124T223000Z~web1
    "
  `);
});

it.each([
  ['resuming a run that stopped at a step', { failedStep: 'restart web1' }, `/do/resume?run=`],
  ['resuming a quarantined run', { state: 'quarantined' }, `/do/resume?run=`],
  ['a retry on the hosts that failed', { hasTargets: true }, `/do/retry?run=`],
  ['a new run otherwise', {}, `/jobs/${job}`],
] as const)('links to %s', (_, change, path) => {
  const { html } = alertMail({ ...FAILING, ...change }, { ...SITE, consoleUrl: CONSOLE })!;

  expect(/href="([^"]*)"/.exec(html!)?.[1]).toContain(CONSOLE + path);
});

it('has commands instead of links if the console has no public address', () => {
  const { html } = alertMail({ ...FAILING, hasTargets: true }, SITE)!;

  expect(html).toContain(`nightshift job retry ${run} --go`);
  expect(html).not.toContain('href');
});

it('sends no alert mail if no operators are configured', () => {
  expect(alertMail(FAILING, { ...SITE, operators: [] })).toBeUndefined();
});

it.each([undefined, 'hv07 to come back'])(
  'does not suggest cancelling an earlier run that goes on by itself (waiting for %s)',
  (why) => {
    const mail = alertMail(
      { kind: 'skipped', job, run, skipped: 1, why, at: since },
      { operators: ['ops@example.org'] },
    );

    expect(mail?.text).toContain('The schedule continues by itself');
    expect(mail?.text).not.toMatch(/cancel|Needs attention/i);
  },
);

it('advises a retry, as the status does, if hosts have failed in a run that could also be resumed', () => {
  const { text } = alertMail({ ...ALERTS[0], failedStep: 'restart web1', hasTargets: true } as Alert, SITE)!;

  expect(text).toContain(`nightshift job retry ${run} --go`);
  expect(text).not.toContain('nightshift resume');
});
