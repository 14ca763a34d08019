/** Reads and validates the configuration together with all available jobs. */

import { JobFilesError } from '../config/job-files.ts';
import { type Config, type ConfigOptions, readConfig } from '../config/read-config.ts';
import type { SchemaContext } from '../config/schema-context.ts';
import type { Clients } from '../context.ts';
import { jobsByName, type Registry } from '../engine/registry.ts';
import { type BrokenJob, formatBrokenJob, missingJobs, withStandIns } from './broken-jobs.ts';
import { declaredJobs } from './declared-jobs.ts';
import { describeIgnoredFiles } from './foreign-job-files.ts';
import { readSiteFolder, siteJobs } from './jobs.ts';

interface CheckOptions extends Pick<ConfigOptions, 'forDaemon' | 'text'> {
  /** Faults in the site's job files, and missing files, disable these jobs, and become notes. */
  readonly allowBrokenJobs?: boolean;
  /** Default: those that come with Nightshift. */
  readonly builtInJobs?: Registry<Clients> | undefined;
}

/** Reads and checks the configuration without starting anything. Throws `ConfigError` with all errors. */
export async function checkConfig(path?: string, options?: CheckOptions): Promise<Config> {
  return (await readConfigWithJobs(path, options)).config;
}

/** Like `checkConfig`, and also returns the site's own jobs, against which the configuration was checked. */
export async function readConfigWithJobs(
  path?: string,
  { forDaemon = false, allowBrokenJobs = false, text, builtInJobs }: CheckOptions = {},
): Promise<{ readonly config: Config; readonly jobsOfSite: Registry<Clients> }> {
  let jobsOfSite: Registry<Clients> = new Map();
  const jobs = readOnDemand(builtInJobs ?? (await declaredJobs()));
  let brokenJobs: readonly BrokenJob[] = [];
  const config = await readConfig({
    path,
    forDaemon,
    text,
    env: process.env,
    cwd: process.cwd(),
    jobs,
    async siteJobs(folder, configured) {
      if (!allowBrokenJobs) {
        jobsOfSite = await siteJobs(folder);
        return jobsByName(jobsOfSite);
      }
      const read = await readSiteFolder(folder);
      const missing = missingJobs(configured, {
        folder,
        shipped: Object.keys(jobs),
        own: [...read.jobs.keys()],
      });
      brokenJobs = [...read.broken, ...missing];
      jobsOfSite = withStandIns(read.jobs, missing);
      return jobsByName(jobsOfSite);
    },
  });
  const ignored = config.jobsDir === undefined ? [] : await describeIgnoredFiles(config.jobsDir);
  const notes = [...(config.notes ?? []), ...ignored, ...brokenJobs.map(formatBrokenJob)];
  return {
    config: { ...config, ...(notes.length > 0 && { notes }), ...(brokenJobs.length > 0 && { brokenJobs }) },
    jobsOfSite,
  };
}

/** Leaves a job unloaded until the configuration needs to know more than its name. */
function readOnDemand(jobs: Registry<Clients>): SchemaContext['jobs'] {
  const known = jobs.values().map((one) => {
    const job = {
      get options() {
        return one.job.options;
      },
      get restricted() {
        return one.job.restricted === true;
      },
    };
    return [one.name, job] as const;
  });
  return Object.fromEntries(known);
}

/** All available jobs. Jobs of the site that cannot be loaded are included by name. */
export async function availableJobs(jobsDir: string | undefined): Promise<SchemaContext['jobs']> {
  const ours = jobsByName(await declaredJobs());
  try {
    return { ...ours, ...(jobsDir !== undefined && jobsByName(await siteJobs(jobsDir))) };
  } catch (error) {
    return { ...ours, ...(error instanceof JobFilesError && error.jobs) };
  }
}
