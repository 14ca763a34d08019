/** The result of a dry run on the page of its job, with what differs from an earlier one, and the button to start it. */

import { findJob } from '../../actions/find-job.ts';
import { jsonSchemaOf } from '../../actions/job-options.ts';
import type { StartVerdict } from '../../actions/start-verdict.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { assertMayStart } from '../../http/option-permissions.ts';
import { OUTSIDE_WINDOW } from '../../yaml-jobs/options.ts';
import { withFieldLabels } from '../acts.ts';
import { findPreview, judgePreview, startedFrom } from '../forms/dry-runs.ts';
import { mayChange, whoMay } from '../parts/actions.ts';
import { badge, buttons, card, link, linkButton, notice, shortened } from '../parts/blocks.ts';
import type { FormField } from '../parts/fields.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { pathTo } from '../parts/links.ts';
import { hereWith } from '../parts/lists.ts';
import { reportDetails } from '../parts/report.ts';
import { optionsCode, runBadge, runLine } from '../parts/run-labels.ts';
import { notesTable } from '../parts/run-lists.ts';
import { whenWithDistance } from '../parts/times.ts';
import { changesBetween } from '../preview.ts';
import type { Visit } from '../visit.ts';

const CHANGES_SHOWN = 10;

/** The id of the form with the options, to which the Start buttons belong. */
export const OPTIONS_FORM = 'job-options';

/** `fields`: those of the form beside it. */
export async function previewCard(
  visit: Visit,
  dryRun: RunDetails,
  fields: readonly FormField[],
): Promise<Html> {
  const preview = withFieldLabels(dryRun, fields);
  const { id, state, report, notes, createdAt } = preview;
  const verdict = judgePreview(visit, preview);
  const summary =
    state === 'succeeded'
      ? html`<p class="total">${report?.headline ?? 'The dry run reported nothing.'}</p>${await changes(visit, preview, fields)}`
      : html`<p>${badge(runBadge(preview))} ${runLine(preview)}</p>`;
  const content = [
    html`<div class="body section" aria-live="polite">${summary}${optionsCode(preview)}${verdict.kind === 'closed-window' && notice('waits', verdict.why)}</div>`,
    report?.sheet || report?.lines?.length
      ? reportDetails(visit, report)
      : notes.length > 0 && notesTable(visit, notes),
    html`<div class="body">${buttons(await nextStep(visit, preview, verdict), link(pathTo('runs', id), 'View the dry run'))}</div>`,
  ];
  return card('What it would do', content, html`<small>as of ${whenWithDistance(createdAt, visit)}</small>`);
}

async function changes(
  visit: Visit,
  preview: RunDetails,
  fields: readonly FormField[],
): Promise<HtmlContent> {
  const { before } = visit.query;
  if (before === undefined) return undefined;
  const found = changesBetween(
    withFieldLabels(await findPreview(visit, preview.job, before), fields),
    preview,
  );
  if (found === undefined) return html`<p>Nothing has changed since the earlier preview.</p>`;
  const firstOf = (lines: readonly string[]): string[] => [
    ...lines.slice(0, CHANGES_SHOWN).map((line) => shortened(line)),
    ...(lines.length > CHANGES_SHOWN ? [`${lines.length - CHANGES_SHOWN} more`] : []),
  ];
  return html`<ul class="changes">
    ${firstOf(found.added).map((line) => html`<li><mark>New: ${line}</mark></li>`)}
    ${firstOf(found.removed).map((line) => html`<li class="quiet">No longer: <del>${line}</del></li>`)}
  </ul>`;
}

async function nextStep(visit: Visit, preview: RunDetails, verdict: StartVerdict): Promise<HtmlContent> {
  if (!isOver(preview.state)) return linkButton(hereWith(visit, {}), 'Refresh');
  const started = await startedFrom(visit, preview);
  if (started !== undefined) return linkButton(pathTo('runs', started), 'View the run that was started');
  if (verdict.kind === 'refused') return html`<p>${verdict.why}</p>`;
  const isClosed = verdict.kind === 'closed-window';
  const options = preview.options as Readonly<Record<string, unknown>>;
  const starts = [
    !(isClosed && verdict.isInVain) &&
      (await mayStart(visit, preview.job, options)) &&
      startButton('now', 'Start'),
    isClosed &&
      (await mayStart(visit, preview.job, { ...options, [OUTSIDE_WINDOW]: true })) &&
      startButton('outside', 'Start now, outside the window'),
  ].filter((button) => button !== false);
  return [
    // Enter in a field presses the first button of the form, which must not be a start.
    starts.length > 0 &&
      html`<button form="${OPTIONS_FORM}" hidden></button>${starts}<p class="once-edited" role="status">You have changed the options, so this preview no longer applies. Preview the job again.</p>`,
    whoMay(visit, { job: preview.job }),
  ];
}

function startButton(value: 'now' | 'outside', label: string): Html {
  return html`<button form="${OPTIONS_FORM}" name="start" value="${value}" class="until-edited">${label}…</button>`;
}

async function mayStart(
  visit: Visit,
  job: string,
  options: Readonly<Record<string, unknown>>,
): Promise<boolean> {
  const { properties = {} } = jsonSchemaOf(findJob(visit.engine.jobs, job).job.options);
  if (!mayChange(visit, { job }) || (options[OUTSIDE_WINDOW] === true && !(OUTSIDE_WINDOW in properties)))
    return false;
  return assertMayStart(visit, visit.visitor, job, options).then(
    () => true,
    () => false,
  );
}
