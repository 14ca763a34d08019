/** Loads jobs: those that come with Nightshift, and the site's own in TypeScript or YAML. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { PermanentError, readingFault } from '../../common/errors.ts';
import { decodeText } from '../../common/text/decode-text.ts';
import type { Fault } from '../../common/validation-messages.ts';
import { JobFilesError } from '../config/job-files.ts';
import type { Clients } from '../context.ts';
import { JobsNotLoaded, loadJobs, type RegisteredJob, type Registry } from '../engine/registry.ts';
import { siteModuleUrl } from '../engine/site-modules.ts';
import type { YamlJob } from '../yaml-jobs/yaml-job.ts';
import { type BrokenJob, standInsFor } from './broken-jobs.ts';
import { declaredJobs } from './declared-jobs.ts';
import { adviseOnForeignFile } from './foreign-job-files.ts';
import { withSiteJobGuards } from './site-job-guards.ts';

export interface JobFolder {
  /** Includes a stand-in for each broken job. */
  readonly jobs: Registry<Clients>;
  readonly broken: readonly BrokenJob[];
  /** What is allowed in the files, but probably not meant. */
  readonly warnings: readonly Fault[];
}

/** The jobs that come with Nightshift, with all their steps. A daemon loads them before it holds any lease. */
export async function ownJobs(): Promise<Registry<Clients>> {
  const declared = [...(await declaredJobs()).values()];
  return toRegistry(
    await Promise.all(
      declared.map(async ({ name, definition, load }) => ({ name, definition, job: await load() })),
    ),
  );
}

/** The jobs in a site's folder. Rejects with `JobFilesError`, which has the valid jobs, if files are invalid. */
export async function siteJobs(folder: string): Promise<Registry<Clients>> {
  return withoutFaults(await readSiteFolder(folder));
}

/** Rejects if a job has the name of a shipped one, because its settings would arm that job. */
export async function readSiteFolder(folder: string): Promise<JobFolder> {
  const ours = await declaredJobs();
  const theirs = await loadFolder(folder, ours);
  const taken = [...theirs.jobs.keys()].find((name) => ours.has(name));
  if (taken === undefined) return theirs;
  const file = join(folder, `${taken}.${(await readdir(folder)).includes(`${taken}.ts`) ? 'ts' : 'yaml'}`);
  throw new PermanentError(`${file} has the same name as a built-in job; rename it`);
}

function withoutFaults({ jobs, broken }: JobFolder): Registry<Clients> {
  if (broken.length === 0) return jobs;
  throw new JobFilesError(
    broken.flatMap(({ faults }) => faults),
    Object.fromEntries([...jobs].map(([name, { job }]) => [name, job])),
  );
}

/** `others` are the jobs outside the folder that its jobs may call. */
async function loadFolder(folder: string, others: Registry<Clients>): Promise<JobFolder> {
  try {
    const scripts = await loadScripts(folder);
    const files = (await readdir(folder)).filter((file) => /\.ya?ml$/.test(file)).toSorted();
    const read = await Promise.all(files.map((file) => loadYamlJob(join(folder, file), scripts.jobs)));
    const loaded = read.flatMap((one) => ('faults' in one ? [] : [one]));
    const unreadable = [
      ...[...scripts.reasons].map(([name, message]) => ({ name, faults: [{ path: ['jobsDir'], message }] })),
      ...read.flatMap((one) => ('faults' in one ? [one] : [])),
    ];
    const guarded = scripts.jobs.values().map(withSiteJobGuards);
    const jobs = [...standInsFor(unreadable), ...guarded, ...loaded.map(({ job }) => job)];
    const callable = new Map([...others, ...toRegistry(jobs)]);
    const badCallers = loaded
      .map(({ job, checkCalls }) => ({ name: job.name, faults: checkCalls(callable) }))
      .filter(({ faults }) => faults.length > 0);
    return {
      jobs: toRegistry([...jobs, ...standInsFor(badCallers)]),
      broken: [...unreadable, ...badCallers],
      warnings: loaded.flatMap(({ warnings }) => warnings),
    };
  } catch (error) {
    if (error instanceof Error && 'syscall' in error && error.syscall === 'scandir')
      throw new PermanentError(`${folder} ${readingFault(error)}`, { cause: error });
    throw error;
  }
}

/** Of jobs with the same name, the last one counts. */
function toRegistry(jobs: readonly RegisteredJob<Clients>[]): Registry<Clients> {
  return new Map(jobs.map((job) => [job.name, job]));
}

/** The TypeScript jobs in the folder, and why others cannot be loaded. */
async function loadScripts(folder: string): Promise<Pick<JobsNotLoaded<Clients>, 'jobs' | 'reasons'>> {
  try {
    return {
      jobs: await loadJobs<Clients>(folder, siteModuleUrl),
      reasons: new Map(),
    };
  } catch (error) {
    if (error instanceof JobsNotLoaded) return error as JobsNotLoaded<Clients>;
    throw error;
  }
}

async function loadYamlJob(
  file: string,
  scripts: Registry<Clients>,
): Promise<
  ({ readonly job: RegisteredJob<Clients> } & Pick<YamlJob, 'warnings' | 'checkCalls'>) | BrokenJob
> {
  const name = basename(file).replace(/\.ya?ml$/, '');
  const fault = (message: string) => ({ name, faults: [{ file, path: [], message }] });
  const inFile = (faults: readonly Fault[]) => faults.map((one) => ({ ...one, file }));
  const advice = await adviseOnForeignFile(file);
  if (advice !== undefined) return fault(advice);
  if (!/^[a-z][a-z0-9-]*\.yaml$/.test(basename(file)))
    return fault(
      'the file name of a job may contain only lower-case letters, digits and hyphens, and must end in .yaml',
    );
  if (scripts.has(name))
    return fault(`${name}.ts in the same folder defines a job with this name; rename one of them`);
  const text = await readFile(file)
    .then(decodeText)
    .catch((error: unknown) => ({ why: readingFault(error) }));
  if (typeof text !== 'string') return fault(`the file ${text.why}`);
  const { readYamlJob } = await import('../yaml-jobs/yaml-job.ts');
  const read = readYamlJob(name, text, (path, exactly) => {
    const content = readFileSync(resolve(dirname(file), path));
    return exactly
      ? new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content)
      : decodeText(content);
  });
  if ('faults' in read) return { name, faults: inFile(read.faults) };
  const { job, source, warnings, checkCalls } = read;
  const definition = `sha256:${createHash('sha256').update(source).digest('hex')}`;
  return {
    job: { name, job, source, definition },
    warnings: inFile(warnings),
    checkCalls: (jobs) => inFile(checkCalls(jobs)),
  };
}
