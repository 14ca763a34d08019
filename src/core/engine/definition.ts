/**
 * Chooses the job definition with which a run continues: the stored definition that the run started with, or the
 * current definition if it is compatible with the run.
 */

import type { Redis } from 'ioredis';
import type { z } from 'zod';
import { messageOf } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { AcquiredRun } from './execution/acquired-run.ts';
import { unknownPartOf } from './execution/journal.ts';
import type { Job, Json } from './job.ts';
import type { Registry } from './registry.ts';
import { restoreOptions } from './runs/run-options.ts';

/** Creates a job from a stored definition. Throws if this version cannot read it. */
export type Revive<Clients> = (source: string) => Job<z.ZodType, Clients> | Promise<Job<z.ZodType, Clients>>;

/** How a run continues in this process. */
export interface Continuation<Clients> {
  readonly job: Job<z.ZodType, Clients>;
  /** Digest of that definition. */
  readonly definition: string;
  /** Input for the job's schema. */
  readonly options: Json;
  /** The journal may contain steps of another version of the job. */
  readonly changed: boolean;
}

/** What this process lacks to continue a run; completes the sentence "waits for …". */
type Lack = { readonly lacks: string };

interface JobSources<Clients> {
  readonly jobs: Registry<Clients>;
  readonly revive: Revive<Clients> | undefined;
  readonly redis: Redis;
  readonly prefix: string;
}

export async function continuationOf<Clients>(
  run: AcquiredRun,
  from: JobSources<Clients>,
): Promise<Continuation<Clients> | Lack> {
  for (const [key, record] of run.journal) {
    const unknown = unknownPartOf(record);
    if (unknown !== undefined)
      return { lacks: `a newer version of Nightshift that supports ${unknown} of step "${key}"` };
  }
  const found = await resolveJob(run, from);
  if ('lacks' in found) return found;
  if ((found.job.version ?? 1) < run.jobVersion)
    return { lacks: `a daemon with version ${run.jobVersion} of the job "${run.job}"` };
  const changed = run.jobChanged || found.definition !== run.definition;
  const restored = restoreOptions(found.job, run.options, run.defaults);
  if ('options' in restored) return { ...found, ...restored, changed };
  // Options that never fitted the job, such as those of an incomplete schedule, make the run fail.
  if (!changed && (run.journal.size === 0 || found.job.options.safeParse(run.options).success))
    return { ...found, options: run.options, changed };
  return {
    lacks: `a version of "${run.job}" that accepts its options (${restored.misfit}). Restore the job, or convert them in its upgradeOptions`,
  };
}

/** A hash that stores each definition once, by its digest. */
export function definitionsKey(prefix: string): string {
  return `${prefix}:definitions`;
}

/** A run with a stored definition continues with it, even if the file has changed since. */
async function resolveJob<Clients>(
  { job: name, definition }: AcquiredRun,
  from: JobSources<Clients>,
): Promise<Pick<Continuation<Clients>, 'job' | 'definition'> | Lack> {
  const registered = from.jobs.get(name);
  if (registered?.definition === definition) return registered;
  const source = await from.redis.hget(definitionsKey(from.prefix), definition);
  try {
    if (source !== null && from.revive !== undefined) return { job: await from.revive(source), definition };
  } catch (error) {
    return {
      lacks: joinClauses(
        'a version of Nightshift that can read the job definition that the run started with',
        messageOf(error),
      ),
    };
  }
  if (registered === undefined) return { lacks: `a daemon that has the job "${name}"` };
  if (registered.source === undefined) return registered;
  return {
    lacks: `the definition of "${name}" that the run started with (${definition}), which is missing from Redis`,
  };
}
