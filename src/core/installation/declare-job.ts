/**
 * The part of a built-in job that every command loads: all but its `run`. It is in jobs/declarations/, apart from the
 * job's own file, which imports hundreds of others.
 */
import type { z } from 'zod';
import type { Job } from '../engine/job.ts';

export type JobDeclaration<Schema extends z.ZodType = z.ZodType> = Omit<Job<Schema>, 'run'>;

export function declareJob<Schema extends z.ZodType>(job: JobDeclaration<Schema>): JobDeclaration<Schema> {
  return { readsAnyHost: true, ...job };
}
