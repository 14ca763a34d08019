/** The list of runs: open ones first, then the newest, each with its child runs folded under it. */

import { formatCount } from '../../../common/format.ts';
import { DAY_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { parseFixedDeadline } from '../../../common/time/parse-deadline.ts';
import { formatRuntime } from '../../actions/describe-runs.ts';
import { RUN_STATES, type RunBrief, type RunPage, type RunPlace } from '../../engine/runs/runs.ts';
import { readCursor, writeCursor } from '../../http/cursor.ts';
import { confirmButton } from '../parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  card,
  empty,
  heading,
  link,
  linkButton,
  table,
  withDetail,
} from '../parts/blocks.ts';
import { csvDownload } from '../parts/csv-download.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { downloadButton, filterForm, filterSelect, hereWith, searchBox } from '../parts/lists.ts';
import { needsSection } from '../parts/need-cards.ts';
import {
  childName,
  jobTitle,
  RUN_BADGES,
  runBadge,
  runLine,
  runTitle,
  startedBy,
} from '../parts/run-labels.ts';
import { currentSteps, describeOwnOptions, precedesConfirmation, urgentFirst } from '../parts/run-lists.ts';
import { when } from '../parts/times.ts';
import type { ConsoleDownload, ConsolePage, Visit } from '../visit.ts';

const RUNS_SHOWN = 30;
const MAX_PAGES_READ = 10;
const OPEN_SHOWN = 10;
const CHILDREN_SHOWN = 8;
/** The children of a larger run are only counted here; its own page lists them. */
const CHILDREN_READ = 100;

const PERIOD_DAYS = new Map([
  ['day', 1],
  ['week', 7],
  ['month', 30],
]);

export async function runsPage(visit: Visit): Promise<ConsolePage> {
  const { query, overview } = visit;
  const isFiltered = ['job', 'state', 'mode', 'period', 'day', 'host', 'by', 'option'].some(
    (name) => name in query,
  );
  const roots = overview.open.values().filter(({ parent = '' }) => !overview.open.has(parent));
  const open = isFiltered || query.cursor ? [] : urgentFirst(roots);
  const pinned = open.slice(0, OPEN_SHOWN);
  const { runs, repeats, next } = await listRuns(visit, { foldsRepeats: !isFiltered });
  const others = runs.filter(({ id }) => !pinned.some((run) => run.id === id));
  const body = [
    heading('Runs'),
    !isFiltered &&
      !query.cursor &&
      needsSection(
        visit,
        overview.needs.filter(({ run }) => run !== undefined),
      ),
    filters(visit),
    open.length > 0 &&
      card(
        html`Active runs <small>${open.length}</small>`,
        await runTable(visit, pinned),
        open.length > OPEN_SHOWN && link('/runs?state=waiting', 'All waiting runs'),
      ),
    others.length > 0 && card('Recent runs', await runTable(visit, others, repeats)),
    open.length + others.length === 0 &&
      empty(
        isFiltered || query.cursor
          ? `No ${query.cursor ? 'older ' : ''}runs match the filter.`
          : 'No job has run yet, apart from any previews.',
      ),
    next && buttons(linkButton(hereWith(visit, { cursor: writeCursor(next) }), 'Older runs')),
  ];
  return { title: 'Runs', body };
}

/**
 * Scheduled runs of a job that follow each other with the same result share the line of the newest. `repeats` has the
 * number of the others, by its id.
 */
async function listRuns(
  visit: Visit,
  { foldsRepeats }: { readonly foldsRepeats: boolean },
): Promise<RunPage & { readonly repeats: ReadonlyMap<string, number> }> {
  const runs: RunPage['runs'][number][] = [];
  const repeats = new Map<string, number>();
  let next = readCursor(visit.query.cursor ?? '');
  for (let pages = 0; pages < MAX_PAGES_READ; pages += 1) {
    const page = await matchingRuns(visit, RUNS_SHOWN, next);
    const shown = page.runs.filter((run) => visit.query.mode || !precedesConfirmation(visit, run));
    for (const run of shown) {
      const newer = runs.findLast(({ job }) => job === run.job);
      if (foldsRepeats && newer && isRepeat(run, newer))
        repeats.set(newer.id, (repeats.get(newer.id) ?? 0) + 1);
      else runs.push(run);
    }
    ({ next } = page);
    const isComplete = repeats.size === 0 && shown.length === page.runs.length;
    if (next === undefined || isComplete || runs.length >= RUNS_SHOWN / 2) break;
  }
  return { runs, repeats, next };
}

function isRepeat(run: RunBrief, newer: RunBrief): boolean {
  const areRoutine = [run, newer].every(
    ({ state, trigger }) => state === 'succeeded' && trigger.kind === 'cron',
  );
  return areRoutine && run.headline === newer.headline && run.acting === newer.acting;
}

export async function runsCsv(visit: Visit): Promise<ConsoleDownload> {
  const columns = ['id', 'job', 'state', 'mode', 'started by', 'created', 'ended', 'result'];
  return csvDownload<RunPlace>('runs.csv', columns, async (after) => {
    const { runs, next } = await visit.ask(() => matchingRuns(visit, 200, after));
    const rows = runs.map((run) => [
      run.id,
      run.job,
      run.state,
      run.acting ? 'real' : 'dry run',
      startedBy(run),
      run.createdAt,
      run.endedAt ?? '',
      run.error ?? run.headline ?? '',
    ]);
    return { rows, next };
  });
}

/** A filter by job, state or host also finds child runs. */
async function matchingRuns(
  { engine, now, query, zone }: Visit,
  limit: number,
  after: RunPlace | undefined,
): Promise<RunPage> {
  const { job, mode, host, by, option, period = '' } = query;
  const state = RUN_STATES.find((known) => known === query.state);
  const page = await engine.runs.page(
    {
      job,
      state,
      host,
      by,
      option,
      limit,
      topLevel: !job && !state && !host,
      ...((mode === 'real' || mode === 'dry') && { acting: mode === 'real' }),
    },
    after ?? endOfDay(query.day, zone),
  );
  const earliest = now.getTime() - (PERIOD_DAYS.get(period) ?? Infinity) * DAY_MS;
  if (page.next !== undefined && page.next.atMs >= earliest) return page;
  return { runs: page.runs.filter(({ createdAt }) => Date.parse(createdAt) >= earliest) };
}

/** The place in the list of runs that comes before all runs of a day such as `2026-11-24`. */
function endOfDay(day: string | undefined, zone: string): RunPlace | undefined {
  const lastMinute = day === undefined ? undefined : parseFixedDeadline(day, zone);
  return lastMinute && { atMs: lastMinute.getTime() + MINUTE_MS, id: '' };
}

function filters(visit: Visit): Html {
  const jobs = [...visit.engine.jobs.keys()]
    .filter((job) => !visit.overview.unusedJobs.has(job))
    .toSorted()
    .map((job) => [job, jobTitle(visit.engine, job)] as const);
  const states = Object.entries(RUN_BADGES).map(([state, { word }]) => [state, capitalised(word)] as const);
  return filterForm(
    '/runs',
    [
      html`<div class="tools terms">${[
        searchBox(visit, 'Host', 'host'),
        searchBox(visit, 'Started by', 'by'),
        searchBox(visit, 'Option, such as version=2.4', 'option'),
      ]}</div>`,
      filterSelect(visit, 'job', { '': 'All jobs', ...Object.fromEntries(jobs) }),
      filterSelect(visit, 'state', { '': 'Any state', ...Object.fromEntries(states) }),
      filterSelect(visit, 'mode', {
        '': 'Without previews',
        all: 'With previews',
        real: 'Real runs',
        dry: 'Dry runs',
      }),
      filterSelect(visit, 'period', {
        '': 'Any time',
        day: 'Last 24 hours',
        week: 'Last 7 days',
        month: 'Last 30 days',
      }),
      html`<label>Up to <input type="date" name="day" value="${visit.query.day}"></label>`,
    ],
    'Filter',
    downloadButton('/runs.csv', 'Export CSV'),
  );
}

async function runTable(
  visit: Visit,
  runs: readonly RunBrief[],
  repeats?: ReadonlyMap<string, number>,
): Promise<Html> {
  const steps = await currentSteps(visit, runs);
  const rows = runs.map(async (run) => [
    withDetail(
      [
        link(withQuery(pathTo('runs', run.id), { host: visit.query.host }), runTitle(visit.engine, run)),
        describeOwnOptions(visit, run),
      ],
      `${run.acting ? 'Started' : 'Dry run started'} ${when(run.createdAt, visit)} by ${startedBy(run)}`,
    ),
    badge(runBadge(run)),
    [
      withDetail(runLine(run), steps.get(run.id)),
      await foldedChildren(visit, run.id),
      repeatsLink(run, repeats?.get(run.id)),
    ],
    formatRuntime(run, visit.now),
    (await visit.engine.runs.canStillResume(run)) &&
      confirmButton(visit, { form: 'resume', label: 'Resume', subject: { run: run.id } }),
  ]);
  return html`<div class="runs">${table(['Run', 'State', 'Result', 'Duration', 'Actions'], await Promise.all(rows))}</div>`;
}

function repeatsLink({ job }: RunBrief, count: number | undefined): HtmlContent {
  if (count === undefined) return undefined;
  return html`<small>${link(withQuery('/runs', { job }), `${formatCount(count, 'earlier run')} had the same result`)}</small>`;
}

async function foldedChildren({ engine }: Visit, id: string): Promise<HtmlContent> {
  const ids = await engine.runs.childIds(id);
  if (ids.length === 0) return undefined;
  const count = formatCount(ids.length, 'child run');
  if (ids.length > CHILDREN_READ) return html`<small>${link(pathTo('runs', id), count)}</small>`;
  const children = urgentFirst(await engine.runs.briefs(ids));
  const failed = children.filter((child) => runBadge(child).tone === 'failed').length;
  return html`<details id="children-${id}"><summary>${count}${failed > 0 && `, ${failed} failed`}</summary><ul>
    ${children.slice(0, CHILDREN_SHOWN).map((child) => html`<li>${link(pathTo('runs', child.id), childName(child))} ${badge(runBadge(child))}</li>`)}
    ${children.length > CHILDREN_SHOWN && html`<li>${link(pathTo('runs', id), `and ${children.length - CHILDREN_SHOWN} more`)}</li>`}
  </ul></details>`;
}
