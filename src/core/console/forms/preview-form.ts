/**
 * The options form on the page of a job. Its Start buttons submit the fields too, so they lead to the confirmation only
 * if the preview was made with the values that the fields have now.
 */

import { isDeepStrictEqual } from 'node:util';
import { findJob } from '../../actions/find-job.ts';
import type { RunDetails } from '../../engine/runs/runs.ts';
import { OUTSIDE_WINDOW } from '../../yaml-jobs/options.ts';
import type { FormValues } from '../parts/form-values.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { optionsFrom, settableFields, valuesOfRun } from '../parts/option-fields.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { jobPage } from '../views/jobs.ts';
import type { Visit } from '../visit.ts';
import { type ConsoleForm, subjectOf } from './form.ts';
import { findPreview, judgePreview, startDryRun } from './start-form.ts';

export const PREVIEW_FORM: ConsoleForm = {
  scope: 'job',
  async open(visit) {
    const { name } = findJob(visit.engine.jobs, subjectOf(visit, 'job'));
    const onJobPage = { ...visit, path: pathTo('jobs', name), params: { name }, query: {} };
    return {
      title: `Preview "${jobTitle(visit.engine, name)}"`,
      fields: await settableFields(visit, name),
      button: 'Preview',
      page: async (rejected) => ({ ...(await jobPage(onJobPage, rejected)), isStatic: true }),
      submit: (values) => submit(visit, name, values),
    };
  },
};

async function submit(visit: Visit, job: string, values: FormValues): Promise<FormOutcome> {
  const schema = findJob(visit.engine.jobs, job).job.options;
  const options = optionsFrom(values, schema);
  if (values.start === undefined) return show(await startDryRun(visit, { job, options }));
  const shown = await findPreview(visit, job, subjectOf(visit, 'preview'));
  // The values are compared, because `a, b` and `a,b` are the same list.
  if (!isDeepStrictEqual(options, optionsFrom(valuesOfRun(visit, shown), schema)))
    return {
      ...show(await startDryRun(visit, { job, options })),
      tone: 'needs',
      text: 'Nothing was started, because the options have changed. Please review the new preview.',
    };
  if (values.start !== 'outside') return confirm(shown, visit.query.before);
  const wanted = { job, options: { ...options, [OUTSIDE_WINDOW]: true }, retryOf: shown.retryOf };
  const outside = await startDryRun(visit, wanted, visit.limits.recheckMs);
  return judgePreview(visit, outside).kind === 'possible' ? confirm(outside) : show(outside);
}

function show(preview: RunDetails): FormOutcome {
  return { text: '', next: pathOfPreview(preview) };
}

function confirm(preview: RunDetails, before?: string): FormOutcome {
  const subject = { job: preview.job, preview: preview.id, before };
  return { text: '', next: withQuery('/do/start', { ...subject, back: pathOfPreview(preview, before) }) };
}

function pathOfPreview({ job, id }: RunDetails, before?: string): string {
  return withQuery(pathTo('jobs', job), { preview: id, before });
}
