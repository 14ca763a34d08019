/** Option declarations of YAML jobs, and the schema for their values. */
import { z } from 'zod';
import { quoteValue } from '../../common/validation-messages.ts';
import { describeSlowMatch, matchBriefly, PAUSE_MS } from '../engine/limited-match.ts';
import { ALLOWS_SPACES } from '../reports/options-line.ts';
import { Pattern } from './schemas.ts';

const Shared = {
  required: z.boolean().default(false).describe('Whether users must give a value for this option'),
  about: z.string().default('').describe('A description of the option, which is shown to users'),
};

const Text = z.strictObject({
  type: z.literal('string').describe('An option whose value is a string'),
  pattern: Pattern.optional().describe(
    'A regular expression that must match the whole value. If omitted, the value must not start with a dash',
  ),
  default: z.string().optional().describe('The value to use if the user does not set the option'),
  ...Shared,
});
const Whole = z.strictObject({
  type: z.literal('integer').describe('An option whose value is a whole number'),
  min: z.int().optional().describe('The smallest allowed value'),
  max: z.int().optional().describe('The largest allowed value'),
  default: z.int().optional().describe('The value to use if the user does not set the option'),
  ...Shared,
});
const Truth = z.strictObject({
  type: z.literal('boolean').describe('An option whose value is either true or false'),
  default: z.boolean().optional().describe('The value to use if the user does not set the option'),
  ...Shared,
});
const Choice = z.strictObject({
  type: z.literal('enum').describe('An option whose value must be one of the choices listed in `values`'),
  values: z.array(z.string().min(1)).min(1).describe('The values that users can choose from'),
  default: z.string().optional().describe('The value to use if the user does not set the option'),
  ...Shared,
});
const List = z.strictObject({
  type: z.literal('list').describe('An option whose value is a list of strings'),
  values: Choice.shape.values.optional().describe('The values that are allowed as items of the list'),
  pattern: Pattern.optional().describe(
    'A regular expression that each item of the list must match. It is used only if `values` is omitted',
  ),
  default: z.array(z.string()).optional().describe('The list to use if the user does not set the option'),
  ...Shared,
});

const ONLY_FOR_OPTIONS = { required: true, about: true } as const;

/** The value that a question asks for, declared like an option. */
export const AskedValue = z.discriminatedUnion(
  'type',
  [
    Text.omit(ONLY_FOR_OPTIONS),
    Whole.omit(ONLY_FOR_OPTIONS),
    Truth.omit(ONLY_FOR_OPTIONS),
    Choice.omit(ONLY_FOR_OPTIONS),
  ],
  { error: 'needs a `type`, which must be string, integer, boolean or enum' },
);

export type Option =
  | z.output<typeof List>
  | z.output<typeof Text>
  | z.output<typeof Whole>
  | z.output<typeof Truth>
  | z.output<typeof Choice>;

/** Schema of the declaration for each type of option. */
export const OPTION_TYPES = {
  string: Text,
  integer: Whole,
  boolean: Truth,
  enum: Choice,
  list: List,
} as const;

/** Whether the option always has a value, so that templates may use it. */
export function isGiven(option: Option): boolean {
  return option.required || option.default !== undefined;
}

/** An option of every YAML job. */
export const OUTSIDE_WINDOW = 'outsideWindow';

/** An option of every YAML job with targets, unless the job has its own of that name. */
export const ONLY_HOSTS = 'onlyHosts';

/** What is wrong with a declaration beyond its schema. */
export function optionFault(option: Option): string | undefined {
  if (option.required && option.default !== undefined)
    return 'would never be used, because the option is required';
  if (option.default === undefined) return undefined;
  const issue = valueOf(option).safeParse(option.default).error?.issues[0];
  return issue === undefined
    ? undefined
    : `${JSON.stringify(option.default)} is not a valid value for this option`;
}

/** The schema that validates the options of a run. */
export function optionsSchema(
  options: Readonly<Record<string, Option>>,
  targets?: { readonly mustChoose: boolean },
): z.ZodObject {
  const hosts = z.array(z.string().min(1)).min(1);
  return z.strictObject({
    ...(targets && {
      [ONLY_HOSTS]: (targets.mustChoose ? hosts : hosts.optional()).describe(
        'Run the job only on the target machines with these names',
      ),
    }),
    ...Object.fromEntries(
      Object.entries(options).map(([name, option]) => {
        const value = valueOf(option);
        const withoutDefault = option.required ? value : value.optional();
        const schema = option.default === undefined ? withoutDefault : value.default(option.default);
        return [name, schema.describe(option.about)];
      }),
    ),
    [OUTSIDE_WINDOW]: z
      .boolean()
      .default(false)
      .describe('Run even outside the configured maintenance window'),
  });
}

function valueOf(option: Option): z.ZodType<string | number | boolean | string[]> {
  switch (option.type) {
    case 'string':
      return textOf(option.pattern);
    case 'list':
      return z
        .array(option.values === undefined ? textOf(option.pattern) : z.enum(option.values))
        .min(option.required ? 1 : 0)
        .meta({ [ALLOWS_SPACES]: true });
    case 'integer':
      return z
        .int()
        .min(option.min ?? Number.MIN_SAFE_INTEGER)
        .max(option.max ?? Number.MAX_SAFE_INTEGER);
    case 'boolean':
      return z.boolean();
    case 'enum':
      return z.enum(option.values);
  }
}

function textOf(pattern: string | undefined): z.ZodType<string> {
  if (pattern === undefined) return NoFlag;
  const whole = RegExp(`^(?:${pattern})$`, 'u');
  return z
    .string()
    .superRefine((input, ctx) => {
      const { kind } = matchBriefly(whole, input);
      if (kind === 'too-slow') ctx.addIssue(describeSlowMatch(pattern, input, PAUSE_MS));
      if (kind === 'no-match') ctx.addIssue(`${quoteValue(input)} does not match the pattern ${pattern}`);
    })
    .meta({ pattern: whole.source });
}

/** Refuses values that a command would read as a flag. */
const NoFlag = z.string().refine((text) => !text.startsWith('-'), {
  error:
    'starts with a dash, so a command would read it as a flag; to allow it, give the option a `pattern` in the job',
});
