/** The definition of a form below `/do/`, and the way from a form to an operator action. */

import type { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import { formatPath, issuesOf, zodMessage } from '../../../common/validation-messages.ts';
import type { OperatorAction } from '../../actions/action.ts';
import { within } from '../../engine/within.ts';
import { formatPermission, jobOfRoute, mayOperate } from '../../http/permissions.ts';
import { faulty, Problem } from '../../http/problem.ts';
import type { FormField, FormInput } from '../parts/fields.ts';
import type { FormValues } from '../parts/form-values.ts';
import type { FormOutcome } from '../parts/frame.ts';
import type { HtmlContent } from '../parts/html.ts';
import type { ConsolePage, Visit } from '../visit.ts';

/** A submission that was not carried out. `faults` has those that belong to a field. */
export interface RejectedInput extends FormInput {
  readonly why: string;
  /** What people have done to the subject since the form was opened. */
  readonly changes: readonly string[];
}

export interface FormConfirmation {
  readonly title: string;
  /** Continues the title, above the facts. */
  readonly explanation?: HtmlContent;
  /** What the change affects. If any of this differs when the form is submitted, it is shown again instead. */
  readonly facts?: readonly string[];
  /** Explanations, and facts that may change without making the decision a different one. */
  readonly details?: HtmlContent;
  readonly fields?: readonly FormField[];
  /** Verb and object. */
  readonly button: string;
  /** For what cannot be undone: the text that must be typed. It also requires a recent sign-in. */
  readonly typeToConfirm?: string | undefined;
  /** For a form that is part of a page: that page, which then takes the place of the confirmation. */
  readonly page?: ((rejected?: RejectedInput) => Promise<ConsolePage>) | undefined;
  submit(values: FormValues): Promise<FormOutcome>;
}

export interface ConsoleForm {
  /** The query parameter that says whose permission is needed. Without one, only full operators may use the form. */
  readonly scope?: 'run' | 'job';
  /** It shows more than its job or run, so it also needs a permission that reads everything. */
  readonly readsCloud?: true;
  /** Reads the facts: once for the page, and again on submission. */
  open(visit: Visit): Promise<OpenedForm> | OpenedForm;
}

/** An outcome means that there is nothing left to do, and a page that a submission is still being carried out. */
type OpenedForm = FormConfirmation | FormOutcome | ConsolePage;

/** Forms by the last part of their path. */
export type ConsoleForms = Readonly<Record<string, ConsoleForm>>;

export function forbidden({ visitor: { name, may } }: Visit): Problem {
  return new Problem('forbidden', `${name} ${formatPermission(may)}, so nothing was changed`);
}

/** What a form passes to an action: only its fields, but with any values, because they are validated. */
type Entered<Fields> = { readonly [Name in keyof Fields]?: unknown } & object;

/** The warnings of the actions that a request has performed. */
const warnings = new WeakMap<Visit, readonly string[]>();

/** Runs an operator action with the permission check and validation of the API, and with the check that its command makes. */
export async function perform<Params, Body, Result extends z.ZodType>(
  visit: Visit,
  action: OperatorAction<Params, Body, Result>,
  {
    params = {},
    body = {},
  }: { readonly params?: Partial<NoInfer<Params>>; readonly body?: Entered<NoInfer<Body>> },
): Promise<RecordOf<Result>> {
  if (!mayOperate(visit.visitor.may, action.job ?? jobOfRoute(action.route[1], params)))
    throw forbidden(visit);
  const input = { ...validated(action.params, params), ...validated(action.body, body) };
  const result = await visit.ask(() => action.run(input, visit));
  // The change has been made, so a check that is slow or fails must not make it look refused.
  const check = action.warn?.(result, visit).catch(() => undefined);
  const warning = await within(visit.limits.answerMs / 3, check);
  if (warning !== undefined) warnings.set(visit, [...(warnings.get(visit) ?? []), warning]);
  return result;
}

/** Without a schema, the action has no such fields. */
function validated<Fields>(schema: z.ZodType<Fields> | undefined, given: object): Fields {
  if (schema === undefined) return {} as Fields;
  const defined = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const { success, data, error } = schema.safeParse(defined, { error: zodMessage });
  if (success) return data;
  throw faulty(issuesOf(error).map(({ path, message }) => ({ path: formatPath(path), message })));
}

/** A parameter of the query string that the form cannot do without. */
export function subjectOf({ query }: Visit, name: string): string {
  const value = query[name];
  if (value === undefined)
    throw new Problem('not-found', `This link is incomplete, because the parameter "${name}" is missing`);
  return value;
}

/** Adds the warnings that the command line prints after the same actions. */
export function withWarnings(visit: Visit, outcome: FormOutcome): FormOutcome {
  const found = warnings.get(visit);
  return found ? { ...outcome, tone: 'needs', text: [outcome.text, ...found].join(' ').trim() } : outcome;
}

/** Refuses a value that the other choices in the form leave without effect. */
export function refuseUnused(path: string, message: string): never {
  throw faulty([{ path, message }]);
}

export function nothingChanged(why: string): FormOutcome {
  return { tone: 'held', text: `${why} Nothing was changed.` };
}

declare module '../../module-api/define-module.ts' {
  interface Contributions {
    /** Forms of the console. One with the name of a form of the core takes its place. */
    readonly forms: ConsoleForms;
  }
}

/** A form that lists hazards among its facts is the console's `--force`, so a tap alone must not confirm it. */
export function confirmHazards(
  { job }: { readonly job: string },
  hazards: readonly string[],
  button: string,
): Pick<FormConfirmation, 'button' | 'typeToConfirm'> {
  return hazards.length === 0 ? { button } : { button: `${button} anyway`, typeToConfirm: job };
}
