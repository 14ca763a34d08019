/** Form fields for the options of a job, from their JSON Schema. Values are written as after `--option` on the command line. */

import type { z } from 'zod';
import { type Arranged, arrange, topLevelName } from '../../../common/settings-layout.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { findJob } from '../../actions/find-job.ts';
import { allowedItems, jsonSchemaOf, needsYaml, typedAs, valuesOf } from '../../actions/job-options.ts';
import { windowOfJob } from '../../actions/start-verdict.ts';
import type { Job, Json } from '../../engine/job.ts';
import type { RunDetails } from '../../engine/runs/runs.ts';
import { fixedOptions, settableOptions } from '../../http/option-permissions.ts';
import { permissionToStart } from '../../http/permissions.ts';
import { Problem } from '../../http/problem.ts';
import { optionText } from '../../reports/options-line.ts';
import { OUTSIDE_WINDOW } from '../../yaml-jobs/options.ts';
import type { Visit } from '../visit.ts';
import { type FormField, labelOf } from './fields.ts';
import type { FormValues } from './form-values.ts';

/** Field names equal the paths of the faults that the API reports. */
export const OPTION_PREFIX = 'options.';
/** Values are parsed as YAML, which is slow. */
const MAX_TYPED = 16_000;

/** An empty field keeps the configured value, so an empty text is typed like this. */
const EMPTY_TEXT = '""';

/** What a person who starts a job decides first. */
const FIRST_OPTIONS = ['hosts', 'limit', OUTSIDE_WINDOW];

/** The common fields, and the others by subject. Mappings are not common. The fields in `unfolded` always are. */
export function arrangeFields(
  fields: readonly FormField[],
  { options, layout }: Pick<Job, 'options' | 'layout'>,
  unfolded: readonly string[] = [],
): Arranged<FormField> {
  const { properties = {} } = jsonSchemaOf(options);
  const shown = [
    ...FIRST_OPTIONS,
    ...(layout?.common ?? []).map(topLevelName).filter((name) => !needsYaml(properties[name])),
    ...unfolded.map((name) => name.replace(OPTION_PREFIX, '')),
  ];
  const named = fields.map((field) => ({ ...field, name: field.name.slice(OPTION_PREFIX.length) }));
  const { common, subjects } = arrange(named, layout && { ...layout, common: shown });
  const restore = (field: FormField): FormField => ({ ...field, name: OPTION_PREFIX + field.name });
  return { common: common.map(restore), subjects: subjects.map(([title, all]) => [title, all.map(restore)]) };
}

/** Required options first. An empty field keeps the configured value or the default, which its placeholder shows. */
function optionFields(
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
      minLength = 0,
    } = typeof property === 'object' ? property : {};
    const usual = typedAs(configured[name] ?? fallback ?? '', property);
    const items = allowedItems(property);
    const mayBeEmptied = type === 'string' && allowed === undefined && minLength === 0 && usual !== '';
    const hint =
      items.length > 0
        ? `Choose from ${items.map((item) => `\`${item}\``).join(', ')}.`
        : mayBeEmptied && `For an empty text, enter \`${EMPTY_TEXT}\`.`;
    const choices = (type === 'boolean' ? [true, false] : allowed)?.map(optionText);
    return {
      name: OPTION_PREFIX + name,
      label: labels[name] ?? title ?? labelOf(name).replace(/ (seconds|minutes|hours|days)$/, ' ($1)'),
      help: hint ? `${description ? asSentence(description) : ''} ${hint}` : description,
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
function optionsInEffect(visit: Visit, job: string): Record<string, Json> {
  const derived = visit.modules.map((module) => module.derivedOptions?.(visit, job));
  return Object.assign({}, visit.config.jobs[job]?.options, ...derived);
}

/** The fields of a job's options. A job without a maintenance window has none for leaving it. */
export function fieldsOfJob(visit: Visit, name: string): FormField[] {
  const { job } = findJob(visit.engine.jobs, name);
  const hasWindow = windowOfJob(visit.config, { name, job }) !== undefined;
  const fields = optionFields(job, optionsInEffect(visit, name));
  return fields.filter((field) => hasWindow || field.name !== OPTION_PREFIX + OUTSIDE_WINDOW);
}

/** The fields of those options that the visitor may override. */
export async function settableFields(visit: Visit, job: string): Promise<FormField[]> {
  const { engine, visitor } = visit;
  const definition = findJob(engine.jobs, job).job;
  const { restricted = false } = definition;
  const may = permissionToStart(visitor.may, job, restricted) ?? 'read';
  const isSettable = await settableOptions(may, job);
  const fixed = await fixedOptions(visit.config, may, job);
  return fieldsOfJob(visit, job).filter(({ name }) => {
    const option = name.slice(OPTION_PREFIX.length);
    return isSettable(option) && !fixed.includes(option);
  });
}

export function optionsFrom(values: FormValues, schema: z.ZodType): Record<string, Json> {
  const typed = Object.entries(values).flatMap(([field, text = '']) =>
    field.startsWith(OPTION_PREFIX)
      ? [[field.slice(OPTION_PREFIX.length), [text.trim() === EMPTY_TEXT ? '' : text.trim()]] as const]
      : [],
  );
  if (typed.reduce((sum, [, [text]]) => sum + text.length, 0) > MAX_TYPED)
    throw new Problem(
      'body-too-large',
      `The options in a form may have at most ${MAX_TYPED} characters together`,
    );
  return valuesOf(Object.fromEntries(typed), schema);
}

/** What the fields must contain to give a new run the options of this one. */
export function valuesOfRun(
  { engine, config }: Visit,
  { job, options }: Pick<RunDetails, 'job' | 'options'>,
): FormValues {
  const schema = engine.jobs.get(job)?.job.options;
  const usual = optionTexts(config.jobs[job]?.options, schema);
  const own = Object.entries(optionTexts(options, schema)).filter(([name, text]) => text !== usual[name]);
  return Object.fromEntries(own.map(([name, text]) => [OPTION_PREFIX + name, text || EMPTY_TEXT]));
}

/** The options of a run as they would be typed, by name. */
export function optionTexts(
  options: Json | undefined,
  schema: z.ZodType | undefined,
): Record<string, string> {
  const properties = schema && jsonSchemaOf(schema).properties;
  const entries = Object.entries(options ?? {});
  return Object.fromEntries(entries.map(([name, value]) => [name, typedAs(value, properties?.[name])]));
}
