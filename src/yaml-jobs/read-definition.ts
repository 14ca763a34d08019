/** Reads the definition of a YAML job. Reports all faults at once. */
import { z } from 'zod';
import {
  didYouMeanMessage,
  type Fault,
  formatPath,
  issuesOf,
  quoteValue,
  zodMessage,
} from '../common/validation-messages.ts';
import { commandFaults, orderFaults, templateFaults } from './check.ts';
import {
  type Definition,
  type Parts,
  type PositionedStep,
  STEP_LISTS,
  type StepList,
  type YamlStep,
} from './definition.ts';
import { OPTION_TYPES, type Option, OUTSIDE_WINDOW, optionFault } from './options.ts';
import { Duration } from './schemas.ts';
import { STEP_TYPES } from './step-types.ts';
import { Targets } from './targets.ts';
import { namesIn } from './template.ts';

const PREFIX: Readonly<Record<StepList, string>> = { steps: '', onError: 'on-error-', finally: 'finally-' };

const List = z.array(z.unknown());

export const JobFile = z.strictObject({
  summary: z
    .string()
    .min(1)
    .regex(/^[^\r\n]*$/, { error: 'must be a single line' }),
  options: z.record(z.string(), z.unknown()).default({}),
  targets: z.unknown().optional(),
  timeout: Duration.optional(),
  steps: List.min(1),
  onError: List.default([]),
  finally: List.default([]),
});

/** The definition in `data`, or its faults. */
export function readDefinition(
  name: string,
  data: unknown,
): { readonly definition: Definition } | { readonly faults: readonly Fault[] } {
  const faults: Fault[] = [];
  const parse = <T>(schema: z.ZodType<T>, input: unknown, path: readonly PropertyKey[]): T | undefined => {
    const { data, error } = schema.safeParse(input, { error: zodMessage });
    faults.push(...under(path, issuesOf(error)));
    return data;
  };
  const file = parse(JobFile, data, []);
  const parts = partsOf(data);

  const options = Object.entries(parts.options).flatMap(([option, raw]) => {
    const read = readOption(option, raw);
    faults.push(...under(['options', option], read.faults));
    return read.option === undefined ? [] : [[option, read.option] as const];
  });
  const targets = parts.targets === undefined ? undefined : parse(Targets, parts.targets, ['targets']);
  const hasTargets = parts.targets !== undefined;
  const placed = STEP_LISTS.flatMap((list) =>
    parts[list].flatMap((raw, index): PositionedStep[] => {
      const read = readStep(raw, { list, index, hasTargets });
      faults.push(...under([list, index], read.faults));
      return read.step === undefined ? [] : [{ list, index, ...read.step }];
    }),
  );
  const names = { options: Object.fromEntries(options), declared: Object.keys(parts.options), hasTargets };
  const templates = templateFaults(parts, names);
  // If a template is not allowed somewhere, further faults of the same value are only consequences.
  const others = faults.filter(
    ({ path }) => !templates.some((fault) => formatPath(fault.path) === formatPath(path)),
  );
  const all = [
    ...others,
    ...templates,
    ...commandFaults(parts),
    ...orderFaults(placed, { hasTargets, batch: targets?.batch ?? 1 }),
  ];
  if (all.length > 0 || file === undefined) return { faults: all };
  const stepsOf = (list: StepList) => placed.filter((each) => each.list === list).map(({ step }) => step);
  return {
    definition: {
      name,
      summary: file.summary,
      options: Object.fromEntries(options),
      ...(targets === undefined ? {} : { targets }),
      ...(file.timeout === undefined ? {} : { timeoutMs: file.timeout }),
      steps: stepsOf('steps'),
      onError: stepsOf('onError'),
      finally: stepsOf('finally'),
    },
  };
}

function partsOf(data: unknown): Parts {
  const { options, targets, ...lists } = mappingOf(data);
  const listOf = (list: StepList) => (Array.isArray(lists[list]) ? (lists[list] as unknown[]) : []);
  return {
    options: mappingOf(options),
    targets,
    steps: listOf('steps'),
    onError: listOf('onError'),
    finally: listOf('finally'),
  };
}

function readOption(name: string, raw: unknown): { option?: Option; faults: readonly Fault[] } {
  const fault = (path: readonly PropertyKey[], message: string) => ({ faults: [{ path, message }] });
  if (!/^[a-z][A-Za-z0-9]*$/.test(name))
    return fault([], `${quoteValue(name)} is not a valid option name (letters and digits, as in maxMoves)`);
  if (name === OUTSIDE_WINDOW) return fault([], 'is a built-in option of every job');
  const types = Object.keys(OPTION_TYPES);
  const { type } = mappingOf(raw);
  if (typeof type !== 'string' || !Object.hasOwn(OPTION_TYPES, type)) {
    if (raw === null || typeof raw !== 'object' || Array.isArray(raw))
      return fault(
        [],
        `${quoteValue(raw)} is not a valid option: declare it as { type: string } (or ${types.slice(1).join(', ')})`,
      );
    return type === undefined
      ? fault([], `needs a type: one of ${types.join(', ')}`)
      : fault(
          ['type'],
          `${quoteValue(type)}: ${typeof type === 'string' ? didYouMeanMessage('type', type, types) : `must be one of ${types.join(', ')}`}`,
        );
  }
  const schema: z.ZodType<Option> = OPTION_TYPES[type as keyof typeof OPTION_TYPES];
  const { data, error } = schema.safeParse(raw, { error: zodMessage });
  if (data === undefined) return { faults: issuesOf(error) };
  const message = optionFault(data);
  return message === undefined ? { option: data, faults: [] } : fault(['default'], message);
}

function readStep(
  raw: unknown,
  { list, index, hasTargets }: { list: StepList; index: number; hasTargets: boolean },
): { step?: Pick<PositionedStep, 'step' | 'kind'>; faults: readonly Fault[] } {
  const fault = (message: string, path: readonly PropertyKey[] = []) => ({ faults: [{ path, message }] });
  const keys = Object.keys(mappingOf(raw));
  const [kindName, ...more] = keys.filter((key) => Object.hasOwn(STEP_TYPES, key));
  const kind = kindName === undefined ? undefined : STEP_TYPES[kindName];
  if (kindName === undefined || kind === undefined) return fault(typeFault(keys));
  if (more.length > 0)
    return fault(`has several types (${[kindName, ...more].join(', ')}); a step can have only one`);
  if (list !== 'steps' && kind.whyNotInCleanup !== undefined)
    return fault(`is not allowed in \`${list}\`: ${kind.whyNotInCleanup}`, [kindName]);
  const { data, error } = kind.schema.safeParse(raw, { error: zodMessage });
  if (error !== undefined) return { faults: issuesOf(error) };
  const { name, on, onError } = data as { name?: string; on?: string; onError?: string };
  const action = kind.read(data as never);
  const usesTarget = (action.needsHost || kindName === 'wait' || kind.alone === true) && on === undefined;
  const step: YamlStep = {
    label: name ?? `${PREFIX[list]}${kindName}-${index + 1}`,
    action,
    each: hasTargets && (usesTarget || namesIn(raw).some((used) => used.startsWith('target.'))),
    ...(on === undefined ? {} : { on }),
    continueOnError: onError === 'continue',
  };
  return { step: { step, kind }, faults: [] };
}

function typeFault(keys: readonly string[]): string {
  const kinds = Object.keys(STEP_TYPES);
  const suggestion = keys
    .map((key) => didYouMeanMessage('step', key, kinds))
    .find((words) => words.includes('did you mean'));
  return suggestion ?? `has no type: a step needs one of ${kinds.join(', ')}`;
}

function mappingOf(value: unknown): Record<string, unknown> {
  return value !== null && typeof value === 'object' && !Array.isArray(value)
    ? (value as Record<string, unknown>)
    : {};
}

function under(path: readonly PropertyKey[], faults: readonly Fault[]): Fault[] {
  return faults.map((fault) => ({ ...fault, path: [...path, ...fault.path] }));
}
