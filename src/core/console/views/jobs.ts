/** The list of jobs, and the page of one job with its options and its preview. */

import { formatArmed } from '../../../common/dry-run.ts';
import { jobOfRun } from '../../../common/run-names.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { findJob } from '../../actions/find-job.ts';
import { pausedSchedules } from '../../actions/schedules.ts';
import { formatSchedules } from '../../config/job-schedules.ts';
import { isOver, type RunBrief, type RunDetails } from '../../engine/runs/runs.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { formatRestriction } from '../../http/option-permissions.ts';
import { permissionToStart } from '../../http/permissions.ts';
import { describeUnusedJobs } from '../../installation/unused-jobs.ts';
import { modulesInUse } from '../../module-api/contributions.ts';
import { OUTSIDE_WINDOW } from '../../yaml-jobs/options.ts';
import { findScripts, findScriptsOfRun } from '../../yaml-jobs/shown-scripts.ts';
import { findPreview } from '../forms/dry-runs.ts';
import type { RejectedInput } from '../forms/form.ts';
import { manualPath } from '../manual/places.ts';
import { confirmButton, formPath, instantButton, mayChange, postForm, whoMay } from '../parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  card,
  columns,
  definitions,
  heading,
  link,
  notice,
  remark,
  table,
  withDetail,
} from '../parts/blocks.ts';
import { formFields, helpText } from '../parts/fields.ts';
import type { FormValues } from '../parts/form-values.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { needsSection } from '../parts/need-cards.ts';
import {
  arrangeFields,
  fieldsOfJob,
  OPTION_PREFIX,
  settableFields,
  valuesOfRun,
} from '../parts/option-fields.ts';
import { jobTitle, runBadge } from '../parts/run-labels.ts';
import { isPreview, precedesConfirmation, runList } from '../parts/run-lists.ts';
import { scriptsCard } from '../parts/scripts.ts';
import { when } from '../parts/times.ts';
import type { ConsolePage, Visit } from '../visit.ts';
import { jobHostsCard } from './job-hosts.ts';
import { OPTIONS_FORM, previewCard } from './job-preview.ts';

const LATEST_RUNS = 7;
/** How far to look for results among the previews. */
const MAX_RUNS_READ = 500;

export async function jobsPage(visit: Visit): Promise<ConsolePage> {
  const { engine, config } = visit;
  const scheduleOf = await readSchedules(visit);
  const list = async (
    title: string,
    titles: readonly string[],
    names: readonly string[] = [],
  ): Promise<HtmlContent> => {
    const rows = names.map(async (name) =>
      [
        withDetail(link(pathTo('jobs', name), jobTitle(engine, name)), engine.jobs.get(name)?.job.summary),
        latestResults(await readResults(visit, name)),
        scheduleOf(name).text,
        scopeOf(visit, name),
      ].slice(0, titles.length),
    );
    return (
      rows.length > 0 && card(title, html`<div class="jobs">${table(titles, await Promise.all(rows))}</div>`)
    );
  };
  const { unusedJobs } = visit.query.all ? { unusedJobs: new Set() } : visit.overview;
  const listed = [...engine.jobs.keys()].filter(
    (name) => !config.jobs[name]?.hidden && !unusedJobs.has(name),
  );
  const { used, others, helpers } = Object.groupBy(listed.toSorted(), (name) => {
    if (config.jobs[name]?.armed || formatSchedules(config.jobs[name])) return 'used';
    return modulesInUse().some(({ helperJobs }) => helperJobs?.includes(name)) ? 'helpers' : 'others';
  });
  const lead = 'Select a job to preview and start it. Only armed jobs can make changes.';
  return {
    title: 'Jobs',
    body: [
      heading('Jobs', { lead }),
      await list('Armed or scheduled jobs', ['Job', 'Latest runs', 'Next run', 'Mode'], used),
      await list('Other jobs', ['Job', 'Latest runs'], others),
      await list('Jobs that Nightshift starts itself', ['Job', 'Latest runs'], helpers),
      unusedJobs.size > 0 &&
        html`<p class="quiet">${describeUnusedJobs(unusedJobs.size)} ${link('/jobs?all=true', 'Show them')}</p>`,
    ],
  };
}

/** `rejected`: what was entered into the options, if it has a mistake. */
export async function jobPage(visit: Visit, rejected?: RejectedInput): Promise<ConsolePage> {
  const { engine, config, query } = visit;
  const { name, job, source } = findJob(engine.jobs, visit.params.name ?? '');
  const title = jobTitle(engine, name);
  const preview = query.preview === undefined ? undefined : await findPreview(visit, name, query.preview);
  const latest = await readLatest(visit, name, precedesConfirmation);
  const schedule = (await readSchedules(visit))(name);
  const facts = definitions('pairs', {
    Name: html`<code>${name}</code>`,
    'Next run': schedule.text,
    Window: config.jobs[name]?.window,
    Mode: scopeOf(visit, name),
    Manual: linksToManual(name),
  });
  const needs = visit.overview.needs.filter(
    (need) => jobOfRun(need.run ?? '') === name || need.source?.[1] === visit.path,
  );
  // Whoever repeats a run has come for the form.
  const isOverview = preview === undefined && query.again === undefined;
  const main = [
    preview && (await previewCard(visit, preview, fieldsOfJob(visit, name))),
    isOverview && lastResultCard(visit, await readResults(visit, name)),
    isOverview && (await jobHostsCard(visit, name)),
    await optionsCard(visit, name, { preview, rejected }),
    await scriptsCard(
      visit,
      name,
      preview ? await findScriptsOfRun(engine.runs, preview) : await findScripts(source),
    ),
  ];
  const side = [
    card('About this job', facts),
    card(
      'Latest runs',
      latest.length === 0 ? remark('This job has not run yet.') : runList(visit, latest, 'time'),
      link(withQuery('/runs', { job: name }), 'All runs'),
    ),
  ];
  return {
    title,
    body: [
      heading(title, { trail: link('/jobs', 'Jobs'), lead: job.summary, aside: buttons(schedule.button) }),
      isOverview && needsSection(visit, needs),
      columns(main, side),
    ],
  };
}

/** The latest runs of a job without its previews, newest first. */
function readResults(visit: Visit, job: string): Promise<RunBrief[]> {
  return readLatest(visit, job, isPreview);
}

async function readLatest(visit: Visit, job: string, isLeftOut: typeof isPreview): Promise<RunBrief[]> {
  for (let count = LATEST_RUNS; ; count *= 4) {
    const runs = await visit.engine.runs.latest(job, Math.min(count, MAX_RUNS_READ));
    const results = runs.filter((run) => !isLeftOut(visit, run));
    if (results.length >= LATEST_RUNS || runs.length < count) return results.slice(0, LATEST_RUNS);
  }
}

function lastResultCard(visit: Visit, latest: readonly RunBrief[]): HtmlContent {
  const run = latest.find(({ state }) => isOver(state));
  return run && card('Last result', runList(visit, [run], 'time'));
}

async function readSchedules(
  visit: Visit,
): Promise<(job: string) => { text: HtmlContent; button?: HtmlContent }> {
  const { engine, config, zone } = visit;
  const now = engine.clock.now();
  const paused = await pausedSchedules(visit.control, now);
  const ahead = engine.cron.forecast(now, 1);
  return (job) => {
    const schedules = formatSchedules(config.jobs[job]);
    if (schedules === undefined) return { text: 'Not scheduled' };
    const pause = paused.find((one) => one.job === job);
    if (pause !== undefined)
      return {
        text: withDetail(
          badge({ tone: 'held', word: 'paused' }),
          quoteReason(`by ${pause.by}${pause.until ? ` until ${when(pause.until, visit)}` : ''}`, pause.why),
        ),
        // The form shows a colleague's reason first.
        button: (pause.by === visit.by ? instantButton : confirmButton)(visit, {
          form: 'unpause',
          label: 'Unpause the schedule',
          subject: { job },
        }),
      };
    const next = ahead.find((one) => one.job === job);
    return {
      text: withDetail(next ? capitalised(when(next.at, { now, zone })) : 'Never', schedules),
      button: confirmButton(visit, { form: 'pause', label: 'Pause the schedule', subject: { job } }),
    };
  };
}

/** The manual describes only the built-in jobs. */
function linksToManual(job: string): HtmlContent {
  const guide = modulesInUse()
    .flatMap(({ jobGuides = {} }) => Object.entries(jobGuides))
    .find(([name]) => name === job)?.[1];
  const options = manualPath(`docs/reference/job-options.md#${job}`);
  return guide && html`${link(manualPath(guide), 'How it works')}, and ${link(options, 'all options')}`;
}

function scopeOf({ config }: Visit, job: string): string {
  const armed = config.jobs[job]?.armed ?? false;
  if (armed === false) return 'Dry runs only (not armed)';
  if (config.dryRun) return 'Dry runs only (dryRun is true)';
  return armed === true ? 'Armed' : `Armed for ${formatArmed(armed)}`;
}

function latestResults(runs: readonly RunBrief[]): HtmlContent {
  const badges = runs.toReversed().map(runBadge);
  const words = badges.map(({ word }) => word).join(', ');
  return (
    runs.length > 0 &&
    html`<span class="past" role="img" aria-label="Oldest first: ${words}" title="${words}">${badges.map(({ tone }) => icon(tone))}</span>`
  );
}

/** The run whose options the address asks for. A retry stands for the first run, which had all the hosts. */
async function findRunToRepeat(visit: Visit): Promise<RunDetails | undefined> {
  if (visit.query.again === undefined) return undefined;
  let run = await findRunDetails(visit, visit.query.again);
  while (run.retryOf !== undefined) {
    const earlier = await visit.engine.runs.getWithoutChildren(run.retryOf);
    if (earlier === undefined) break;
    run = earlier;
  }
  return run;
}

/** The values that the address asks for: those of a preview, those of a run to repeat, or single options. */
function initialValues(
  visit: Visit,
  job: string,
  { preview, repeated }: Readonly<Record<'preview' | 'repeated', RunDetails | undefined>>,
): FormValues {
  if (preview !== undefined) return valuesOfRun(visit, preview);
  if (repeated === undefined) return visit.query;
  const { options } = repeated;
  // Permission to leave the window was given for that run only.
  return { ...valuesOfRun(visit, { job, options }), [OPTION_PREFIX + OUTSIDE_WINDOW]: undefined };
}

async function optionsCard(
  visit: Visit,
  job: string,
  {
    preview,
    rejected,
  }: { readonly preview: RunDetails | undefined; readonly rejected: RejectedInput | undefined },
): Promise<Html> {
  const definition = findJob(visit.engine.jobs, job).job;
  const { restricted = false } = definition;
  const isBarred = permissionToStart(visit.visitor.may, job, restricted) === undefined;
  if (isBarred || !mayChange(visit, { job })) {
    const { common, subjects } = arrangeFields(fieldsOfJob(visit, job), definition);
    const all = [...common, ...subjects.flatMap(([, members]) => members)];
    const rows = all.map(({ label, placeholder, help }) => [
      label,
      html`<code>${placeholder}</code>`,
      helpText(help),
    ]);
    return card('Options', [
      remark(isBarred ? `You ${formatRestriction(job)}.` : whoMay(visit, { job })),
      rows.length > 0 && table(['Option', 'Value', 'Description'], rows),
    ]);
  }
  const fields = await settableFields(visit, job);
  const repeated = preview ? undefined : await findRunToRepeat(visit);
  const input = rejected ?? { values: initialValues(visit, job, { preview, repeated }), faults: {} };
  // A field that has been filled in, or has a mistake, is never folded away.
  const unfolded = Object.keys({ ...input.values, ...input.faults });
  const { common: shown, subjects } = arrangeFields(fields, definition, unfolded);
  const more = subjects.flatMap(([, members]) => members);
  const groups = subjects.map(([title, members], i, all) => {
    const list = html`<div class="form">${formFields(members)}</div>`;
    return all.length === 1
      ? list
      : html`<details class="group" id="option-group-${i}"><summary>${title} <small>${members.length}</small></summary>${list}</details>`;
  });
  const controls = html`<div class="form">
    ${rejected && html`<div role="alert">${notice('needs', rejected.why)}</div>`}
    ${repeated && fields.length > 0 && html`<p>These are the options of ${link(pathTo('runs', repeated.id), `the run that started ${when(repeated.createdAt, visit)}`)}.</p>`}
    ${fields.length === 0 && html`<p class="quiet">There are no options to set.</p>`}
    ${formFields(shown, input)}
    ${more.length > 0 && html`<details id="more-options"><summary>More options <small>${more.length}</small></summary>${groups}</details>`}
    ${buttons(preview ? html`<button>Preview again</button>` : html`<button class="first">Preview</button>`, html`<small>A preview is a dry run. It changes nothing.</small>`)}
  </div>`;
  const hint =
    fields.length > 0 && html`<small>Empty fields keep their configured values. Write lists as a, b.</small>`;
  const subject = { job, preview: preview?.id, before: visit.query.before };
  const action = formPath(visit, { form: 'preview', subject });
  return card('Options', postForm(visit, action, controls, OPTIONS_FORM), hint);
}
