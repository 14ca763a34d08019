/**
 * Routes of the forms. A submission is carried out only if the person has the permission and has seen the current facts,
 * if nobody has changed its subject since the form was opened, and only once however often it is sent.
 */

import type { FastifyReply, FastifyRequest } from 'fastify';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { App } from '../../http/context.ts';
import { applyProblem } from '../../http/error-handler.ts';
import { faulty, Problem, type ProblemFault } from '../../http/problem.ts';
import { mayChange } from '../parts/actions.ts';
import { type FormValues, formValuesOf } from '../parts/form-values.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { localPath, withQuery } from '../parts/links.ts';
import { FILTERING_PAGE, PAGE, redirect, sendPage } from '../respond.ts';
import { type ConsoleContext, type ConsolePage, type Visit, visitOf } from '../visit.ts';
import { describeChangesSinceOpened } from './changed-subject.ts';
import { confirmationPage, digestOfFacts } from './confirmation.ts';
import {
  type ConsoleForm,
  type ConsoleForms,
  type FormConfirmation,
  forbidden,
  type RejectedInput,
  withWarnings,
} from './form.ts';

/** What cannot be undone requires a sign-in that is at most this old. */
const RECENT_SIGN_IN_MS = 12 * HOUR_MS;
const REMEMBERED_SUBMISSIONS = 1000;

/** `position`: where the audit trail ended before the facts were read. */
type OpenForm = FormConfirmation & { readonly position: string };

class SituationChanged extends Problem {
  readonly changes: readonly string[];

  constructor(changes: readonly string[]) {
    super(
      'refused',
      'The situation has changed since you opened this form, so nothing was done. Please review it again',
    );
    this.changes = changes;
  }
}

export function addFormRoutes(app: App, context: ConsoleContext, forms: ConsoleForms): void {
  const { config } = context;
  const submissions = new Map<string, Promise<FormOutcome>>();

  function remember(key: string, outcome: Promise<FormOutcome>): Promise<FormOutcome> {
    submissions.set(key, outcome);
    if (submissions.size > REMEMBERED_SUBMISSIONS) submissions.delete(submissions.keys().next().value!);
    outcome.catch(() => submissions.delete(key));
    return outcome;
  }

  async function handle(
    form: ConsoleForm,
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<FastifyReply> {
    const visit = await visitOf(request, context);
    const { session } = visit.visitor;
    const signIn = (again?: 1) =>
      redirect(reply, config, withQuery('/sign-in', { next: request.url, again }));
    const finish = (outcome: FormOutcome) =>
      redirect(reply, config, outcome.next ?? localPath(visit.query.back), outcome);
    if (session === undefined) return signIn();
    if (!mayChange(visit, form.scope && { [form.scope]: visit.query[form.scope] })) throw forbidden(visit);

    const values = formValuesOf(request.body);
    const key = digestOfFacts([JSON.stringify([request.url, values])]);
    const position = await visit.ask(() => visit.engine.audit.position());
    const opened = await visit.ask(async () => form.open(visit));
    const earlier = submissions.get(key);
    if (earlier !== undefined) return finish(await earlier);
    if ('body' in opened) return sendPage(reply, visit, opened);
    if (!('submit' in opened)) return finish(opened);
    if (opened.typeToConfirm && visit.now.getTime() - Date.parse(session.createdAt) > RECENT_SIGN_IN_MS)
      return signIn(1);
    const shown = { ...opened, position };
    if (request.method !== 'POST') return sendPage(reply, visit, await pageOf(visit, shown));
    return remember(key, submit(visit, opened, values)).then(finish, (error: unknown) =>
      showAgain(reply, visit, shown, error),
    );
  }

  for (const [name, form] of Object.entries(forms))
    app.route({
      ...(form.scope === undefined || form.readsCloud ? PAGE : FILTERING_PAGE),
      method: ['GET', 'POST'],
      url: `/do/${name}`,
      handler: (request, reply) => handle(form, request, reply),
    });
}

async function submit(
  visit: Visit,
  confirmation: FormConfirmation,
  values: FormValues,
): Promise<FormOutcome> {
  const { facts, fields = [], typeToConfirm } = confirmation;
  const changes = await visit.ask(() => describeChangesSinceOpened(visit, fields, values));
  if (changes.length > 0 || (values.seen ?? '') !== digestOfFacts(facts)) throw new SituationChanged(changes);
  if (typeToConfirm && values.typed?.trim() !== typeToConfirm)
    throw faulty([{ path: 'typed', message: `Please type ${typeToConfirm} exactly as shown.` }]);
  return withWarnings(visit, await confirmation.submit(values));
}

/** The form with what was entered, and each fault at its field. */
async function showAgain(
  reply: FastifyReply,
  visit: Visit,
  confirmation: OpenForm,
  error: unknown,
): Promise<FastifyReply> {
  const { request } = reply;
  const { detail, faults = [] } = applyProblem(error, { request, reply, context: visit });
  const names = ['typed', ...(confirmation.fields ?? []).map(({ name }) => name)];
  const atFields = faults.flatMap((fault) => faultAtField(fault, names));
  const areAllAtFields = faults.length > 0 && atFields.length === faults.length;
  const rejected = {
    why: areAllAtFields ? 'Nothing was changed. Please correct the marked fields.' : detail,
    values: formValuesOf(request.body),
    faults: Object.fromEntries(atFields),
    changes: error instanceof SituationChanged ? error.changes : [],
  };
  return sendPage(reply, visit, await pageOf(visit, confirmation, rejected));
}

/** A fault in a part of a value, such as `options.allow.cold`, belongs to the field of the whole value. */
function faultAtField({ path, message }: ProblemFault, fields: readonly string[]): [string, string][] {
  if (fields.includes(path)) return [[path, message]];
  const field = fields.find((name) => path.startsWith(`${name}.`) || path.startsWith(`${name}[`));
  if (field === undefined) return [];
  const part = path.slice(field.length).replace(/^\./, '');
  return [[field, /^\[?\d+\]?$/.test(part) ? message : `${part}: ${message}`]];
}

async function pageOf(visit: Visit, form: OpenForm, rejected?: RejectedInput): Promise<ConsolePage> {
  return form.page?.(rejected) ?? confirmationPage(visit, form, form.position, rejected);
}
