/** Restores the options of a run after its job has changed. The run keeps its original defaults and all given values. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { messageOf, PermanentError } from '../../../common/errors.ts';
import { isMapping } from '../../../common/is-mapping.ts';
import { formatPath, issuesOf, zodMessage } from '../../../common/validation-messages.ts';
import type { Job, Json } from '../job.ts';

export type OptionValues = Readonly<Record<string, Json | undefined>>;

/** The options with their defaults. Throws a permanent error that names each invalid option. */
export function parseOptions(job: string, schema: z.ZodType, given: Json): unknown {
  const { success, data, error } = schema.safeParse(given, { error: zodMessage, jitless: true });
  if (success) return data;
  const faults = issuesOf(error).map(({ path, message }) => `${formatPath(path) || 'options'}: ${message}`);
  throw new PermanentError(`${job} cannot run with these options: ${faults.join('; ')}`, {
    code: 'invalid-options',
  });
}

/** The options that defaults have filled in or completed, in a form that the schema reads back unchanged. */
export function appliedDefaults(schema: z.ZodType, given: Json): OptionValues {
  const { data } = schema.safeParse(given, { jitless: true });
  if (!isMapping<Json>(data) || !isMapping<Json>(given)) return {};
  const filled = Object.entries(data).filter(
    ([name, value]) => !isDeepStrictEqual(value, given[name]) && JSON_VALUE.safeParse(value).success,
  );
  const readsBack = (entries: typeof filled): boolean =>
    isDeepStrictEqual(
      schema.safeParse({ ...given, ...Object.fromEntries(entries) }, { jitless: true }).data,
      data,
    );
  // A transformed value, such as "5m" read as 300000, cannot be parsed a second time.
  return Object.fromEntries(readsBack(filled) ? filled : filled.filter((entry) => readsBack([entry])));
}

const JSON_VALUE = z.json();

type Restored = { readonly options: Json } | { readonly misfit: string };

/** The stored options of a run as input for the current schema of its job, or why they do not fit it. */
export function restoreOptions(
  job: Pick<Job, 'options' | 'upgradeOptions'>,
  given: Json,
  defaults: OptionValues,
): Restored {
  if (!isMapping<Json>(given)) return check(job.options, given);
  const stored = { ...given, ...defaults };
  const asStored = check(job.options, stored);
  if ('options' in asStored) return asStored;
  try {
    const upgraded = job.upgradeOptions?.(stored) ?? stored;
    // Nobody chose a default, so one that the job no longer accepts is dropped.
    const rejected = problemsOf(job.options, upgraded).map(({ name }) => name);
    const kept = Object.entries(upgraded).flatMap(([name, value]) => {
      if (!rejected.includes(name) || !(name in defaults)) return [[name, value] as const];
      return name in given ? [[name, given[name]] as const] : [];
    });
    return check(job.options, Object.fromEntries(kept));
  } catch (error) {
    return { misfit: `upgradeOptions failed: ${messageOf(error)}` };
  }
}

function check(schema: z.ZodType, options: Json): Restored {
  const problems = problemsOf(schema, options).map(({ name, message }) => `${name}: ${message}`);
  return problems.length === 0 ? { options } : { misfit: problems.join('; ') };
}

function problemsOf(schema: z.ZodType, options: Json): { name: string; message: string }[] {
  // A plain object schema would silently drop an option that was renamed.
  const strict =
    schema instanceof z.ZodObject && schema.def.catchall === undefined ? schema.strict() : schema;
  return (strict.safeParse(options).error?.issues ?? []).flatMap((issue) =>
    issue.code === 'unrecognized_keys' && issue.path.length === 0
      ? issue.keys.map((name) => ({ name, message: 'no such option' }))
      : [{ name: String(issue.path[0] ?? 'options'), message: issue.message }],
  );
}
