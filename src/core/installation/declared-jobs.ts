/** The jobs that come with Nightshift, with only their declarations loaded. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { z } from 'zod';
import { once } from '../../common/once.ts';
import type { Clients } from '../context.ts';
import type { Job } from '../engine/job.ts';
import type { RegisteredJob } from '../engine/registry.ts';
import type { JobDeclaration } from './declare-job.ts';
import { jobNames, OWN_JOBS_FOLDER } from './job-names.ts';

type WholeJob = Job<z.ZodType, Clients>;
type DeclaredJob = RegisteredJob<Clients> & Required<Pick<RegisteredJob<Clients>, 'load'>>;

/** Unlike `import`, it can load a module at the moment at which somebody reads a property. */
const require = createRequire(import.meta.url);

/**
 * For commands, which mostly list, check and start jobs. The declaration of a job is loaded when `job` is first read,
 * and its steps when it is executed.
 */
export const declaredJobs = once(async (): Promise<ReadonlyMap<string, DeclaredJob>> => {
  const names = (await jobNames(undefined)).toSorted();
  return new Map(names.map((name) => [name, declaredJob(name)]));
});

function declaredJob(name: string): DeclaredJob {
  const file = join(OWN_JOBS_FOLDER, `${name}.ts`);
  const declarationFile = join(OWN_JOBS_FOLDER, 'declarations', `${name}.ts`);
  const load = async () => ((await import(pathToFileURL(file).href)) as { default: WholeJob }).default;
  let job: WholeJob | undefined;
  let digest: string | undefined;
  return {
    name,
    get job() {
      return (job ??= {
        ...(require(declarationFile) as { default: JobDeclaration }).default,
        run: async (ctx) => (await load()).run(ctx),
      });
    },
    get definition() {
      digest ??= hash('sha256', Buffer.concat([readFileSync(declarationFile), readFileSync(file)]));
      return `sha256:${digest}`;
    },
    load,
  };
}
