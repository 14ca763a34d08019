/** Form fields, each with its label, help text and fault. */

import { asSentence } from '../../../common/text/sentence.ts';
import { capitalised } from './blocks.ts';
import type { FormValues } from './form-values.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { selectOptions } from './lists.ts';

export interface FormField {
  readonly name: string;
  readonly label: string;
  readonly help?: string | undefined;
  readonly initial?: string | undefined;
  readonly placeholder?: string;
  readonly required?: boolean;
  /** Masked, and never sent back to the browser. */
  readonly secret?: boolean;
  /** Values that the browser offers while she types. Others are accepted too. */
  readonly suggestions?: readonly (readonly [value: string, label: string])[];
  /** How a confirmation shows the value, if not as it is typed. */
  readonly shown?: (value: string) => string;
  readonly select?: readonly (readonly [value: string, label: string])[];
  readonly radios?: readonly (readonly [value: string, label: string, consequence: string])[];
}

/** What was entered, and what is wrong with it, by field name. */
export interface FormInput {
  readonly values: FormValues;
  readonly faults: FormValues;
}

export const WHY_FIELD: FormField = {
  name: 'why',
  label: 'Reason',
  help: 'Optional. It is recorded in the audit log.',
};

/** The choice between the two values of a switch, each with its meaning. */
export function switchField(label: string, off: string, on: string): Omit<FormField, 'name'> {
  const select = [
    ['', off],
    ['true', on],
  ] as const;
  return { label, help: undefined, select };
}

/** `Max moves` for `maxMoves`. */
export function labelOf(name: string): string {
  return capitalised(name.replaceAll(/(?<=[a-z])(?=[A-Z])|[_-]/g, ' ').toLowerCase());
}

/** The first field with a fault gets the focus. */
export function formFields(
  fields: readonly FormField[],
  input: FormInput = { values: {}, faults: {} },
): Html[] {
  const firstFaulty = fields.find(({ name }) => name in input.faults);
  return fields.map((field) => formField(field, input, field === firstFaulty));
}

function formField(field: FormField, { values, faults }: FormInput, hasFocus: boolean): Html {
  const { name, label, help, required, secret, select, radios, placeholder, suggestions } = field;
  const value = (secret ? undefined : values[name]) ?? field.initial;
  const id = `field-${name}`;
  const fault = faults[name] && html`<strong class="failed fault">${asSentence(faults[name])}</strong> `;
  if (radios !== undefined) {
    const choices = radios.map(
      ([choice, title, consequence], i) => html`<label>
        <input type="radio" name="${name}" value="${choice}" required${hasFocus && i === 0 && ' autofocus'}${choice === value && ' checked'}>
        <strong>${title}</strong><small>${consequence}</small>
      </label>`,
    );
    return html`<fieldset class="choice"><legend class="unseen">${label}</legend>${choices}${fault}</fieldset>`;
  }
  const shared = html`id="${id}" name="${name}" aria-describedby="${id}-help"${required && ' required'}${hasFocus && ' autofocus'}${fault && html` aria-invalid="true"`}`;
  const control = select
    ? html`<select ${shared}>${selectOptions(select, value)}</select>`
    : html`<input ${shared} type="${secret ? 'password' : 'text'}" value="${value}" placeholder="${placeholder}" autocapitalize="none"${suggestions && html` list="${id}-list"`}>`;
  const offered = suggestions?.map(
    ([offer, kind]) => html`<option value="${offer}" label="${kind}"></option>`,
  );
  const list = offered && html`<datalist id="${id}-list">${offered}</datalist>`;
  return html`<div class="field"><label for="${id}">${label}</label>${control}${list}<small id="${id}-help">${fault}${helpText(help)}</small></div>`;
}

/** Descriptions of options put names and values in backticks, as the reference does. */
export function helpText(help = ''): HtmlContent {
  return (
    help !== '' && help.split(/`([^`]+)`/).map((part, i) => (i % 2 === 0 ? part : html`<code>${part}</code>`))
  );
}

export function hiddenFields(values: FormValues): HtmlContent {
  return Object.entries(values).map(
    ([name, value]) => value !== undefined && html`<input type="hidden" name="${name}" value="${value}">`,
  );
}
