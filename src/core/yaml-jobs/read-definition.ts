/** Parses and validates the definition of a YAML job. Reports all errors at once. */

import { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import {
  didYouMeanMessage,
  type Fault,
  formatPath,
  issuesOf,
  quoteValue,
  zodMessage,
} from '../../common/validation-messages.ts';
import { commandFaults, orderFaults } from './check.ts';
import { jobTemplateFaults } from './check-templates.ts';
import type { Definition } from './definition.ts';
import { OPTION_TYPES, type Option, OUTSIDE_WINDOW, optionFault } from './options.ts';
import { mappingOf, rawStepsOf, type StepList, templatesOf } from './raw-steps.ts';
import { readSteps } from './read-steps.ts';
import { Duration } from './schemas.ts';
import { targetsSchema } from './targets/targets.ts';
import { namesUnder } from './template.ts';

const Line = z
  .string()
  .min(1)
  .regex(/^[^\r\n]*$/, { error: 'must be a single line' });
const List = z.array(z.unknown());

/** Keys that users may expect in a job file, but that belong in the configuration. */
const SITE_SETTINGS = ['schedule', 'timezone', 'armed', 'window'];

export const JobFile = z.strictObject({
  title: Line.optional().describe('A short name for the job in the web console'),
  summary: Line.describe('One sentence that says what the job does'),
  options: z
    .record(z.string(), z.unknown())
    .default({})
    .describe('The options that users can set when they start the job, by name'),
  targets: z
    .unknown()
    .optional()
    .describe('The machines to run the steps on. If omitted, the steps run once'),
  timeout: Duration.optional().describe('The time limit for a whole run, such as 2h'),
  overlap: z
    .enum(['allow', 'queue', 'refuse'])
    .default('allow')
    .describe(
      'What happens if the job is started while an earlier run that makes changes has not finished: both runs proceed (allow), the new run waits (queue), or the new run is rejected (refuse)',
    ),
  workDir: z
    .string()
    .regex(/^\w[\w.-]{0,99}$/, {
      error: 'must be a name such as reports, not a path; for a path, set `cwd` in the step',
    })
    .optional()
    .describe(
      "Steps on the daemon's machine start in the folder work/NAME of the state directory, instead of in jobsDir. Jobs that give the same name share the folder",
    ),
  restricted: z
    .boolean()
    .default(false)
    .describe(
      'If true, the job can be started only by users whose permission lists it by name, and the audit log records its options',
    ),
  alerts: z
    .boolean()
    .default(true)
    .describe(
      'If false, a failed run sends no alert and needs no attention. A run that waits for a decision still does',
    ),
  keepGoing: z
    .boolean()
    .default(false)
    .describe('If true, the next step runs after a failed step, and the run fails at the end'),
  mayDoNothing: z
    .boolean()
    .default(false)
    .describe(
      'If true, the run succeeds even if it has no targets to run on, or if every step fails under `onError: continue`',
    ),
  readsAnyHost: z
    .boolean()
    .default(false)
    .describe('If true, `read` steps and waits may use hosts that the job is not armed for'),
  includeHeldHosts: z
    .boolean()
    .default(false)
    .describe(
      'If true, the job also changes hypervisors that are claimed, or shut down for an outage. Set it for a backup, for example',
    ),
  steps: List.min(1).describe('The steps of the job, in order'),
  onError: List.default([]).describe(
    'Cleanup steps that run after the job has failed on a target machine, or after the run has failed',
  ),
  finally: List.default([]).describe('Cleanup steps that always run, even if the run is cancelled or frozen'),
});

/** The definition in `data`, or its errors. */
export function readDefinition(
  name: string,
  data: unknown,
): { readonly definition: Definition } | { readonly faults: readonly Fault[] } {
  if (Array.isArray(data) && 'hosts' in mappingOf(data[0]))
    return {
      faults: [{ path: [], message: 'this is an Ansible playbook, not a job; move it to a subfolder' }],
    };
  const faults: Fault[] = [];
  const parse = <T>(schema: z.ZodType<T>, input: unknown, path: readonly PropertyKey[]): T | undefined => {
    const { data, error } = schema.safeParse(asMeant(schema, input), { error: zodMessage });
    faults.push(...under(path, issuesOf(error)));
    return data;
  };
  const parts = mappingOf(data);
  const settings = SITE_SETTINGS.filter((key) => key in parts);
  const file = parse(JobFile, data, []);
  for (const key of settings) {
    const at = faults.findIndex(({ path }) => path[0] === key);
    faults[at] = { path: [key], message: `belongs in the configuration, as jobs.${name}.${key}` };
  }
  const declared = mappingOf(parts.options);

  const options = Object.entries(declared).flatMap(([option, raw]) => {
    const read = readOption(option, raw);
    faults.push(...under(['options', option], read.faults));
    return read.option === undefined ? [] : [[option, read.option] as const];
  });
  const targets =
    parts.targets === undefined
      ? undefined
      : parse(targetsSchema(mappingOf(parts.targets).from), parts.targets, ['targets']);
  const hasTargets = parts.targets !== undefined;
  const steps = rawStepsOf(data);
  const { placed, faults: stepFaults } = readSteps(steps, hasTargets);
  faults.push(...stepFaults);
  const templates = jobTemplateFaults({
    options: Object.fromEntries(options),
    declared: Object.keys(declared),
    targets: parts.targets,
    steps,
    placed,
  });
  // If a template is not allowed somewhere, further errors in the same value are only consequences.
  const others = faults.filter(
    ({ path }) => !templates.some((fault) => formatPath(fault.path) === formatPath(path)),
  );
  const all = [
    ...others,
    ...templates,
    ...commandFaults(steps),
    ...orderFaults(placed, { hasTargets, targets }),
  ];
  if (all.length > 0 || file === undefined) return { faults: all };
  const stepsOf = (list: StepList) =>
    placed.filter((each) => each.list === list && each.parent === undefined).map(({ step }) => step);
  return {
    definition: {
      name,
      ...(file.title === undefined ? {} : { title: file.title }),
      summary: file.summary,
      options: Object.fromEntries(options),
      ...(targets === undefined ? {} : { targets }),
      ...(file.timeout === undefined ? {} : { timeoutMs: file.timeout }),
      ...(file.overlap === 'allow' ? {} : { overlap: file.overlap }),
      ...(file.workDir === undefined ? {} : { workDir: file.workDir }),
      restricted: file.restricted,
      ...(file.alerts ? {} : { alerts: false }),
      keepGoing: file.keepGoing,
      mayDoNothing: file.mayDoNothing,
      readsAnyHost: file.readsAnyHost,
      includeHeldHosts: file.includeHeldHosts,
      steps: stepsOf('steps'),
      onError: stepsOf('onError'),
      finally: stepsOf('finally'),
      secrets: namesUnder('secrets', steps.map(templatesOf)),
      targetVars: namesUnder('target.vars', steps.map(templatesOf)),
      runsLocally: placed.some(({ step }) => step.action.isLocal),
    },
  };
}

function readOption(name: string, raw: unknown): { option?: Option; faults: readonly Fault[] } {
  const fault = (path: readonly PropertyKey[], message: string) => ({ faults: [{ path, message }] });
  if (!/^[a-z][A-Za-z0-9]*$/.test(name))
    return fault(
      [],
      `${quoteValue(name)} is not a valid option name (use letters and digits, as in maxMoves)`,
    );
  if (name === OUTSIDE_WINDOW) return fault([], 'is a built-in option of every job; choose another name');
  const types = Object.keys(OPTION_TYPES);
  const { type } = mappingOf(raw);
  if (typeof type !== 'string' || !Object.hasOwn(OPTION_TYPES, type)) {
    if (raw === null || typeof raw !== 'object' || Array.isArray(raw))
      return fault(
        [],
        `${quoteValue(raw)} is not a valid option declaration; write { type: string }, or use another type (${types.slice(1).join(', ')})`,
      );
    return type === undefined
      ? fault([], `needs a \`type\`, which must be one of ${types.join(', ')}`)
      : fault(
          ['type'],
          `${quoteValue(type)}: ${typeof type === 'string' ? didYouMeanMessage('type', type, types) : `must be one of ${types.join(', ')}`}`,
        );
  }
  const schema: z.ZodType<Option> = OPTION_TYPES[type as keyof typeof OPTION_TYPES];
  const { data, error } = schema.safeParse(asMeant(schema, raw), { error: zodMessage });
  if (data === undefined) return { faults: issuesOf(error) };
  const message = optionFault(data);
  return message === undefined ? { option: data, faults: [] } : fault(['default'], message);
}

function under(path: readonly PropertyKey[], faults: readonly Fault[]): Fault[] {
  return faults.map((fault) => ({ ...fault, path: [...path, ...fault.path] }));
}
