/** The form of an act. It is a dialog at first, and then stands below the preview that was made with its entries. */

import type { RunDetails } from '../../engine/runs/runs.ts';
import { settableOptions } from '../../http/option-permissions.ts';
import { faulty, Problem } from '../../http/problem.ts';
import { type ConsoleAct, findAct, type ShownAct } from '../acts.ts';
import { postForm } from '../parts/actions.ts';
import { buttons, card, columns, heading, link, notice } from '../parts/blocks.ts';
import { type FormField, formFields } from '../parts/fields.ts';
import type { FormValues } from '../parts/form-values.ts';
import { html } from '../parts/html.ts';
import { localPath, withQuery } from '../parts/links.ts';
import { OPTIONS_FORM, previewCard } from '../views/job-preview.ts';
import type { ConsolePage, Visit } from '../visit.ts';
import { awaitDryRun, findPreview } from './dry-runs.ts';
import { type ConsoleForm, type RejectedInput, subjectOf } from './form.ts';
import { submitPreview } from './preview-form.ts';

export function actForm(act: ConsoleAct): ConsoleForm {
  return {
    scope: 'job',
    readsCloud: true,
    async open(visit) {
      const { query } = visit;
      const fields = await listFields(visit, act);
      const preview =
        query.preview === undefined ? undefined : await findPreview(visit, act.job, query.preview);
      const shown = preview && findAct(visit, preview);
      if (preview !== undefined && shown?.act !== act)
        throw new Problem('not-found', `${preview.id} is not a preview of this form`);
      const hasField = fields.some(({ name }) => name === act.subject);
      const subject = hasField ? undefined : (shown?.subject ?? subjectOf(visit, act.subject));
      return {
        title: `${act.title(subject)}?`,
        details: act.explanation,
        fields: fields.map((field) => ({ ...field, initial: query[field.name] ?? field.initial })),
        button: 'Preview',
        page: preview && shown && ((rejected) => actPage(visit, { ...shown, fields, preview }, rejected)),
        submit: (values) =>
          submitPreview(visit, values, {
            job: act.job,
            page: withQuery(visit.path, { job: query.job, back: query.back }),
            isPreviewOf: () =>
              fields.every(({ name }) => values[name]?.trim() === shown?.values[name]?.trim()),
            async startPreview() {
              assertFilledIn(fields, values);
              const id = await act.preview(visit, { ...values, ...(subject && { [act.subject]: subject }) });
              return awaitDryRun(visit, id);
            },
          }),
      };
    },
  };
}

/** Without the choices that the visitor may not make. */
async function listFields(visit: Visit, act: ConsoleAct): Promise<FormField[]> {
  const isSettable = await settableOptions(visit.visitor.may, act.job);
  return act.fields(visit).filter(({ name, select }) => select === undefined || isSettable(name));
}

/** A browser checks only that a required field is not empty, and a blank one arrives as missing. */
function assertFilledIn(fields: readonly FormField[], values: FormValues): void {
  const missing = fields.filter(({ name, required }) => required && values[name] === undefined);
  if (missing.length > 0)
    throw faulty(missing.map(({ name }) => ({ path: name, message: 'Please fill this in.' })));
}

interface PreviewedAct extends ShownAct {
  readonly fields: readonly FormField[];
  readonly preview: RunDetails;
}

async function actPage(
  visit: Visit,
  { act, title, values, otherOptions, fields, preview }: PreviewedAct,
  rejected: RejectedInput | undefined,
): Promise<ConsolePage> {
  const input = rejected ?? { values, faults: act.faultsOf?.(preview, visit) ?? {} };
  const withoutInitial = fields.map((field) => ({ ...field, initial: undefined }));
  const controls = html`<div class="form">
    ${rejected && html`<div role="alert">${notice('needs', rejected.why)}</div>`}
    ${formFields(withoutInitial, input)}
    ${buttons(html`<button>Preview again</button>`)}
  </div>`;
  return {
    title,
    isStatic: rejected !== undefined,
    body: [
      heading(title, {
        trail: link(localPath(visit.query.back), 'Back'),
        lead: 'This is a preview. Nothing changes until you start it.',
      }),
      columns(
        rejected === undefined &&
          (await previewCard(visit, { ...preview, ownOptions: otherOptions }, fields)),
        card('Your choices', postForm(visit, withQuery(visit.path, visit.query), controls, OPTIONS_FORM)),
      ),
    ],
  };
}
