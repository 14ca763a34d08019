/** Jobs, schedules and options to rehearse, from the configuration or else from the example configuration. */

import { fileURLToPath } from 'node:url';
import { formatList } from '../../common/format.ts';
import { UserError } from '../../common/user-error.ts';
import { findJob } from '../../core/actions/find-job.ts';
import { type JobSettings, readFirst, readJobSettings } from '../../core/config/read-config.ts';
import { parseYaml } from '../../core/config/yaml.ts';
import type { Clients, JobSchedule } from '../../core/context.ts';
import type { CronJob } from '../../core/engine/cron.ts';
import type { Json } from '../../core/engine/job.ts';
import { jobsByName, type Registry } from '../../core/engine/registry.ts';
import { ownJobs, siteJobs } from '../../core/installation/jobs.ts';
import { scheduledStarts } from '../../core/installation/scheduled-starts.ts';
import { openTemplates, readTemplates } from '../../core/mail/mail-templates.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { fixDeadline } from '../../modules/hypervisors/options/required-fixes.ts';
import { parseSite, type SiteSettings } from '../../modules/hypervisors/options/site.ts';
import type { FleetFile } from '../../modules/openstack/fleet/fleet-file.ts';

/** Options of a job, as they are written in the configuration. */
export type Options = Readonly<Record<string, Json>>;

export interface RehearsedSite {
  readonly timezone: string;
  /** See the setting `engine.concurrency`. */
  readonly concurrency: number;
  /** The standing rule and the required fixes, whose first deadline applies to the rehearsal's one kernel. */
  readonly deadlines: Pick<SiteSettings, 'patchWithinMs' | 'fixes'>;
  /** The example configuration, if it supplies the schedule of a job. */
  readonly example?: string;
  readonly jobs: Registry<Clients>;
  readonly schedules: readonly CronJob[];
  /** Placeholder addresses of the operators. */
  readonly operators: readonly string[];
  /** Further clients for the runs of a job, besides cloud and hosts. */
  readonly clientsOf: (job: string) => Pick<Clients, 'letter'> & Partial<Clients>;
}

export const DEFRAGMENT_JOB = 'defragment-hypervisors';
const EXAMPLE = fileURLToPath(new URL('../../../config/nightshift.example.yaml', import.meta.url));
const OPERATORS = ['operators@rehearsal.invalid'];

/**
 * `config`: a file that must exist; by default the usual locations are searched. A job without a schedule there uses
 * that of the example. Jobs that are not armed are rehearsed as if they were; if a job is armed for a scope, the scope
 * applies. Throws `ConfigError`, and `UserError` that lists the jobs that cannot be rehearsed.
 */
export async function readSite(config?: string, wanted?: readonly string[]): Promise<RehearsedSite> {
  const builtInJobs = await ownJobs();
  const [own, example] = await Promise.all([readSettingsOfJobs(config), readSettingsOfJobs(EXAMPLE)]);
  const jobsOfSite = own.jobsDir === undefined ? [] : await siteJobs(own.jobsDir);
  const jobs = new Map([...builtInJobs, ...jobsOfSite]);
  const settings = new Map(
    (wanted ?? usualJobs(own)).flatMap((name) => {
      const found = settingsOf(findJob(jobs, name).name, own, example);
      return found?.schedule === undefined ? [] : [[name, { ...found, schedule: found.schedule }] as const];
    }),
  );
  const unscheduled = (wanted ?? []).filter((name) => !settings.has(name));
  if (unscheduled.length > 0) {
    const file = own.file ?? 'the configuration';
    throw new UserError(
      `${formatList(unscheduled)} cannot be rehearsed without a schedule: set \`schedule\` in ${file}`,
    );
  }

  const timezone = own.file === undefined ? example.timezone : own.timezone;
  const templates = openTemplates(await readTemplates(own.mailTemplates), timezone);
  const scheduleOfJob = (job: string): JobSchedule => {
    const { armed, window, schedule, timezone: zone = timezone } = settings.get(job) ?? {};
    const times = window === undefined ? undefined : (own.windows[window] ?? example.windows[window]);
    return {
      armed: armed === undefined || armed === false ? true : armed,
      ...(window !== undefined && times !== undefined && { window: { name: window, times, zone: timezone } }),
      ...scheduledStarts(job, schedule, zone),
    };
  };
  const usesExample = [...settings.keys()].some((job) => own.jobs[job]?.schedule === undefined);
  const { text } = await readFirst({ path: config, env: process.env, cwd: process.cwd() });
  return {
    timezone,
    deadlines: parseSite(parseYaml(text).data, timezone),
    concurrency: own.engine.concurrency ?? Infinity,
    ...(usesExample && { example: EXAMPLE }),
    jobs,
    operators: OPERATORS,
    schedules: [...settings].map(([job, { schedule, timezone: zone = timezone, overlap, options }]) => ({
      job,
      cron: schedule,
      zone,
      overlap,
      catchUp: 'none',
      options,
      acting: true,
    })),
    clientsOf: (job) => {
      const { armed, window } = scheduleOfJob(job);
      return {
        letter: async (name, facts) => templates.write(name, facts),
        operators: OPERATORS,
        armed,
        optionsOf: (name) => settings.get(name)?.options ?? {},
        scheduleOf: scheduleOfJob,
        ...(window && { window }),
      };
    },
  };
}

/** A site that has configured its campaign and no defragmentation does not get that of the example. */
function usualJobs({ jobs }: JobSettings): string[] {
  const isConfigured = (job: string): boolean =>
    jobs[job]?.schedule !== undefined || Object.keys(jobs[job]?.options ?? {}).length > 0;
  return isConfigured(CAMPAIGN_JOB) && !isConfigured(DEFRAGMENT_JOB)
    ? [CAMPAIGN_JOB]
    : [DEFRAGMENT_JOB, CAMPAIGN_JOB];
}

export function scheduleOf({ schedules }: RehearsedSite, name: string): CronJob | undefined {
  return schedules.find(({ job }) => job === name);
}

/** The options that the site has set for the campaign. */
export function campaignOptionsOf(site: RehearsedSite): Options {
  return (scheduleOf(site, CAMPAIGN_JOB)?.options ?? {}) as Options;
}

/** Returns the site's earliest future deadline, assuming that a new kernel arrives at the time `from`. */
export function firstDeadline(
  { deadlines: { patchWithinMs = 0, fixes }, timezone }: RehearsedSite,
  from: number,
): number | undefined {
  const deadlines = [from + patchWithinMs, ...Object.values(fixes).map((fix) => fixDeadline(fix, timezone))];
  return deadlines.toSorted((a, b) => a - b).find((deadline) => deadline > from);
}

/** The same site with some options of the campaign replaced. */
export function withCampaignOptions(site: RehearsedSite, changes: Options): RehearsedSite {
  const options = { ...campaignOptionsOf(site), ...changes };
  return {
    ...site,
    schedules: site.schedules.map((one) => (one.job === CAMPAIGN_JOB ? { ...one, options } : one)),
    clientsOf: (job) => {
      const clients = site.clientsOf(job);
      const optionsOf = (name: string) =>
        name === CAMPAIGN_JOB ? options : (clients.optionsOf?.(name) ?? {});
      return { ...clients, optionsOf };
    },
  };
}

/** The aggregates for which the campaign is armed, if the fleet has none of them, as after an anonymised export. */
export function missingScope(site: RehearsedSite, { hypervisors }: FleetFile): readonly string[] | undefined {
  const { armed } = site.clientsOf(CAMPAIGN_JOB);
  if (typeof armed !== 'object' || !('aggregates' in armed)) return undefined;
  const isKnown = (name: string) => hypervisors.some(({ aggregates }) => aggregates.includes(name));
  return armed.aggregates.some(isKnown) ? undefined : armed.aggregates;
}

/** The same site with all jobs armed for the whole cloud. */
export function armedEverywhere(site: RehearsedSite): RehearsedSite {
  return {
    ...site,
    clientsOf: (job) => {
      const clients = site.clientsOf(job);
      return {
        ...clients,
        armed: true,
        scheduleOf: (name) => ({ ...clients.scheduleOf?.(name), armed: true }),
      };
    },
  };
}

/** The part of a configuration that concerns jobs. Its secrets are not read. */
export async function readSettingsOfJobs(path: string | undefined): Promise<JobSettings> {
  return readJobSettings({
    path,
    env: process.env,
    cwd: process.cwd(),
    jobs: jobsByName(await ownJobs()),
    siteJobs: async (folder) => jobsByName(await siteJobs(folder)),
  });
}

/** A job without a schedule uses that of the example, and the example's options unless the site sets any. */
function settingsOf(
  job: string,
  own: JobSettings,
  example: JobSettings,
): JobSettings['jobs'][string] | undefined {
  const [ofSite, ofExample] = [own.jobs[job], example.jobs[job]];
  if (ofSite?.schedule !== undefined || ofExample === undefined) return ofSite;
  const hasOwnOptions = ofSite !== undefined && Object.keys(ofSite.options).length > 0;
  return { ...ofExample, armed: ofSite?.armed ?? false, ...(hasOwnOptions && { options: ofSite.options }) };
}
