/**
 * The options form on the page of a job. Its Start buttons submit the fields too, so they lead to the confirmation only
 * if the preview was made with the values that the fields have now.
 */

import { isDeepStrictEqual } from 'node:util';
import { findJob } from '../../actions/find-job.ts';
import type { Json } from '../../engine/job.ts';
import type { RunDetails } from '../../engine/runs/runs.ts';
import { OUTSIDE_WINDOW } from '../../yaml-jobs/options.ts';
import type { FormValues } from '../parts/form-values.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { changeQuery, pathTo, withQuery } from '../parts/links.ts';
import { optionsFrom, settableFields, valuesOfRun } from '../parts/option-fields.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { jobPage } from '../views/jobs.ts';
import type { Visit } from '../visit.ts';
import { findPreview, judgePreview, startDryRun } from './dry-runs.ts';
import { type ConsoleForm, subjectOf } from './form.ts';

export const PREVIEW_FORM: ConsoleForm = {
  scope: 'job',
  async open(visit) {
    const { name, job } = findJob(visit.engine.jobs, subjectOf(visit, 'job'));
    const onJobPage = { ...visit, path: pathTo('jobs', name), params: { name }, query: {} };
    return {
      title: `Preview "${jobTitle(visit.engine, name)}"`,
      fields: await settableFields(visit, name),
      button: 'Preview',
      page: async (rejected) => ({ ...(await jobPage(onJobPage, rejected)), isStatic: true }),
      async submit(values) {
        const options = optionsFrom(values, job.options);
        return submitPreview(visit, values, {
          job: name,
          page: onJobPage.path,
          // The values are compared, because `a, b` and `a,b` are the same list.
          isPreviewOf: (shown) =>
            isDeepStrictEqual(options, optionsFrom(valuesOfRun(visit, shown), job.options)),
          startPreview: () => startDryRun(visit, { job: name, options }),
        });
      },
    };
  },
};

/** What has been entered into a form that stands beside a preview. */
interface PreviewEntries {
  readonly job: string;
  /** The address of the page that shows the previews. */
  readonly page: string;
  /** Whether this preview was made with these entries. */
  isPreviewOf(this: void, shown: RunDetails): boolean;
  startPreview(this: void): Promise<RunDetails>;
}

/** `start` says which of the Start buttons was pressed, if any. */
export async function submitPreview(
  visit: Visit,
  { start }: FormValues,
  { job, page, isPreviewOf, startPreview }: PreviewEntries,
): Promise<FormOutcome> {
  const show = ({ id }: RunDetails): FormOutcome => ({ text: '', next: changeQuery(page, { preview: id }) });
  const confirm = ({ id }: RunDetails, before?: string): FormOutcome => ({
    text: '',
    next: withQuery('/do/start', { job, preview: id, back: changeQuery(page, { preview: id, before }) }),
  });
  if (start === undefined) return show(await startPreview());
  const shown = await findPreview(visit, job, subjectOf(visit, 'preview'));
  if (!isPreviewOf(shown))
    return {
      ...show(await startPreview()),
      tone: 'needs',
      text: 'Nothing was started, because the options have changed. Please review the new preview.',
    };
  if (start !== 'outside') return confirm(shown, visit.query.before);
  const options = { ...(shown.options as Record<string, Json>), [OUTSIDE_WINDOW]: true };
  const outside = await startDryRun(visit, { job, options, retryOf: shown.retryOf }, visit.limits.recheckMs);
  return judgePreview(visit, outside).kind === 'possible' ? confirm(outside) : show(outside);
}
