/** Warnings about settings that are valid, but that may not do what the site expects. */
import { formatList } from '../../common/format.ts';
import { needsBothDays } from '../../common/time/cron.ts';
import { type Window, windowAt } from '../../common/time/window.ts';
import { isMailRecipient, recipientsOf } from '../channels/notification-routing.ts';
import { nextInstants, type Schedule } from '../engine/schedule.ts';
import { listSchedules } from './job-schedules.ts';
import type { Config } from './read-config.ts';

type Settings = Pick<
  Config,
  'dryRun' | 'jobs' | 'heartbeat' | 'prometheus' | 'alertmanager' | 'operators' | 'notifications' | 'mail'
>;

type Timetable = Pick<Config, 'jobs' | 'windows' | 'timezone'>;

/** More than a year of nightly windows. */
const TRIED_OPENINGS = 500;

export function configWarnings(config: Settings & Timetable, now: Date): string[] {
  return [
    ...unmonitored(config),
    ...schedulesNeedingBothDays(config),
    ...schedulesOutsideWindows(config, now),
  ];
}

/** Warns if the death of the daemon, or the failure of an armed job, would go unnoticed. */
export function unmonitored(config: Settings): string[] {
  const armed = config.dryRun ? [] : Object.keys(config.jobs).filter((job) => config.jobs[job]?.armed);
  return armed.length === 0 ? [] : [...unwatchedDaemon(config), ...unheardJobs(config, armed)];
}

/** A site with Prometheus or Alertmanager is assumed to monitor the daemon with them. */
function unwatchedDaemon({ heartbeat, prometheus, alertmanager }: Settings): string[] {
  if ((heartbeat ?? prometheus ?? alertmanager) !== undefined) return [];
  return [
    'Jobs are armed, but neither `heartbeat` nor `prometheus` is configured, so nobody may notice if the daemon dies. See docs/guides/monitoring.md.',
  ];
}

/** A site that has set `mail.folder` is assumed to read that folder. */
function unheardJobs(config: Settings, armed: readonly string[]): string[] {
  const recipientsFor = (job: string): string[] => recipientsOf(config, { event: 'failure', job });
  const isDelivered = (recipient: string): boolean =>
    config.mail !== undefined || !isMailRecipient(recipient);
  const unheard = armed.filter((job) => !recipientsFor(job).some(isDelivered));
  if (unheard.length === 0) return [];
  const missing = [
    unheard.some((job) => recipientsFor(job).length === 0) && '`operators.mail`',
    config.mail === undefined && '`mail.smtp`',
  ].filter((setting) => setting !== false);
  const are = unheard.length === 1 ? 'is armed, but reports' : 'are armed, but report';
  return [
    `${formatList(unheard)} ${are} to nobody, so a failure may go unnoticed. Set ${formatList(missing)}. See docs/guides/mail.md.`,
  ];
}

function schedulesNeedingBothDays({ jobs }: Settings): string[] {
  return Object.entries(jobs).flatMap(([name, { schedule }]) =>
    schedule !== undefined && needsBothDays(schedule)
      ? `jobs.${name}.schedule: "${schedule}" is due only on days that match both its day of the month and its weekday, as in cron. ` +
        'If matching either field should be enough, replace the * with a range, such as 1-31/2.'
      : [],
  );
}

function schedulesOutsideWindows({ jobs, windows, timezone }: Timetable, now: Date): string[] {
  return Object.entries(jobs).flatMap(([job, settings]) => {
    const window = settings.window === undefined ? undefined : windows[settings.window];
    if (window === undefined) return [];
    const zone = settings.timezone ?? timezone;
    return listSchedules(settings)
      .filter(({ options }) => options['outsideWindow'] !== true)
      .filter(({ cron }) => !meetsWindow({ cron, zone }, { times: window, zone: timezone }, now))
      .map(
        ({ name, cron }) =>
          `jobs.${job}.${name === undefined ? 'schedule' : `schedules.${name}`}: "${cron}" is never due while the window "${settings.window}" is open, so its runs cannot start the work that needs the window. ` +
          `Choose a time from ${window.open} to before ${window.startBy}, on one of the window's days.`,
      );
  });
}

/** Jumps from each start to the next opening, because a frequent schedule has too many starts to try them all. */
function meetsWindow(
  schedule: Pick<Schedule, 'cron' | 'zone'>,
  window: { readonly times: Window; readonly zone: string },
  now: Date,
): boolean {
  let after = now;
  for (let tried = 0; tried < TRIED_OPENINGS; tried += 1) {
    const [start] = nextInstants(schedule, after, 1);
    if (start === undefined) return false;
    const { mayStart, next } = windowAt(window.times, window.zone, start);
    if (mayStart || next === undefined) return mayStart;
    after = new Date(next.opensAt.getTime() - 1);
  }
  return false;
}
