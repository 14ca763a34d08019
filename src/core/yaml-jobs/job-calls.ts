/** Checks the `job` steps of a YAML job against the jobs that they call, as far as that is possible before a run. */
import { z } from 'zod';
import { didYouMeanMessage, type Fault, issuesOf, zodMessage } from '../../common/validation-messages.ts';
import type { Json } from '../engine/job.ts';
import type { Definition } from './definition.ts';
import { namesInTemplates, soleNameIn } from './template.ts';

export interface JobCall {
  readonly name: string;
  /** May contain templates. */
  readonly options: Readonly<Record<string, Json>>;
}

type Jobs = ReadonlyMap<string, { readonly job: { readonly options: z.ZodType } }>;

/** The paths of the faults start below the key `job`. `declared` are the options of the calling job. */
export function callFaults({ name, options }: JobCall, declared: Definition['options'], jobs: Jobs): Fault[] {
  const schema = jobs.get(name)?.job.options;
  if (schema === undefined)
    return [{ path: ['name'], message: didYouMeanMessage('job', name, [...jobs.keys()]) }];
  const issues = schema.safeParse(options, { error: zodMessage }).error?.issues ?? [];
  const certain = issues.filter(({ code, path }) => {
    const value = valueAt(options, path);
    if (code === 'unrecognized_keys' || namesInTemplates(value).length === 0) return true;
    // What a template will insert is not known yet, but text never becomes a list or a number.
    return code === 'invalid_type' && typeof value === 'string' && isText(value, declared);
  });
  return issuesOf(new z.ZodError(certain)).map(({ path, message }) => ({
    path: ['options', ...path],
    message,
  }));
}

/** Whether the value is certain to be text once its templates are filled in. */
function isText(template: string, declared: Definition['options']): boolean {
  const [root, name = ''] = soleNameIn(template)?.split('.') ?? [];
  if (root === 'options') return declared[name]?.type === 'string' || declared[name]?.type === 'enum';
  return root !== 'steps';
}

function valueAt(value: unknown, [key, ...rest]: Fault['path']): unknown {
  if (key === undefined || typeof value !== 'object' || value === null) return value;
  return valueAt((value as Record<PropertyKey, unknown>)[key], rest);
}
