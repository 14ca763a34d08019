/** JSON Schemas for editors. They cover keys and types; `check-config` finds the other faults. */
import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { readFirst, valueIn } from '../config/read-config.ts';
import { configSchema } from '../config/schema.ts';
import { parseYaml } from '../config/yaml.ts';
import { OPTION_TYPES } from '../yaml-jobs/options.ts';
import { JobFile } from '../yaml-jobs/read-definition.ts';
import { STEP_TYPES } from '../yaml-jobs/steps/step-types.ts';
import { targetsSchema } from '../yaml-jobs/targets/targets.ts';
import { availableJobs } from './check-config.ts';

type JsonSchema = z.core.JSONSchema.BaseSchema;

const STEPS = { type: 'array', items: { $ref: '#/definitions/step' } } as const;
const HANDLER = {
  type: 'object',
  properties: {
    steps: { ...STEPS, description: 'The steps to run if this step fails' },
    continue: {
      type: 'boolean',
      description:
        'If true, the job continues after a failed step as long as the steps that handle the failure succeed',
    },
  },
  required: ['steps'],
  additionalProperties: false,
};

/** Draft 7 is what editors support best. */
function convert(schema: z.ZodType): JsonSchema {
  return z.toJSONSchema(schema, {
    target: 'draft-7',
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      // The text of a script or a copy may come from a file.
      if (jsonSchema.required !== undefined)
        jsonSchema.required = jsonSchema.required.filter((key) => key !== 'text');
      // A value that is prepared before it is checked has short forms, which the result does not describe.
      const { def } = zodSchema._zod;
      if (def.type !== 'pipe' || def.in._zod.def.type !== 'transform') return;
      const long = { ...jsonSchema };
      for (const key of Object.keys(jsonSchema)) delete jsonSchema[key];
      jsonSchema.anyOf = [long, { not: { type: long.type ?? 'null' } }];
    },
  });
}

export function jobJsonSchema(): object {
  const about = (key: keyof typeof JobFile.shape) => JobFile.shape[key].description ?? '';
  const stepsOf = (key: keyof typeof JobFile.shape) => ({ ...STEPS, description: about(key) });
  const {
    definitions,
    properties = {},
    ...schema
  } = convert(
    JobFile.extend({
      options: z
        .record(z.string(), z.union(Object.values(OPTION_TYPES)))
        .optional()
        .describe(about('options')),
      targets: z
        .union(['hypervisors', 'hosts', 'servers'].map(targetsSchema))
        .optional()
        .describe(about('targets')),
      steps: z.union(Object.values(STEP_TYPES).map((type) => type.schema)),
    }),
  ) as JsonSchema & { definitions?: object };
  const types = ((properties.steps as JsonSchema).anyOf ?? []).map((type) => {
    const onError = type.properties?.onError;
    return onError === undefined
      ? type
      : { ...type, properties: { ...type.properties, onError: { anyOf: [onError, HANDLER] } } };
  });
  return {
    ...schema,
    properties: {
      ...properties,
      steps: stepsOf('steps'),
      onError: stepsOf('onError'),
      finally: stepsOf('finally'),
    },
    definitions: { ...definitions, step: { anyOf: types } },
  };
}

/** Works even if the configuration has faults. */
export async function configJsonSchema(path: string | undefined): Promise<object> {
  const { file = 'nightshift.yaml', text } = await readFirst({ path, env: process.env, cwd: process.cwd() });
  const jobsDir = valueIn(parseYaml(text).data, 'jobsDir');
  const jobs = await availableJobs(typeof jobsDir === 'string' ? resolve(dirname(file), jobsDir) : undefined);
  return convert(await configSchema({ jobs, windows: [], env: {}, cwd: dirname(file) }));
}
