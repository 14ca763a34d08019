/** Step type `job`: starts a run of another job and waits for its end. */
import { z } from 'zod';
import type { Json } from '../engine/job.ts';
import { DONE, FallibleStepKeys, stepType, YamlStepFailure } from './step-type.ts';
import { fill } from './template.ts';

const Step = z.strictObject({
  job: z.strictObject({
    name: z.string().regex(/^[a-z][a-z0-9-]*$/, { error: 'is not a valid job name' }),
    options: z.record(z.string(), z.json()).default({}),
  }),
  ...FallibleStepKeys,
});

export const job = stepType({
  schema: Step,
  whyNotInCleanup: 'cleanup cannot start other runs',
  read: ({ job: { name, options } }) => ({
    says: `run ${name}${Object.keys(options).length === 0 ? '' : ` with ${JSON.stringify(options)}`}`,
    effect: 'idempotent',
    needsHost: false,
    usesChildRun: true,
    async work({ ctx, key, values }) {
      const { id, state, error } = await ctx.call(key, name, fill(options as Json, values));
      if (state !== 'succeeded')
        throw new YamlStepFailure(`${id} has ${state}${error === undefined ? '' : `: ${error}`}`);
      return DONE;
    },
  }),
});
