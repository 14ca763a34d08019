/** Form fields for the options of a job, from their JSON Schema. Values are written as after `--option` on the command line. */
import type { z } from 'zod';
import { type Arranged, arrange, type Layout } from '../../../common/settings-layout.ts';
import { findJob } from '../../actions/find-job.ts';
import { jsonSchemaOf, valuesOf } from '../../actions/job-options.ts';
import type { Job, Json } from '../../engine/job.ts';
import { settableOptions } from '../../http/option-permissions.ts';
import { permissionToStart } from '../../http/permissions.ts';
import { Problem } from '../../http/problem.ts';
import type { Visit } from '../visit.ts';
import { type FormField, labelOf } from './fields.ts';
import type { FormValues } from './form-values.ts';

/** Field names equal the paths of the faults that the API reports. */
export const OPTION_PREFIX = 'options.';
/** Values are parsed as YAML, which is slow. */
const MAX_TYPED = 16_000;

/** The common fields, and the others by subject. */
export function arrangeFields(fields: readonly FormField[], layout: Layout | undefined): Arranged<FormField> {
  const named = fields.map((field) => ({ ...field, name: field.name.slice(OPTION_PREFIX.length) }));
  const { common, subjects } = arrange(named, layout);
  const restore = (field: FormField): FormField => ({ ...field, name: OPTION_PREFIX + field.name });
  return { common: common.map(restore), subjects: subjects.map(([title, all]) => [title, all.map(restore)]) };
}

/** Required options first. An empty field keeps the configured value or the default, which its placeholder shows. */
export function optionFields(
  { options: schema, layout }: Pick<Job, 'options' | 'layout'>,
  configured: Readonly<Record<string, Json>> = {},
): FormField[] {
  const labels = layout?.labels ?? {};
  const { properties = {}, required = [] } = jsonSchemaOf(schema);
  const fields = Object.entries(properties).map(([name, property]): FormField => {
    const {
      title,
      description,
      type,
      default: fallback,
      enum: allowed,
    } = typeof property === 'object' ? property : {};
    const usual = textOf(configured[name] ?? fallback ?? '');
    const choices = (type === 'boolean' ? [true, false] : allowed)?.map(textOf);
    return {
      name: OPTION_PREFIX + name,
      label: labels[name] ?? title ?? labelOf(name).replace(/ (seconds|minutes|hours|days)$/, ' ($1)'),
      help: description,
      required: required.includes(name) && !(name in configured),
      placeholder: usual === '[]' || usual === '{}' ? '' : usual,
      ...(choices && {
        select: [
          ['', usual && `As configured (${usual})`],
          ...choices.map((choice) => [choice, choice] as const),
        ],
      }),
    };
  });
  return fields.toSorted((a, b) => Number(b.required) - Number(a.required));
}

/** The configured options, and those whose values follow from other settings. */
export function optionsInEffect(visit: Visit, job: string): Record<string, Json> {
  const derived = visit.modules.map((module) => module.derivedOptions?.(visit, job));
  return Object.assign({}, visit.config.jobs[job]?.options, ...derived);
}

/** The fields of those options that the visitor may override. */
export async function settableFields(visit: Visit, job: string): Promise<FormField[]> {
  const { engine, visitor } = visit;
  const definition = findJob(engine.jobs, job).job;
  const { restricted = false } = definition;
  const isSettable = await settableOptions(permissionToStart(visitor.may, job, restricted) ?? 'read', job);
  const fields = optionFields(definition, optionsInEffect(visit, job));
  return fields.filter(({ name }) => isSettable(name.slice(OPTION_PREFIX.length)));
}

export function optionsFrom(values: FormValues, schema: z.ZodType): Record<string, Json> {
  const typed = Object.entries(values).flatMap(([field, text = '']) =>
    field.startsWith(OPTION_PREFIX) ? [[field.slice(OPTION_PREFIX.length), [text.trim()]] as const] : [],
  );
  if (typed.reduce((sum, [, [text]]) => sum + text.length, 0) > MAX_TYPED)
    throw new Problem(
      'body-too-large',
      `The options in a form may have at most ${MAX_TYPED} characters together`,
    );
  return valuesOf(Object.fromEntries(typed), schema);
}

/** The options of a run as they would be typed, by name. */
export function optionTexts(options: Json | undefined): Record<string, string> {
  return Object.fromEntries(Object.entries(options ?? {}).map(([name, value]) => [name, textOf(value)]));
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
