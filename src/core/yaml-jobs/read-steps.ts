/** Parses the steps of a job and their error handlers. Reports all errors at once. */

import { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { didYouMeanMessage, type Fault, issuesOf, zodMessage } from '../../common/validation-messages.ts';
import type { PositionedStep, YamlStep } from './definition.ts';
import { COMMON_OUTPUTS } from './outputs.ts';
import { type RawStep, type StepList, templatesOf } from './raw-steps.ts';
import { STEP_TYPES } from './steps/step-types.ts';
import { namesUnder, soleNameIn } from './template.ts';

const LABEL_PREFIX: Readonly<Record<StepList, string>> = {
  steps: '',
  onError: 'on-error-',
  finally: 'finally-',
};

const StepWithHandler = z.object({
  onError: z.strictObject({ steps: z.array(z.unknown()).min(1), continue: z.boolean().default(false) }),
});

interface ReadContext {
  readonly all: readonly RawStep[];
  readonly hasTargets: boolean;
  readonly parent?: Pick<YamlStep, 'label' | 'each'>;
}

/** The keys that steps of all types may have. */
interface CommonKeys extends Pick<YamlStep, 'on' | 'when' | 'forEach'> {
  readonly name?: string;
  readonly onError?: string;
}

/** The valid steps in order, including those of handlers, and the faults of the others. */
interface ParsedSteps {
  readonly placed: readonly PositionedStep[];
  readonly faults: readonly Fault[];
}

export function readSteps(rawSteps: readonly RawStep[], hasTargets: boolean): ParsedSteps {
  return readChildren(undefined, { all: rawSteps, hasTargets });
}

function readChildren(parentStep: RawStep | undefined, context: ReadContext): ParsedSteps {
  const parsed = context.all
    .filter(({ parent }) => parent === parentStep)
    .map((raw) => readStep(raw, context));
  return { placed: parsed.flatMap(({ placed }) => placed), faults: parsed.flatMap(({ faults }) => faults) };
}

function readStep(raw: RawStep, { all: rawSteps, hasTargets, parent }: ReadContext): ParsedSteps {
  const { keys, list, index } = raw;
  const invalid = (faults: readonly Fault[]) => ({
    placed: [],
    faults: faults.map((stepFault) => ({ ...stepFault, path: [...raw.path, ...stepFault.path] })),
  });
  const fault = (message: string, ...path: string[]) => invalid([{ path, message }]);
  const [typeName, ...otherTypes] = Object.keys(keys).filter((key) => Object.hasOwn(STEP_TYPES, key));
  if (typeName === undefined) return fault(typeFault(Object.keys(keys)));
  if (otherTypes.length > 0)
    return fault(`has several types (${[typeName, ...otherTypes].join(', ')}); a step can have only one`);
  const stepType = STEP_TYPES[typeName]!;
  const ownList = parent === undefined ? list : 'onError';
  if (ownList !== 'steps' && stepType.whyNotInCleanup !== undefined)
    return fault(`is not allowed in \`${ownList}\`: ${stepType.whyNotInCleanup}`, typeName);

  if (Array.isArray(keys.onError)) return fault('must be fail, continue or { steps: […] }', 'onError');
  const parsedHandler =
    typeof keys.onError === 'object' ? StepWithHandler.safeParse(keys, { error: zodMessage }) : undefined;
  if (parsedHandler && parent)
    return fault('a step inside an error handler cannot have its own error handler', 'onError');
  // The schema of a step type knows `onError` only as fail or continue. The handler's steps are parsed below.
  const keysWithoutHandler = parsedHandler
    ? { ...keys, onError: parsedHandler.data?.onError.continue ? 'continue' : 'fail' }
    : keys;
  const { data, error } = stepType.schema.safeParse(asMeant(stepType.schema, keysWithoutHandler), {
    error: zodMessage,
  });
  if (error || parsedHandler?.error) return invalid([...issuesOf(error), ...issuesOf(parsedHandler?.error)]);

  const { name, on, when, forEach, onError } = data as CommonKeys;
  const action = stepType.read(data as never, keys[typeName]);
  const label =
    name ?? `${parent ? `${parent.label}-on-error-` : LABEL_PREFIX[list]}${typeName}-${index + 1}`;
  const defaultsToTarget = (action.needsHost || typeName === 'wait') && on === undefined;
  const stepAndHandlerSteps = rawSteps.filter((other) => other === raw || other.parent === raw);
  const usesTarget =
    defaultsToTarget ||
    action.perTarget === true ||
    namesUnder('target', stepAndHandlerSteps.map(templatesOf)).length > 0;
  // A step runs on each target if it or its handler uses the target. The steps of a handler follow their parent.
  const each = parent?.each ?? (hasTargets && usesTarget);
  const needsTarget = action.perTarget || (action.needsHost && on === undefined);
  // This can happen only in the handler of a step that runs once.
  if (hasTargets && !each && needsTarget)
    return fault(
      `has no target, because the step ${parent?.label} runs only once; add \`${action.perTarget ? 'limit' : 'on'}\` to this step`,
    );
  const handler = readChildren(raw, { all: rawSteps, hasTargets, parent: { label, each } });
  const step: YamlStep = {
    label,
    action,
    each,
    on,
    when,
    forEach,
    loopsOverLines: isTextOutput(keys.forEach) ? true : undefined,
    wanted: namesUnder(`steps.${label}`, rawSteps.map(templatesOf)).filter(
      (output) => !COMMON_OUTPUTS.includes(output),
    ),
    handler: handler.placed.map(({ step }) => step),
    continueOnError: onError === 'continue',
  };
  return { placed: [{ ...raw, step, kind: stepType }, ...handler.placed], faults: handler.faults };
}

/** Whether the template is only the text output of a step, such as `{{ steps.list.stdout }}`. */
function isTextOutput(template: unknown): boolean {
  if (typeof template !== 'string') return false;
  const [root, , output] = soleNameIn(template)?.split('.') ?? [];
  return root === 'steps' && output !== 'json';
}

function typeFault(keys: readonly string[]): string {
  const kinds = Object.keys(STEP_TYPES);
  const misspelt = keys.find((key) => didYouMean(key, kinds) !== undefined);
  if (misspelt !== undefined) return didYouMeanMessage('step', misspelt, kinds);
  return `has no step type; a step needs one of these keys: ${kinds.join(', ')}`;
}
