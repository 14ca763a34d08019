/** Schemas of requests, and of responses that are more than a record of the engine. They also give the OpenAPI document. */
import { z } from 'zod';
import { Timestamp } from '../common/record-type.ts';
import type { JobHealth } from '../engine/alerts.ts';
import {
  AnyJson,
  HeldSchedulesSchema,
  InstantSchema,
  RUN_STATES,
  RunSchema,
  RunSummarySchema,
  ScheduleFaultSchema,
} from '../engine/records.ts';
import { integerUpTo } from '../operator-actions/action.ts';

export const StartedRunSchema = RunSchema.extend({
  dryRunBecause: z.string().optional().describe('Why it is a dry run, if it is one'),
}).meta({ id: 'StartedRun' });

export const RunPageSchema = z
  .object({
    runs: z.array(RunSummarySchema).describe('Newest first'),
    next: z
      .string()
      .optional()
      .describe(
        'Cursor of the next page; missing on the last page. A short page is not necessarily the last',
      ),
  })
  .meta({ id: 'RunPage' });

export const RunQuery = z.strictObject({
  job: z.string().min(1).optional(),
  state: z.enum(RUN_STATES).optional(),
  limit: integerUpTo(200, 50),
  cursor: z.string().optional().describe('`next` of the previous page'),
});

export const NewRunBody = z
  .strictObject({
    options: z
      .record(z.string(), AnyJson)
      .default({})
      .describe('Options of the job; they override those of the configuration'),
    go: z.boolean().default(false).describe('True: the run may make changes. Default: a dry run'),
  })
  .prefault({});

export const NewRunHeaders = z.looseObject({
  'idempotency-key': z
    .string()
    .regex(/^[\x21-\x7e]{1,200}$/)
    .optional()
    .describe('Requests with the same key and body within 24 hours start only one run'),
});

/** `JobHealth` is a union, which clients see as one object. */
const HealthSchema = z
  .object({
    state: z.enum(['ok', 'failing']),
    since: Timestamp.optional().describe('Missing if the job has never failed'),
    failures: z.int().optional().describe('Failed runs since then'),
    run: z.string().optional().describe('The latest failed run'),
    error: z.string().optional(),
  } satisfies Record<keyof Extract<JobHealth, { state: 'failing' }>, z.ZodType>)
  .meta({ id: 'Health', description: 'Whether the latest relevant run of the job failed' });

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
    window: z.string().optional(),
    configured: z.record(z.string(), z.unknown()).describe('Options set in the configuration'),
    options: z.record(z.string(), z.unknown()).describe('JSON Schema of the options'),
    definition: z.string(),
    health: HealthSchema.optional().describe('Missing while Redis does not respond'),
  })
  .meta({ id: 'Job' });

export const ScheduleFaults = z
  .array(ScheduleFaultSchema)
  .describe('Jobs that are not started by their schedule, because the schedule is not valid');

export const ScheduleSchema = z
  .object({
    ahead: z.array(InstantSchema).describe('Upcoming runs of each job, soonest first'),
    past: z.array(InstantSchema).describe('Outcome of the latest scheduled runs, newest first'),
    held: z.array(HeldSchedulesSchema).describe('Daemons that have paused their schedules'),
    scheduleFaults: ScheduleFaults.optional(),
  })
  .meta({ id: 'Schedule' });

export const ScheduleQuery = z.strictObject({
  next: integerUpTo(100, 3).describe('Number of upcoming runs per job'),
  limit: integerUpTo(1000, 50).describe('Number of past runs'),
});

export const RunParams = z.object({ id: z.string() });
