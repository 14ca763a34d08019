/** Converts the settings that belong in nightshift.yaml instead of the job file: schedules and notifications. */
import { cronFault } from '../../common/time/cron.ts';
import { toIanaZone } from '../../common/time/local-time.ts';
import { addressFault } from '../../core/config/forms.ts';
import type { Fields } from './fields.ts';
import type { ImportNotes } from './notes.ts';

const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];
const LAST_VALUES = ['59', '23', '31', '12', 'sat'];
const EVENTS: Readonly<Record<string, string>> = { onfailure: 'failure', onsuccess: 'success' };

/**
 * The cron expression for a Quartz schedule, if the job has an active one that cron can express. `required` names an
 * option for which a scheduled run would have no value.
 */
export function convertSchedule(
  job: Fields,
  notes: ImportNotes,
  required: string | undefined,
): string | undefined {
  const schedule = job.child('schedule');
  const isEnabled = [job.flag('scheduleEnabled'), job.flag('executionEnabled')].every(
    (flag) => flag !== false,
  );
  const zone = job.text('timeZone');
  if (schedule.keys.length === 0) return undefined;
  const quartz = schedule.text('crontab') ?? quartzOf(schedule);
  const cron = cronOf(quartz);
  if (cron === undefined)
    notes.noEquivalent.add(
      `the schedule "${quartz}" cannot be written as a cron expression, so the job is not scheduled`,
    );
  else if (!isEnabled)
    notes.decisions.add(`the schedule "${cron}" was disabled in Rundeck, so it was not imported`);
  else if (required !== undefined)
    notes.decisions.add(
      `the schedule "${cron}" was not imported, because the option ${required} has no default; add the schedule and a value to the configuration`,
    );
  else {
    notes.converted.add(`schedule "${cron}"`);
    if (zoneOf(job) === undefined)
      notes.decisions.add(
        `the schedule used ${zone ?? 'the time zone of the Rundeck server'}, and now uses the configured \`timezone\``,
      );
  }
  return isEnabled && required === undefined ? cron : undefined;
}

/** The time zone of the job's schedule, if it has one that is known here. */
export function zoneOf(job: Fields): string | undefined {
  const zone = job.text('timeZone');
  return zone === undefined ? undefined : toIanaZone(zone);
}

function quartzOf(schedule: Fields): string {
  const time = schedule.child('time');
  const [day = '?', weekday = '*'] = ['dayofmonth', 'weekday'].map((key) => schedule.child(key).text('day'));
  return [
    time.text('seconds') ?? '0',
    time.text('minute') ?? '0',
    time.text('hour') ?? '0',
    day,
    schedule.text('month') ?? '*',
    // Rundeck ignores the weekday if there is a day of the month, even `*`.
    day === '?' ? weekday : '?',
    schedule.text('year') ?? schedule.child('year').text('year') ?? '*',
  ].join(' ');
}

/** Quartz has seconds and years, counts weekdays from Sunday as 1, and writes `5/10` for `5-59/10`. */
export function cronOf(quartz: string): string | undefined {
  const [seconds = '', ...rest] = quartz.trim().toLowerCase().replaceAll('?', '*').split(/\s+/);
  const [year = '*'] = rest.splice(5);
  if (!/^\d+$/.test(seconds) || year !== '*' || rest.length < 5) return undefined;
  const fields = rest.with(
    4,
    rest[4]!
      .replace(/^l$/, 'sat')
      .replaceAll(/(?<![/#\d])\d+/g, (day) => WEEKDAYS[Number(day) - 1] ?? 'invalid')
      .replace(/\bsat-sun\b(?!\/)/, 'sat,sun'),
  );
  const cron = fields
    .map((field, i) => field.replaceAll(/(?<=^|,)(\w+)\//g, `$1-${LAST_VALUES[i]}/`))
    .join(' ')
    .replace(/ l |l$/, (last) => last.toUpperCase());
  return cronFault(cron) === undefined ? cron : undefined;
}

/** Entries for `notifications`. URLs and plugin settings may hold tokens, so they are not copied. */
export function convertNotifications(job: Fields, name: string, notes: ImportNotes): Record<string, object> {
  const notification = job.child('notification');
  const entries: Record<string, object> = {};
  for (const trigger of notification.keys) {
    const event = EVENTS[trigger];
    if (event === undefined) continue;
    for (const [i, target] of notification.children(trigger).entries()) {
      const email = target.keys.includes('email') ? target.child('email') : target;
      const recipients = email.texts('recipients');
      const mail = recipients.filter(
        (address) => !address.includes('$') && addressFault(address) === undefined,
      );
      const others = [
        ...recipients.filter((address) => !mail.includes(address)),
        ...(target.text('urls') ? ['a webhook'] : []),
        ...[...target.children('plugin'), target]
          .flatMap((plugin) => plugin.text('type') ?? [])
          .map((type) => `the plugin ${type}`),
      ];
      target.ignore('plugin', 'config', 'configuration', 'format', 'httpMethod');
      for (const other of others)
        notes.decisions.add(
          `on ${event}, Rundeck notified ${other}; add an entry to \`notifications\` to keep this`,
        );
      if (mail.length === 0) continue;
      const subject = email.text('subject')?.replaceAll(/\$\{job\.name\}/g, '{{ job }}');
      const isUsable = subject !== undefined && !/[${]\{|\{%/.test(subject.replaceAll('{{ job }}', ''));
      if (subject !== undefined && !isUsable)
        notes.noEquivalent.add(`variables in the subject of the mail on ${event}`);
      entries[`${name}-${event}${i || ''}`] = {
        mail,
        jobs: [name],
        on: [event],
        ...(isUsable && { subject }),
      };
      notes.converted.add(`mail on ${event}`);
    }
  }
  return entries;
}
