/**
 * What a daemon has learnt from loading the built-in jobs. Loading them takes as long as all the rest of `status`,
 * which needs only their titles, and their verdict on the configured options.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { PermanentError } from '../../common/errors.ts';
import { fingerprint } from '../../common/fingerprint.ts';
import type { Clients } from '../context.ts';
import type { RegisteredJob, Registry } from '../engine/registry.ts';
import { version } from '../engine/version.ts';
import { ownJobs } from './jobs.ts';

const FILE = 'checked-jobs.json';

const CheckedJobs = z.object({
  /** Stands for the version of Nightshift, and the configuration that its jobs have accepted. */
  checked: z.string(),
  jobs: z.array(z.object({ name: z.string(), title: z.string().optional(), summary: z.string() })),
});
type CheckedJobs = z.output<typeof CheckedJobs>;

function fingerprintCheck(configText: string): string {
  return fingerprint(`${version()}\n${configText}`);
}

/** `configText` must have been validated. */
export async function keepCheckedJobs(stateDir: string, configText: string): Promise<void> {
  const jobs = [...(await ownJobs())].map(([name, { job }]) => ({
    name,
    title: job.title,
    summary: job.summary,
  }));
  const kept: CheckedJobs = { checked: fingerprintCheck(configText), jobs };
  const next = join(stateDir, `${FILE}.${process.pid}`);
  await writeFile(next, JSON.stringify(kept), { mode: 0o600 });
  await rename(next, join(stateDir, FILE));
}

/**
 * Placeholders for the built-in jobs, which accept any options and cannot run. Undefined unless a daemon of this
 * version has accepted exactly this configuration.
 */
export async function readCheckedJobs(
  stateDir: string,
  configText: string,
): Promise<Registry<Clients> | undefined> {
  const kept = await readFile(join(stateDir, FILE), 'utf8')
    .then((text) => CheckedJobs.parse(JSON.parse(text)))
    .catch(() => undefined);
  if (kept?.checked !== fingerprintCheck(configText)) return undefined;
  return new Map(kept.jobs.map((job) => [job.name, placeholderFor(job)]));
}

function placeholderFor({ name, ...texts }: CheckedJobs['jobs'][number]): RegisteredJob<Clients> {
  const run = () => Promise.reject(new PermanentError(`this command has not loaded the job ${name}`));
  return { name, job: { ...texts, options: z.record(z.string(), z.json()), run }, definition: 'not loaded' };
}
