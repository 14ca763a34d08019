/** Schema of the section `jobs`: when each job runs, where it may act, and its options. */

import { z } from 'zod';
import { asMeant } from '../../../common/as-meant.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { cronFault } from '../../../common/time/cron.ts';
import { didYouMeanMessage, quoteValue, unknownKeys } from '../../../common/validation-messages.ts';
import type { Json } from '../../engine/job.ts';
import * as form from '../forms.ts';
import { type ConfiguredSchedule, listSchedules } from '../job-schedules.ts';
import { optionFaults } from '../options.ts';
import type { SchemaContext } from '../schema-context.ts';
import { Positive, text } from '../schema-parts.ts';

const Armed = z.union(
  [
    z.boolean(),
    z.strictObject({
      aggregates: z
        .array(z.string())
        .min(1)
        .describe('The job may change only hypervisors in these aggregates'),
    }),
    z.strictObject({
      projects: z
        .array(z.string())
        .min(1)
        .describe('The job may affect only servers in these projects, given by name or ID'),
    }),
  ],
  {
    error: ({ input }) =>
      `${quoteValue(input)} is not one of true, false, { aggregates: [name, …] }, { projects: [name, …] }`,
  },
);

/** The keys that are the same for all jobs. Making them again for each job would delay every command. */
export const SHARED_KEYS = {
  armed: Armed.default(false).describe(
    'Whether the job may make changes: `true`, `false`, or only within `{ aggregates: [NAME, …] }` or `{ projects: [NAME, …] }`',
  ),
  schedule: text(cronFault)
    .optional()
    .describe(
      'When to start the job, as a cron expression such as "30 22 * * mon-thu" or @daily. In addition, `L` is the last day of the month, `fri#3` is its third Friday, and `friL` is its last Friday',
    ),
  timezone: text(form.zoneFault)
    .optional()
    .describe('The time zone of the schedules of this job, instead of the top-level `timezone`'),
  overlap: z
    .enum(['skip', 'queue'])
    .default('skip')
    .describe(
      'What to do if a scheduled run is due while the previous run has not ended: `skip` the new run, or `queue` it',
    ),
  catchUp: z
    .enum(['window', 'none', 'last'])
    .default('window')
    .describe(
      'What to do about scheduled runs that were missed because no daemon was able to start them: `window` starts the most recent one if it was due in the maintenance window that is still open, `last` starts it at any time, and `none` skips them all',
    ),
  longWaitHours: Positive.default(24).describe(
    'Alert the operators once if a run has been waiting for this many hours and it is not known when the wait will end',
  ),
  keepSuccessfulRuns: z
    .int()
    .min(10)
    .optional()
    .describe('How many successful runs of this job are kept, instead of `keep.successfulRuns`'),
  hidden: z
    .boolean()
    .optional()
    .describe(
      'Hide the job from `nightshift jobs` and from the list in the web console. It can still be started',
    ),
};

const JsonValue: z.ZodType<Json> = z.json();

export type JobConfig = RecordOf<ReturnType<typeof jobSchema>>;

/** An entry for every existing job, including those that the file does not mention. */
export function jobsSchema({
  jobs,
  configuredJobs = Object.keys(jobs),
  windows,
}: SchemaContext): z.ZodType<Readonly<Record<string, JobConfig>>, object> {
  const defaults = jobSchema(z.unknown());
  const entries = Object.entries(jobs).map(([name, job]) => [
    name,
    configuredJobs.includes(name) ? jobSchema(job.options, windows) : defaults,
  ]);
  return z.strictObject(Object.fromEntries(entries) as Record<string, z.ZodType<JobConfig>>, {
    error: unknownKeys('job'),
  });
}

/** Without `windows`, any name of a window is accepted. */
export function jobSchema(options: z.ZodType, windows?: readonly string[]) {
  const { armed, schedule, ...others } = SHARED_KEYS;
  const configured = configuredOptionsSchema(options).prefault({});
  const windowFault = (name: string) =>
    windows === undefined || windows.includes(name) ? undefined : didYouMeanMessage('window', name, windows);
  return z
    .strictObject({
      armed,
      schedule,
      schedules: z
        .record(
          z.string().regex(/^[a-z][a-z\d-]{0,39}$/),
          z.strictObject({
            schedule: text(cronFault).describe(
              'When to start the job with these options, as a cron expression',
            ),
            options: configured.describe(
              "Options for the runs of this schedule, on top of the job's `options`",
            ),
          }),
        )
        .optional()
        .describe(
          'Further schedules with their own options, under names that consist of lower-case letters, digits and hyphens',
        ),
      ...others,
      window: text(windowFault)
        .optional()
        .describe('The name of the maintenance window in which the job may make changes'),
      options: configured.describe(
        'The options for every run of this job. `nightshift jobs NAME` lists the options of a job',
      ),
    })
    .superRefine((job, ctx) => {
      for (const one of listSchedules(job)) requireOptions(options, one, ctx);
    })
    .prefault({});
}

/** Nobody can give a scheduled run the options that the configuration lacks. */
function requireOptions(
  options: z.ZodType,
  { name: schedule, options: configured }: ConfiguredSchedule,
  ctx: z.RefinementCtx,
): void {
  const names = new Set(optionFaults(options, configured).flatMap(({ path }) => path.slice(0, 1)));
  for (const name of [...names].filter((candidate) => !Object.hasOwn(configured, candidate)))
    ctx.addIssue({
      code: 'custom',
      path: schedule === undefined ? ['schedule'] : ['schedules', schedule],
      message: `every scheduled run would fail, because the required option ${String(name)} has no value; set it under \`options\``,
    });
}

/** Options of a job. Required ones may be missing, because they can still be given when a run is started. */
export function configuredOptionsSchema(options: z.ZodType) {
  return z
    .record(z.string(), JsonValue)
    .overwrite((configured) => asMeant(options, configured))
    .superRefine((configured, ctx) => {
      const faults = optionFaults(options, configured).filter(
        ({ path: [name] }) => name === undefined || Object.hasOwn(configured, name),
      );
      for (const { path, message } of faults) ctx.addIssue({ code: 'custom', path: [...path], message });
    });
}
