/** The scripts of a job or a run, for those who may start the job. */
import { formatCount } from '../../../common/format.ts';
import { mayOperate, permissionToStart } from '../../http/permissions.ts';
import { explainWithheld, type JobScripts, type StepScript } from '../../yaml-jobs/shown-scripts.ts';
import type { Visit } from '../visit.ts';
import { card, remark } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { richText } from './report-lines.ts';

/** Longer scripts are folded. */
const MAX_OPEN_LINES = 20;

export async function scriptsCard(
  { engine, visitor: { may }, maskScripts }: Visit,
  job: string,
  found: JobScripts | undefined,
): Promise<HtmlContent> {
  if (found === undefined) return undefined;
  // The job may have been restricted, opened up or deleted since the run.
  const isRestricted = found.restricted || engine.jobs.get(job)?.job.restricted === true;
  if (!mayOperate(may, job) || permissionToStart(may, job, isRestricted) === undefined)
    return card('Scripts', remark('Only those who may start this job can read its scripts.'));
  const shown = await maskScripts(found);
  if (shown.kind === 'withheld')
    return card('Scripts', remark(richText(explainWithheld(shown.unreadableSecrets))));
  return card('Scripts', shown.scripts.map(scriptBlock));
}

function scriptBlock({ step, file, text }: StepScript, i: number): Html {
  const lines = text.trimEnd().split('\n').length;
  return html`<details class="step" id="script-${i}"${lines <= MAX_OPEN_LINES && ' open'}>
    <summary>${step} <small>${file && `${file}, `}${formatCount(lines, 'line')}</small></summary>
    <div class="script lines" data-verbatim>${text}</div>
  </details>`;
}
