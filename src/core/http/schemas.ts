/** Schemas of API requests, and of responses that extend the engine's records. The OpenAPI document uses them too. */
import { z } from 'zod';
import { Timestamp } from '../../common/record-type.ts';
import { START_FORMATS } from '../../common/time/parse-deadline.ts';
import { Attended, integerUpTo, QueryFlag } from '../actions/action.ts';
import type { JobHealth } from '../engine/open-failures.ts';
import { AnyJson, RunSchema, RunSummarySchema } from '../engine/runs/records.ts';
import { RUN_STATE_FILTERS } from '../engine/runs/runs.ts';

export const StartedRunSchema = RunSchema.extend({
  dryRunBecause: z.string().optional().describe('Why the run is a dry run. Absent if it may make changes'),
}).meta({ id: 'StartedRun' });

export const RunPageSchema = z
  .object({
    runs: z.array(RunSummarySchema).describe('The runs on this page, newest first'),
    next: z
      .string()
      .optional()
      .describe(
        'The cursor with which to request the next page. Absent on the last page. A page with few results is not necessarily the last page',
      ),
  })
  .meta({ id: 'RunPage' });

const SearchText = z.string().min(1).max(200).optional();

export const RunQuery = z.strictObject({
  job: z.string().min(1).optional(),
  state: z.enum(RUN_STATE_FILTERS).optional(),
  host: SearchText.describe('List only runs that have this host among their targets'),
  by: SearchText.describe('List only runs that this person or token has started'),
  option: SearchText.describe('List only runs with this option, such as `version=2.4`'),
  topLevel: QueryFlag.describe('Leave out child runs, which are runs that were started by another run'),
  limit: integerUpTo(200, 50),
  cursor: z
    .string()
    .optional()
    .describe('To get the next page of results, pass the `next` value that the previous page returned'),
});

export const NewRunBody = z
  .strictObject({
    options: z
      .record(z.string(), AnyJson)
      .default({})
      .describe('Options for the job, which override the configured options'),
    go: z
      .boolean()
      .default(false)
      .describe('Set to true to let the run make changes. By default, it is a dry run'),
    at: z
      .string()
      .max(100)
      .optional()
      .describe(`When to start the run, if not now: ${START_FORMATS}; in the time zone of the configuration`),
    attended: Attended,
  })
  .prefault({});

export const NewRunHeaders = z.looseObject({
  'idempotency-key': z
    .string()
    .regex(/^[\x21-\x7e]{1,200}$/)
    .optional()
    .describe(
      'A key that prevents duplicate runs. Requests with the same key and body within 24 hours start only one run',
    ),
});

/** `JobHealth` is a union, which clients see as one object. */
const HealthSchema = z
  .object({
    state: z.enum(['ok', 'failing']),
    since: Timestamp.optional().describe(
      'When the job started failing, or when it recovered. Absent if the job has never failed',
    ),
    failures: z.int().optional().describe('The number of failed runs since the job started failing'),
    run: z.string().optional().describe('The latest failed run'),
    error: z.string().optional(),
  } satisfies Record<keyof Extract<JobHealth, { state: 'failing' }>, z.ZodType>)
  .meta({
    id: 'Health',
    description: 'Whether the job is failing. Cancelled runs and manual dry runs do not count',
  });

export const JobSchema = z
  .object({
    name: z.string(),
    summary: z.string(),
    armed: z
      .union([
        z.boolean(),
        z.object({ aggregates: z.array(z.string()) }),
        z.object({ projects: z.array(z.string()) }),
      ])
      .describe('Where the job may make changes'),
    schedule: z.string().optional(),
    schedules: z
      .record(z.string(), z.object({ schedule: z.string(), options: z.record(z.string(), z.unknown()) }))
      .optional()
      .describe('Further schedules of the job, by name'),
    window: z.string().optional(),
    configured: z
      .record(z.string(), z.unknown())
      .describe('The options that are set for this job in the configuration'),
    options: z.record(z.string(), z.unknown()).describe("The JSON Schema of the job's options"),
    definition: z.string(),
    health: HealthSchema.optional().describe(
      'Whether the job is failing, and since when. Absent while Redis is not responding',
    ),
  })
  .meta({ id: 'Job' });

export const RunParams = z.object({ id: z.string() });
