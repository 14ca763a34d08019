/** The markup of a confirmation, which carries a digest of each fact that it shows, and its place in the audit trail. */
import { createHash } from 'node:crypto';
import { postForm } from '../parts/actions.ts';
import { buttons, notice, shortened } from '../parts/blocks.ts';
import { type FormField, type FormInput, formFields, hiddenFields } from '../parts/fields.ts';
import { type Html, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { localPath, withQuery } from '../parts/links.ts';
import type { ConsolePage, Visit } from '../visit.ts';
import type { FormConfirmation, RejectedInput } from './form.ts';

const LONG_FACT = 300;

export function digestOfFacts(facts: readonly string[] = []): string {
  return facts.map((fact) => createHash('sha256').update(fact).digest('base64url').slice(0, 12)).join('.');
}

export function confirmationPage(
  visit: Visit,
  confirmation: FormConfirmation,
  opened: string,
  rejected?: RejectedInput,
): ConsolePage {
  const { title, explanation, facts = [], details, button } = confirmation;
  const isNew = (fact: string): boolean =>
    rejected !== undefined && !rejected.values.seen?.includes(digestOfFacts([fact]));
  const markAsNew = (text: string): Html => html`<li>${icon('needs')}<mark>New: ${text}</mark></li>`;
  const items = [
    ...(rejected?.changes ?? []).map(markAsNew),
    ...facts.map((fact) =>
      isNew(fact) ? markAsNew(fact) : html`<li>${icon('fine')}${foldIfLong(fact)}</li>`,
    ),
  ];
  const back = html`<a class="button" href="${localPath(visit.query.back)}" data-back>Back</a>`;
  const controls = [
    hiddenFields({ opened }),
    confirmationFields(confirmation, rejected),
    buttons(back, html`<button class="first">${button}</button>`),
  ];
  const body = html`<section class="card ask"><div class="body">
    <h1 id="question" tabindex="-1"${Object.keys(rejected?.faults ?? {}).length === 0 && ' autofocus'}>${title}</h1>
    ${rejected && html`<div role="alert">${notice('needs', rejected.why)}</div>`}
    ${explanation}
    ${items.length > 0 && html`<ul class="checks">${items}</ul>`}
    ${details && html`<div class="section quiet">${details}</div>`}
    ${postForm(visit, withQuery(visit.path, visit.query), controls)}
  </div></section>`;
  return { title, body, isStatic: true };
}

/** A fact may name hundreds of hosts. */
function foldIfLong(fact: string): Html {
  const start = shortened(fact, LONG_FACT);
  return start === fact
    ? html`<span>${fact}</span>`
    : html`<div>${start}<details><summary>Show all</summary>${fact}</details></div>`;
}

function confirmationFields(
  { facts, fields = [], typeToConfirm }: FormConfirmation,
  input?: FormInput,
): Html {
  const typed: FormField[] = typeToConfirm
    ? [{ name: 'typed', label: `Type ${typeToConfirm} to confirm`, required: true }]
    : [];
  return html`${hiddenFields({ seen: digestOfFacts(facts) })}${formFields([...fields, ...typed], input)}`;
}
