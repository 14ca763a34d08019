/**
 * An act is a use of a job that has a name of its own, such as "Drain hv07". Its form, its preview, its confirmation and
 * its run are shown with the labels of that form, instead of the options of the job.
 */

import type { Json, Report } from '../engine/job.ts';
import type { RunDetails } from '../engine/runs/runs.ts';
import type { OwnOptions } from '../reports/options-line.ts';
import { withSwitchLabels } from '../reports/switches.ts';
import type { FormField } from './parts/fields.ts';
import type { FormValues } from './parts/form-values.ts';
import { OPTION_PREFIX } from './parts/option-fields.ts';
import type { Visit } from './visit.ts';

export type ActRun = Pick<RunDetails, 'job' | 'options' | 'ownOptions' | 'report'>;

export interface ConsoleAct {
  readonly job: string;
  /** The field or the parameter of the address that names what the act is about. */
  readonly subject: string;
  /** Such as `Drain hv07`. There is no subject until its field has been filled in. */
  title(subject: string | undefined): string;
  /** The button that finally starts it. */
  readonly button: string;
  /** What the form says before there is a preview. */
  readonly explanation: string;
  /** A field that sets an option as it is has the name of that option. `reason` also goes into the audit trail. */
  fields(visit: Visit): readonly FormField[];
  /** The other options that the subject and the fields stand for. */
  readonly otherOptions?: readonly string[];
  /** Performs the operator action as a dry run, and returns the id of that run. */
  preview(visit: Visit, values: FormValues): Promise<string>;
  /** The subject and the entries that give a run these options. Undefined if the run is not this act. */
  valuesOf(options: Readonly<Record<string, Json>>, visit: Visit): FormValues | undefined;
  /** The words for a run whose report shows that it does something else than the form has said. */
  variantOf?(report: Report, subject: string): ActVariant | undefined;
  /** What a preview has found wrong with the entries, by field. */
  faultsOf?(preview: RunDetails, visit: Visit): FormValues;
  /** What the confirmation repeats from the preview. */
  factsOf?(preview: RunDetails, visit: Visit): string[];
}

interface ActVariant {
  readonly title: string;
  readonly button: string;
  /** For the activity, such as `started the reinstallation of hv07`. */
  readonly did?: string;
  /** It destroys data, so the confirmation asks for the name of the subject. */
  readonly isDestructive?: true;
}

/** A run in the words of its act. */
export interface ShownAct extends ActVariant {
  readonly act: ConsoleAct;
  readonly subject: string;
  readonly values: FormValues;
  /** Such as `Reason: disk swap`, for each field that has been filled in. */
  readonly entries: readonly string[];
  /** The options that set the run apart, but have no field. */
  readonly otherOptions: OwnOptions | undefined;
}

export function findAct(visit: Visit, { job, options, ownOptions, report }: ActRun): ShownAct | undefined {
  for (const act of visit.modules.flatMap(({ acts = {} }) => Object.values(acts))) {
    const values = act.job === job && act.valuesOf(options as Readonly<Record<string, Json>>, visit);
    if (!values) continue;
    const fields = act.fields(visit);
    const subject = values[act.subject]!;
    const covered = new Set([act.subject, ...fields.map(({ name }) => name), ...(act.otherOptions ?? [])]);
    const others = Object.entries(ownOptions ?? {}).filter(([name]) => !covered.has(name));
    return {
      act,
      subject,
      title: act.title(subject),
      button: act.button,
      ...(report && act.variantOf?.(report, subject)),
      values,
      entries: fields.flatMap((field) => (field.name === act.subject ? [] : describeEntry(field, values))),
      otherOptions: others.length === 0 ? undefined : Object.fromEntries(others),
    };
  }
  return undefined;
}

function describeEntry({ name, label, select, shown }: FormField, values: FormValues): string[] {
  const value = values[name];
  if (value === undefined) return [];
  const text = select?.find(([choice]) => choice === value)?.[1] ?? shown?.(value) ?? value;
  return [`${label}${label.endsWith('?') ? '' : ':'} ${text}`];
}

/** The result of a run, in which the switches of the command line are named as in a form with these fields. */
export function withFieldLabels(run: RunDetails, fields: readonly FormField[]): RunDetails {
  const switches = fields.flatMap(({ name, label, select }) => {
    const choice = select?.find(([value]) => value === 'true')?.[1];
    return choice === undefined ? [] : { option: name.replace(OPTION_PREFIX, ''), field: label, choice };
  });
  const { report, notes, error, headline } = run;
  const reworded = JSON.parse(JSON.stringify({ report, notes, error, headline }), (_, value: unknown) =>
    typeof value === 'string' && value.includes('--') ? withSwitchLabels(value, switches) : value,
  ) as Partial<RunDetails>;
  return { ...run, ...reworded };
}
