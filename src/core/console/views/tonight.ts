/** The start page: what needs a person, what is running, how the night has gone, and what comes next. */

import { formatCount, formatList } from '../../../common/format.ts';
import type { WindowState } from '../../../common/time/window.ts';
import { formatProgress } from '../../actions/describe-runs.ts';
import { pausedSchedules } from '../../actions/schedules.ts';
import { mainWindow } from '../../actions/status.ts';
import { isOver, type RunBrief } from '../../engine/runs/runs.ts';
import { readsEverything } from '../../http/permissions.ts';
import { exampleJob } from '../../module-api/contributions.ts';
import { formatText } from '../../reports/text.ts';
import { eachCard } from '../needs.ts';
import { confirmButton } from '../parts/actions.ts';
import {
  badge,
  card,
  definitions,
  empty,
  figures,
  heading,
  itemList,
  link,
  remark,
  shareBar,
} from '../parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { pathTo } from '../parts/links.ts';
import { paged } from '../parts/lists.ts';
import { needCard, needsSection } from '../parts/need-cards.ts';
import { progressParts } from '../parts/progress.ts';
import { childName, jobTitle, runBadge, runLine, runTitle } from '../parts/run-labels.ts';
import { currentSteps, runList, stopNotice, urgentFirst } from '../parts/run-lists.ts';
import { hourAndMinute, when, whenWithDistance } from '../parts/times.ts';
import type { ConsolePage, Visit } from '../visit.ts';

/** Entries of each list on this page. */
const SHOWN = 6;
const RUNS_PER_JOB = 8;

export async function tonightPage(visit: Visit): Promise<ConsolePage> {
  const { open, needs } = visit.overview;
  const roots = [...open.values()].filter(({ parent = '' }) => !open.has(parent));
  const { running = [], waits = [] } = Object.groupBy(roots, (run) => runBadge(run).tone);
  const recent = await recentRuns(visit);
  const seesAll = readsEverything(visit.visitor.may);
  const seesCloud = seesAll && visit.overview.unusedJobs.size === 0;
  const modules = seesCloud ? visit.modules : [];
  const window = seesAll && mainWindow(visit.config, visit.engine.clock.now());
  const lead = html`<strong>${describeAttention(visit.overview)}</strong> ${describeRunning(visit, running)}${waits.length > 0 && `, and ${formatCount(waits.length, 'run is', 'runs are')} waiting`}.`;
  const cards = [
    await Promise.all(modules.map(async (module) => module.startPage?.(visit))),
    resultsCard(visit, recent),
    waits.length > 0 &&
      card(
        'Waiting',
        runList(visit, waits.slice(0, SHOWN)),
        waits.length > SHOWN && link('/runs?state=waiting', 'Show all'),
      ),
    await nextCard(visit),
  ];
  return {
    title: 'Tonight',
    body: [
      heading('Tonight', { lead, aside: window && windowFacts(visit, window) }),
      needsSection(visit, needs),
      seesCloud ? jobTiles(visit) : ownJobsCard(visit),
      await Promise.all(running.slice(0, SHOWN).map((run) => runningCard(visit, run))),
      seesCloud && recent.length === 0 && open.size === 0 && firstDay(visit),
      await Promise.all(modules.map(async (module) => module.startCard?.(visit))),
      html`<div class="zones">${cards}</div>`,
    ],
  };
}

function ownJobsCard({ engine, config, overview }: Visit): Html {
  const items = [...engine.jobs.values()]
    .filter(({ name }) => !config.jobs[name]?.hidden && !overview.unusedJobs.has(name))
    .map(({ name, job }) => ({
      name: jobTitle(engine, name),
      href: pathTo('jobs', name),
      detail: job.summary,
    }));
  return card('Your jobs', itemList(items.slice(0, 2 * SHOWN)), link('/jobs', 'All jobs'));
}

function jobTiles({ overview: { summaries }, zone }: Visit): HtmlContent {
  const tiles = summaries.map(({ title, path, figure: [value, of], note, isBehind }) => ({
    label: link(path, title),
    value,
    of,
    note: html`${isBehind && icon('needs')} ${formatText(note, zone)}`,
  }));
  return tiles.length > 0 && figures(tiles);
}

function describeRunning({ engine }: Visit, [run, ...others]: readonly RunBrief[]): string {
  if (run === undefined) return 'Nothing is running';
  if (others.length > 0) return `${others.length + 1} runs are in progress`;
  const progress = run.progress ? ` (${formatProgress(run.progress)})` : '';
  return `${run.acting ? '' : 'A dry run of '}"${runTitle(engine, run)}" is running${progress}`;
}

/** A tile may warn before anything is urgent enough to be an item, for example while owners are still awaited. */
function describeAttention({ needs, summaries }: Visit['overview']): string {
  if (needs.length > 0) return `${formatCount(needs.length, 'item needs', 'items need')} attention.`;
  const behind = summaries.filter(({ isBehind }) => isBehind).map(({ title }) => title);
  if (behind.length === 0) return 'Nothing needs attention.';
  return `Nothing is urgent, but see the warning about ${formatList(behind).toLowerCase()}.`;
}

export async function needsPage(visit: Visit): Promise<ConsolePage> {
  const needs = eachCard(visit.overview.needs);
  const cards = paged(visit, 'from', needs, (some) => some.map((need) => needCard(visit, need)));
  const list = html`<section class="section"><h2>Most urgent first</h2>${cards}</section>`;
  return {
    title: 'Needs attention',
    body: [
      heading('Needs attention', { trail: link('/', 'Tonight') }),
      needs.length === 0 ? empty('Nothing needs attention.') : list,
    ],
  };
}

/** Newest first. Read by job, so that a job that runs every few minutes does not hide the others. */
async function recentRuns({ engine: { jobs, runs } }: Visit): Promise<RunBrief[]> {
  const latest = await Promise.all([...jobs.keys()].map((job) => runs.latest(job, RUNS_PER_JOB)));
  return latest
    .flat()
    .filter(({ parent }) => parent === undefined)
    .toSorted((a, b) => b.createdAt.localeCompare(a.createdAt));
}

function windowFacts({ engine, zone }: Visit, { current, next }: WindowState): Html {
  const here = { now: engine.clock.now(), zone };
  return definitions('facts', {
    'Maintenance window': current
      ? `${hourAndMinute(current.opensAt, zone)}–${hourAndMinute(current.backBy, zone)}`
      : 'Closed',
    'New work can start until': current && whenWithDistance(current.startBy, here),
    Opens: !current && next && whenWithDistance(next.opensAt, here),
  });
}

async function runningCard(visit: Visit, run: RunBrief): Promise<Html> {
  const children = urgentFirst(
    [...visit.overview.open.values()].filter(({ parent }) => parent === run.id),
  ).slice(0, SHOWN);
  const steps = await currentSteps(visit, [run, ...children]);
  const bar = run.progress && shareBar(progressParts(visit, run));
  const items = children.map((child) => ({
    name: childName(child),
    href: pathTo('runs', child.id),
    tone: runBadge(child).tone,
    aside: `${runBadge(child).word}, started ${when(child.createdAt, visit)}`,
    detail: [runLine(child), steps.get(child.id)].filter(Boolean).join(' · '),
  }));
  return card(
    html`${badge(runBadge(run))} <a class="plain" href="${pathTo('runs', run.id)}">${runTitle(visit.engine, run)}${!run.acting && ' (dry run)'}</a>`,
    html`<div class="body section">${bar ?? (run.headline && html`<p>${run.headline}</p>`)}${await stopNotice(visit, run)}<p class="quiet">Started ${whenWithDistance(run.createdAt, visit)}${steps.get(run.id) && ` · ${steps.get(run.id)}`}</p></div>
      ${items.length > 0 && itemList(items)}`,
    confirmButton(visit, { form: 'stop', label: 'Cancel', subject: { run: run.id } }),
  );
}

function firstDay({ engine }: Visit): Html {
  const job = exampleJob();
  const href = engine.jobs.has(job) ? pathTo('jobs', job) : '/jobs';
  const button = html`<a class="button first" href="${href}">Preview a night</a>`;
  return empty('No job has run yet.', 'A dry run shows what a job would do, and changes nothing.', button);
}

/** The latest finished run of each job that has no tile, preferring one that made changes. The daemon's own checks count only if they fail. */
function resultsCard(visit: Visit, recent: readonly RunBrief[]): HtmlContent {
  const isRoutineCheck = ({ job, state, trigger }: RunBrief): boolean =>
    state === 'succeeded' && trigger.kind === 'cron' && !visit.engine.cron.has(job);
  const byJob = Map.groupBy(
    recent.filter(
      ({ job, state }) => isOver(state) && !visit.overview.summaries.some((tile) => tile.job === job),
    ),
    ({ job }) => job,
  );
  const latestOfEach = [...byJob.values()].map((runs) => runs.find(({ acting }) => acting) ?? runs[0]!);
  const latest = urgentFirst(latestOfEach.filter((run) => !isRoutineCheck(run)));
  return (
    latest.length > 0 &&
    card('Latest results', runList(visit, latest.slice(0, 2 * SHOWN)), link('/runs', 'All runs'))
  );
}

async function nextCard({ engine, control, zone }: Visit): Promise<Html> {
  const now = engine.clock.now();
  const paused = await pausedSchedules(control, now);
  const items = engine.cron
    .forecast(now, 1)
    .slice(0, SHOWN)
    .map(({ job, schedule, at }) => {
      const pause = paused.find((one) => one.job === job && (one.until === undefined || at < one.until));
      return {
        name: jobTitle(engine, job) + (schedule === undefined ? '' : ` (${schedule})`),
        href: pathTo('jobs', job),
        aside: pause ? `paused by ${pause.by}` : when(at, { now, zone }),
      };
    });
  return card(
    'Scheduled next',
    items.length === 0 ? remark('No job has a schedule.') : itemList(items),
    link('/jobs', 'All jobs'),
  );
}
