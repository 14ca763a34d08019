/** Buttons that lead to changes. People without the permission get no button; the server checks again on every request. */

import { randomUUID } from 'node:crypto';
import { formatList } from '../../../common/format.ts';
import { jobOfRun } from '../../../common/run-names.ts';
import type { RunBrief } from '../../engine/runs/runs.ts';
import { mayOperate, permissionToStart } from '../../http/permissions.ts';
import { csrfToken } from '../access/cookies.ts';
import type { Visit } from '../visit.ts';
import { link, linkButton } from './blocks.ts';
import { hiddenFields } from './fields.ts';
import type { FormLink, FormValues } from './form-values.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { pathTo, withQuery } from './links.ts';
import { OPTION_PREFIX } from './option-fields.ts';

export function mayChange({ visitor }: Pick<Visit, 'visitor'>, subject: FormValues = {}): boolean {
  return visitor.session !== undefined && mayOperate(visitor.may, jobOfSubject(subject));
}

function jobOfSubject({ run, job }: FormValues): string | undefined {
  return run === undefined ? job : jobOfRun(run);
}

export function formPath({ path, query }: Visit, { form, subject }: Omit<FormLink, 'label'>): string {
  return withQuery(`/do/${form}`, {
    ...subject,
    back: path.startsWith('/do/') ? query.back : withQuery(path, query),
  });
}

/** Opens a confirmation: as a dialog with JavaScript, otherwise as a page. */
export function confirmButton(visit: Visit, target: FormLink): HtmlContent {
  return (
    mayChange(visit, target.subject) &&
    target.notBy?.toLowerCase() !== visit.by.toLowerCase() &&
    html`<a class="button" href="${formPath(visit, target)}" data-ask>${target.label}…</a>`
  );
}

/** Acts at once. For changes that are harmless or easy to undo. */
export function instantButton(visit: Visit, target: FormLink): HtmlContent {
  return (
    mayChange(visit, target.subject) &&
    postForm(visit, formPath(visit, target), html`<button>${target.label}</button>`)
  );
}

/** A form with the session's CSRF token, and a key that makes a repeated submission harmless. */
export function postForm(
  { visitor: { session } }: Visit,
  action: string,
  content: HtmlContent,
  id?: string,
): Html {
  const guards = hiddenFields({ csrf: session && csrfToken(session.secret), once: randomUUID() });
  return html`<form method="post" action="${action}"${id && html` id="${id}"`}>${guards}${content}</form>`;
}

/** Takes the place of buttons that the visitor may not use. */
export function whoMay(visit: Visit, subject: FormValues = {}): HtmlContent {
  if (mayChange(visit, subject)) return undefined;
  if (visit.visitor.session === undefined)
    return html`<small class="wide">${link(withQuery('/sign-in', { next: visit.path }), 'Sign in')} to make changes.</small>`;
  const { tokens, oidc } = visit.config.http;
  const groups = Object.entries(oidc?.groups ?? {}).map(([group, may]) => ({
    name: `the group ${group}`,
    may,
  }));
  const names = [...groups, ...tokens]
    .filter(({ may }) => mayOperate(may, jobOfSubject(subject)))
    .map(({ name }) => name);
  return html`<small class="wide">${names.length === 0 ? 'Nobody' : `Only ${formatList(names, 4)}`} can make changes here.</small>`;
}

function asOptionFields(options: FormValues): FormValues {
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [OPTION_PREFIX + name, value]));
}

/** Leads to the page of a run's job, with the options of that run filled in. Work for another run is not repeated alone. */
export function againButton(visit: Visit, { id, job, parent, trigger }: RunBrief): HtmlContent {
  const definition = visit.engine.jobs.get(job)?.job;
  return (
    parent === undefined &&
    trigger.kind !== 'run' &&
    definition !== undefined &&
    mayChange(visit, { job }) &&
    permissionToStart(visit.visitor.may, job, definition.restricted === true) !== undefined &&
    linkButton(withQuery(pathTo('jobs', job), { again: id }), 'Run again…')
  );
}

/** Leads to the page of a job, with some options filled in. */
export function jobButton(visit: Visit, job: string, label: string, options: FormValues = {}): HtmlContent {
  return (
    visit.engine.jobs.has(job) &&
    mayChange(visit, { job }) &&
    linkButton(withQuery(pathTo('jobs', job), asOptionFields(options)), `${label}…`)
  );
}
