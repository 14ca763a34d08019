/** Validates the templates in a YAML job: every name must be defined where it is used, and secrets must stay hidden. */
import { didYouMeanMessage, type Fault } from '../../common/validation-messages.ts';
import type { PositionedStep } from './definition.ts';
import { isGiven, type Option } from './options.ts';
import { COMMON_OUTPUTS } from './outputs.ts';
import { type RawStep, templatesOf } from './raw-steps.ts';
import { isBroken, namesInTemplates } from './template.ts';

/** Places in a step, as dotted paths, whose values may contain templates. */
const TEMPLATE_PLACES =
  /^(local|args|env|stdin|cwd|forEach|when|copy\.to|mail\.to|wait\.http|drain\.(reason|until)|approval\.about|ansible\.(limit|tags|skipTags|vars))\b|\b(ssh|on|stdout|stderr|contains|question|subject|text|options|url|headers|body|aggregate|zone)\b/;
const SECRET_PLACES = /^(env|stdin|ansible\.vars|http\.(url|headers|body))\b/;
const FILTER_PLACES = /^(where|except)\./;

interface JobParts {
  /** The valid options, and the names of all. */
  readonly options: Readonly<Record<string, Option>>;
  readonly declared: readonly string[];
  readonly targets: unknown;
  readonly steps: readonly RawStep[];
  readonly placed: readonly PositionedStep[];
}

export function jobTemplateFaults(job: JobParts): Fault[] {
  const inTargets = faultsIn(job.targets, { path: ['targets'], places: FILTER_PLACES }, (name) =>
    /^(run|target|steps|secrets)\./.test(name)
      ? 'cannot be used here, because its value is not known until the targets have been selected'
      : nameFault(name, job),
  );
  const inSteps = job.steps.flatMap((step, i) =>
    faultsIn(templatesOf(step), { path: step.path, places: TEMPLATE_PLACES }, (name, place) => {
      if (name === 'item' && step.keys.forEach !== undefined && !place.startsWith('forEach'))
        return undefined;
      if (name.startsWith('steps.')) return outputFault(name, job.steps.slice(0, i), job);
      if (!name.startsWith('secrets.')) return nameFault(name, job);
      return SECRET_PLACES.test(place)
        ? undefined
        : 'the secret would be visible here; secrets are allowed only in `env`, `stdin`, `ansible.vars` and HTTP requests';
    }),
  );
  return [...inTargets, ...inSteps];
}

function faultsIn(
  value: unknown,
  within: { readonly path: readonly PropertyKey[]; readonly places: RegExp },
  faultOf: (name: string, place: string) => string | undefined,
): Fault[] {
  return textsIn(value, []).flatMap(({ path, text }) => {
    const fault = (message: string): Fault[] => [{ path: [...within.path, ...path], message }];
    if (isBroken(text))
      return fault(
        'contains {{ that is not closed, or a template with braces inside it; to pass braces to a program, write {{ "{{" }}',
      );
    const [names, place] = [namesInTemplates(text), path.join('.')];
    if (names.length > 0 && (path.at(-1) === 'matches' || !within.places.test(place)))
      return fault('templates are not allowed here');
    return names.flatMap((name) => {
      const message = faultOf(name, place);
      return message === undefined ? [] : fault(`{{ ${name} }}: ${message}`);
    });
  });
}

function nameFault(name: string, { options, declared, targets }: JobParts): string | undefined {
  if (name.startsWith('.'))
    return `unknown name; to pass it to a program unchanged, write {{ "{{${name}}}" }}`;
  if (targets !== undefined && /^target\.vars\../.test(name)) return undefined;
  const known = [
    ...declared.map((option) => `options.${option}`),
    'run.id',
    'run.job',
    'run.by',
    'run.date',
    'run.url',
    'run.error',
    ...(targets === undefined ? [] : ['target.name', 'target.zone', 'target.address']),
  ];
  if (!known.includes(name)) {
    const qualified = known.find((candidate) => candidate.split('.')[1] === name);
    return qualified === undefined
      ? didYouMeanMessage('name', name, known)
      : `unknown name, did you mean \`${qualified}\`?`;
  }
  const option = options[name.replace(/^options\./, '')];
  if (option === undefined || isGiven(option)) return undefined;
  return 'this option might have no value; make it `required`, or give it a `default`';
}

function outputFault(
  name: string,
  earlier: readonly RawStep[],
  { steps, placed }: JobParts,
): string | undefined {
  const [, label = '', output = '', ...rest] = name.split('.');
  const labels = earlier.flatMap(({ keys }) => (typeof keys.name === 'string' ? [keys.name] : []));
  if (!labels.includes(label)) {
    if (steps.some(({ keys }) => keys.name === label))
      return `the step ${label} has not run yet at this point`;
    return labels.length === 0
      ? 'no earlier step has a `name`; give a name to the step whose output you want to use'
      : didYouMeanMessage('step', label, labels);
  }
  const source = placed.find(({ step }) => step.label === label);
  // That step is invalid, and its errors are reported separately.
  if (source === undefined) return undefined;
  const outputs = [...(source.step.action.outputs ?? []), ...COMMON_OUTPUTS];
  if (!outputs.includes(output)) return didYouMeanMessage('output', output, outputs);
  return rest.length === 0 || output === 'json'
    ? undefined
    : `the output ${output} has no fields; only the output json has fields`;
}

function textsIn(
  value: unknown,
  path: readonly PropertyKey[],
): { path: readonly PropertyKey[]; text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }];
  if (typeof value !== 'object' || value === null) return [];
  const parts = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
  return parts.flatMap(([key, part]) => textsIn(part, [...path, key]));
}
