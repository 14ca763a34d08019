/** For `check-config`: warnings about deadlines that are valid, but probably not what the site wants. */

import { formatArmed } from '../../common/dry-run.ts';
import { formatDay, formatDuration, formatList } from '../../common/format.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import type { Config } from '../../core/config/read-config.ts';
import { nextInstants } from '../../core/engine/schedule.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from './names/jobs.ts';
import { installsUpdates } from './options/own-update-commands.ts';
import { fixDeadline } from './options/required-fixes.ts';
import { parseSite } from './options/site.ts';
import { controllersOf } from './tables/controllers.ts';

const STARTS_CHECKED = 30;

type Settings = Pick<Config, 'fixes' | 'patchWithin' | 'timezone' | 'dryRun' | 'jobs'>;

export default function warnOfDeadlines(config: Settings): string[] {
  return [...warnOfPastFixDeadlines(config), ...warnIfRuleCannotBeMet(config)];
}

function warnIfRuleCannotBeMet(config: Settings): string[] {
  const { patchWithinMs, rules, controllerJob } = parseSite(config, config.timezone);
  if (patchWithinMs === undefined) return [];
  const reasons = [
    config.dryRun && 'the configuration says dryRun: true',
    whyNotCovering(config, CAMPAIGN_JOB, patchWithinMs),
    !installsUpdates(rules) && `${CAMPAIGN_JOB} installs no updates without the option install`,
    controllersOf(controllerJob.options, []).length > 0 &&
      whyNotCovering(config, ROLL_SERVICES_JOB, patchWithinMs),
  ].filter((reason) => typeof reason === 'string');
  return reasons.length === 0
    ? []
    : [`Nightshift cannot meet patchWithin by itself yet, because ${formatList(reasons)}.`];
}

/** Why the job does not act on every machine at least once in each period. */
function whyNotCovering({ jobs, timezone }: Settings, job: string, periodMs: number): string | undefined {
  const { armed = false, schedule: cron, timezone: zone = timezone } = jobs[job] ?? {};
  if (armed === false) return `${job} is not armed`;
  if (armed !== true) return `${job} is armed only for ${formatArmed(armed)}`;
  // Forecasts and the dates of restarts do not consider named schedules.
  if (cron === undefined) return `${job} has no schedule in jobs.${job}.schedule`;
  const starts = nextInstants({ cron, zone }, new Date(), STARTS_CHECKED).map(Number);
  // A day has 25 hours when the clocks go back.
  const isTooRare = starts.slice(1).some((start, i) => start - starts[i]! > periodMs + HOUR_MS);
  return isTooRare ? `the runs of ${job} are more than ${formatDuration(periodMs)} apart` : undefined;
}

function warnOfPastFixDeadlines({ fixes = {}, timezone }: Settings): string[] {
  return Object.entries(fixes).flatMap(([id, fix]) => {
    const deadline = new Date(fixDeadline(fix, timezone));
    if (deadline >= new Date()) return [];
    return `The deadline of fixes.${id} passed on ${formatDay(deadline, timezone)}. The hypervisors are still checked for as long as the entry exists.`;
  });
}
