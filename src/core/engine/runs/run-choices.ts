/**
 * A failure of a job stays open until a later run succeeds at the same work. For example, a successful incremental
 * backup does not close the failure of a full backup. Each run therefore stores its *choices*: the values that say
 * which work it does. `repeats_work` in open-failures.lua compares them.
 */
import { z } from 'zod';
import { isMapping } from '../../../common/is-mapping.ts';
import { shortName } from '../../../common/names.ts';
import type { Job, Json } from '../job.ts';
import type { OptionValues } from './run-options.ts';

interface RunOrigin {
  /** The options of each schedule of the job. */
  readonly scheduled: readonly Json[];
  /** The option that names the machine on which the job works, if it has one. */
  readonly subjectOption?: string;
  /** The key of a run that its parent has started and does not wait for. */
  readonly childKey?: string;
  /** In a YAML job, a boolean option selects steps. In other jobs, it mostly tunes how the same work is done. */
  readonly isYamlJob: boolean;
}

/**
 * Returns the choices of a run, in one of two forms:
 *
 *     { machine: 'hv07' }                        for a job that works on one named machine
 *     { 'option mode': '"full"', childKey }      for any other job
 *
 * An option is a choice if it has a fixed set of values, or if the job's schedules set it differently. Other options,
 * such as a version or a list of hosts, are ignored.
 */
export function choicesOf(
  { options: schema, passesOn = [] }: Pick<Job, 'options' | 'passesOn'>,
  runOptions: Json,
  { scheduled, subjectOption, childKey, isYamlJob }: RunOrigin,
): OptionValues {
  const withDefaults = (options: Json): OptionValues => {
    const { data } = schema.safeParse(options);
    return isMapping<Json>(data) ? data : {};
  };
  const values = withDefaults(runOptions);
  const subject = values[subjectOption ?? ''];
  if (typeof subject === 'string') return { machine: shortName(subject) };

  const optionsOfSchedules = scheduled.map(withDefaults);
  const differsBetweenSchedules = (name: string): boolean => {
    const scheduledValues = optionsOfSchedules.map((options) => options[name]);
    return new Set(scheduledValues).size > 1 && scheduledValues.every(isScalar);
  };
  const choices = Object.entries(schema instanceof z.ZodObject ? schema.shape : {})
    // Options in `passesOn`, such as `outsideWindow`, grant a permission and do not select work. A retry runs without
    // them, and must still close the failure.
    .filter(([name]) => !passesOn.includes(name))
    .filter(([name, option]) => hasFixedValues(option, isYamlJob) || differsBetweenSchedules(name))
    .map(([name]) => [`option ${name}`, JSON.stringify(values[name] ?? null)] as const);
  return { ...Object.fromEntries(choices), childKey };
}

function isScalar(value: Json | undefined): boolean {
  return typeof value !== 'object';
}

function hasFixedValues(option: unknown, isYamlJob: boolean): boolean {
  if (option instanceof z.ZodDefault || option instanceof z.ZodOptional)
    return hasFixedValues(option.unwrap(), isYamlJob);
  return option instanceof z.ZodEnum || (isYamlJob && option instanceof z.ZodBoolean);
}
