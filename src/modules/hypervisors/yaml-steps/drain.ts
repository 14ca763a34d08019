/** Step type `drain`: maintenance of the target in a run of the job `drain-hypervisor`, whose end it waits for. */

import { z } from 'zod';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { DEADLINE_FORMATS, mayBeDeadline } from '../../../common/time/parse-deadline.ts';
import { wordsOf } from '../../../core/yaml-jobs/run-command.ts';
import { Command, Duration } from '../../../core/yaml-jobs/schemas.ts';
import {
  DONE,
  FallibleStepKeys,
  stepType,
  YamlStepFailure,
} from '../../../core/yaml-jobs/steps/step-type.ts';
import { fillKnown, fillString } from '../../../core/yaml-jobs/template.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { MaintenanceOptions } from '../options/maintenance-options.ts';

const Until = z.string().refine((text) => text.includes('{{') || mayBeDeadline(text), {
  error: `is not a valid time; write ${DEADLINE_FORMATS}`,
});

const WhileEmpty = z.strictObject({
  ssh: Command.describe('A command, as a list of arguments'),
  on: z.string().min(1).optional().describe('The host to run the command on instead of the hypervisor'),
  timeout: Duration.prefault('1h').describe('The time limit for the command'),
});

const Step = z.strictObject({
  drain: MaintenanceOptions.omit({
    hypervisor: true,
    commands: true,
    erases: true,
    from: true,
    by: true,
    maintenance: true,
    task: true,
  })
    .extend({
      until: Until.optional().describe(
        "When to enable the hypervisor again, as a time or a duration. By default, it is enabled when the step's commands have finished",
      ),
      whileEmpty: z
        .array(WhileEmpty)
        .default([])
        .describe(
          'Commands to run after the drain. Stopped servers refuse them, unless you set `moveStopped` to true or false',
        ),
    })
    .refine(({ until, whileEmpty }) => until !== undefined || whileEmpty.length > 0, {
      error: 'needs `until`, `whileEmpty` or both',
    })
    .describe('Drains the hypervisor, runs commands, and enables it again'),
  ...FallibleStepKeys,
});

/** The result of a dry run of the job that drains. */
const DrainPreview = z.object({ possible: z.boolean(), preview: z.string() });

export const drainStep = stepType({
  schema: Step,
  whyNotInCleanup: 'draining a hypervisor is disruptive',
  read: ({ drain: { whileEmpty, ...options } }) => ({
    says: [
      'drain the hypervisor',
      ...whileEmpty.map(({ ssh }) => `run \`${asTyped(ssh)}\``),
      ...(options.until === undefined ? [] : [`wait until ${options.until}`]),
      'check the hypervisor and return it to service',
    ].join(', '),
    effect: 'once',
    needsHost: true,
    usesChildRun: true,
    async preview({ ctx, key, values, host = '' }) {
      const fill = (template: string): string => fillKnown(template, values);
      const until = options.until && fill(options.until);
      const {
        result,
        state,
        error = state,
      } = await ctx.call(key, DRAIN_JOB, {
        ...options,
        hypervisor: host,
        reason: fill(options.reason),
        // An end that depends on an earlier step is taken to leave enough time.
        until: until?.includes('{{') ? '1w' : until,
        commands: whileEmpty.map(({ ssh }) => ({ run: ssh.map(fill) })),
        // The real run keeps to the window, whenever the dry run is made.
        outsideWindow: true,
      });
      const found = DrainPreview.safeParse(result).data;
      if (found === undefined) throw new YamlStepFailure(error);
      return { text: found.preview, isRefused: !found.possible };
    },
    async work({ ctx, key, values, host = '' }) {
      const fill = (template: string): string => fillString(template, values);
      const jobOptions = {
        ...options,
        hypervisor: host,
        reason: fill(options.reason),
        until: options.until && fill(options.until),
        commands: whileEmpty.map(({ ssh, on = host, timeout }) => ({
          run: wordsOf(ssh, values),
          on: fill(on),
          withinMinutes: timeout / 60_000,
        })),
      };
      const { id, state, error = state } = await ctx.call(key, DRAIN_JOB, jobOptions);
      if (state !== 'succeeded') throw new YamlStepFailure(`${error} (${id})`);
      return DONE;
    },
  }),
});
