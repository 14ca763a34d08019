/** The jobs that come with Nightshift, with only their declarations loaded. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { z } from 'zod';
import { once } from '../../common/once.ts';
import type { Clients } from '../context.ts';
import type { Job } from '../engine/job.ts';
import type { RegisteredJob } from '../engine/registry.ts';
import type { JobDeclaration } from './declare-job.ts';
import { jobNames, OWN_JOBS_FOLDER } from './job-names.ts';

type DeclaredJob = RegisteredJob<Clients> & Required<Pick<RegisteredJob<Clients>, 'load'>>;

/** For commands, which mostly list, check and start jobs. The steps of a job are loaded when it is executed. */
export const declaredJobs = once(async (): Promise<ReadonlyMap<string, DeclaredJob>> => {
  const names = (await jobNames(undefined)).toSorted();
  return new Map(await Promise.all(names.map(async (name) => [name, await declaredJob(name)] as const)));
});

async function declaredJob(name: string): Promise<DeclaredJob> {
  const file = join(OWN_JOBS_FOLDER, `${name}.ts`);
  const declarationFile = join(OWN_JOBS_FOLDER, 'declarations', `${name}.ts`);
  const declaration = await importDefault<JobDeclaration>(declarationFile);
  const load = () => importDefault<Job<z.ZodType, Clients>>(file);
  const digest = createHash('sha256').update(readFileSync(declarationFile)).update(readFileSync(file));
  return {
    name,
    job: { ...declaration, run: async (ctx) => (await load()).run(ctx) },
    definition: `sha256:${digest.digest('hex')}`,
    load,
  };
}

async function importDefault<Value>(file: string): Promise<Value> {
  return ((await import(pathToFileURL(file).href)) as { default: Value }).default;
}
