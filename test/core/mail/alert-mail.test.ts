/** Alert mails about failing jobs, outages and stopped runs say what happened and what to do. */
import { describe, expect, it } from 'vitest';
import type { Alert, FailureAlert } from '../../../src/core/engine/alerts.ts';
import { alertMail } from '../../../src/core/mail/alert-mail.ts';

const READERS = { operators: ['ops@example.org'], zone: 'Europe/London' };
const RUN = 'reboot-hypervisors~20261124T223000Z';
const at = (time: string): number => new Date(`2026-11-${time}Z`).getTime();

const FAILING: FailureAlert = {
  kind: 'failing',
  job: 'reboot-hypervisors',
  run: RUN,
  state: 'failed',
  since: at('24T22:41:00'),
  failures: 1,
  why: 'hv07 did not come back within 20 min',
  failedStep: 'reboot hv07',
  at: at('24T22:41:00'),
};

function mailOf(alert: Alert): { subject: string; lines: string[] } {
  const mail = alertMail(alert, READERS);
  expect(mail?.to).toEqual(READERS.operators);
  return { subject: mail?.subject ?? '', lines: mail?.text.split('\n') ?? [] };
}

describe('the mail about a failing job', () => {
  it('the failure mail says what failed, why and since when, with commands to inspect and resume the run', () => {
    expect(mailOf(FAILING)).toEqual({
      subject: '[nightshift] reboot-hypervisors has been failing since Tue 24 Nov 2026 22:41 GMT',
      lines: [
        `${RUN} failed on Tue 24 Nov 2026 22:41 GMT: hv07 did not come back within 20 min.`,
        '',
        `  step    ${FAILING.failedStep}`,
        `  details nightshift show ${RUN}`,
        `  log     nightshift log ${RUN}`,
        `  resume  nightshift resume ${RUN} --reason '…'    after fixing the cause`,
        '',
        'You will get a mail when the job recovers. Until then, reminders follow after 1, 3 and 7 days, then weekly.',
        'If more runs fail in the meantime, no additional mail is sent.',
        '',
      ],
    });
  });

  it('the failure mail suggests a new run if no step can be retried', () => {
    const { failedStep: _, ...whole } = FAILING;

    expect(mailOf(whole).lines).toContain(
      '  retry   nightshift run reboot-hypervisors    after fixing the cause; add the same options, and --go to make changes',
    );
  });

  it('a reminder about a failing job includes the number of failures', () => {
    const { subject, lines } = mailOf({ ...FAILING, kind: 'reminder', failures: 3, at: at('27T22:45:00') });

    expect(subject).toBe('[nightshift] reboot-hypervisors is still failing, since Tue 24 Nov 2026 22:41 GMT');
    expect(lines.slice(0, 2)).toEqual([
      'reboot-hypervisors has failed 3 times since Tue 24 Nov 2026 22:41 GMT.',
      `${RUN} failed on Fri 27 Nov 2026 22:45 GMT: hv07 did not come back within 20 min.`,
    ]);
  });

  it('the recovery mail says how long the job had been failing', () => {
    const alert: Alert = {
      kind: 'recovered',
      job: 'reboot-hypervisors',
      run: 'reboot-hypervisors~20261126T223000Z',
      since: at('24T22:41:00'),
      failures: 2,
      at: at('26T22:43:00'),
    };

    expect(mailOf(alert)).toEqual({
      subject: '[nightshift] reboot-hypervisors has recovered after 2 days',
      lines: [
        'reboot-hypervisors~20261126T223000Z succeeded on Thu 26 Nov 2026 22:43 GMT.',
        'reboot-hypervisors had been failing for 2 days, since Tue 24 Nov 2026 22:41 GMT. In that time, 2 runs failed.',
        '',
        'All runs: nightshift runs --job reboot-hypervisors',
        '',
      ],
    });
  });
});

describe('the mail about an outage', () => {
  const missed = {
    kind: 'missed',
    job: 'reboot-hypervisors',
    first: at('24T22:30:00'),
    last: at('26T22:30:00'),
    missed: 3,
    late: false,
    at: at('27T09:00:00'),
  } as const;

  it('the outage mail lists the missed runs, the reason and what to do', () => {
    expect(mailOf(missed)).toEqual({
      subject: '[nightshift] reboot-hypervisors missed 3 scheduled runs since Tue 24 Nov 2026 22:30 GMT',
      lines: [
        'reboot-hypervisors was due 3 times from Tue 24 Nov 2026 22:30 GMT to Thu 26 Nov 2026 22:30 GMT, but no daemon was running.',
        'These runs will not be started later. To run the job now: nightshift run reboot-hypervisors (add --go to make changes).',
        '',
        'Schedules and latest runs: nightshift schedule',
        '',
      ],
    });
  });

  it('the outage mail mentions it if a missed run is started belatedly', () => {
    const { subject, lines } = mailOf({ ...missed, last: missed.first, missed: 1, late: true });

    expect(subject).toBe(
      '[nightshift] reboot-hypervisors missed its scheduled run on Tue 24 Nov 2026 22:30 GMT',
    );
    expect(lines.slice(0, 2)).toEqual([
      'reboot-hypervisors was due on Tue 24 Nov 2026 22:30 GMT, but no daemon was running.',
      'The run is being started late.',
    ]);
  });
});

it('the mail about an invalid schedule names the job and the error', () => {
  const why = '"every" is not a valid minute (0–59)';
  const { subject, lines } = mailOf({ kind: 'unscheduled', job: 'audit-cloud', why, at: 0 });

  expect(subject).toBe('[nightshift] audit-cloud has an invalid schedule and will not start');
  expect(lines[0]).toBe(`Nightshift cannot tell when audit-cloud is due: ${why}.`);
});

describe('the mail about a run', () => {
  it('the mail about a long wait says what the run is waiting for, how long it has waited, and how to cancel the run', () => {
    const alert: Alert = {
      kind: 'waiting',
      job: 'reboot-hypervisors',
      run: RUN,
      state: 'waiting',
      why: '"hypervisor hv07", which is held by drain~20261120T080000Z (drains it)',
      since: at('24T22:41:00'),
      at: at('25T22:42:00'),
    };

    expect(mailOf(alert)).toEqual({
      subject: `[nightshift] ${RUN} has been waiting since Tue 24 Nov 2026 22:41 GMT`,
      lines: [
        `${RUN} is waiting for "hypervisor hv07", which is held by drain~20261120T080000Z (drains it).`,
        'It has been waiting for 24 h 1 min, since Tue 24 Nov 2026 22:41 GMT. You will not get another mail about this wait.',
        '',
        `  details nightshift show ${RUN}`,
        `  cancel  nightshift cancel ${RUN} --reason '…'    the run cleans up before it stops`,
        '',
      ],
    });
  });

  it('the mail about a run that needs a decision says why it stopped', () => {
    const why = 'a job "reboot-hypervisors", which this version does not have';
    const { subject, lines } = mailOf({ kind: 'undecided', job: 'reboot-hypervisors', run: RUN, why, at: 0 });

    expect(subject).toBe(`[nightshift] ${RUN} needs attention`);
    expect(lines[0]).toBe(`${RUN} has stopped and is waiting for ${why}.`);
  });
});

describe('without operators', () => {
  it('sends no alert mail if no operators are configured', () => {
    expect(alertMail(FAILING, { ...READERS, operators: [] })).toBeUndefined();
  });
});
