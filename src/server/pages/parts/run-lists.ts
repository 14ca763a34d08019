/** Lists of runs, reports and notes, as several pages show them. All are bounded, however large the run. */
import type { Note, Report, Sheet } from '../../../engine/job.ts';
import type { RunBrief } from '../../../engine/runs.ts';
import type { Visit } from '../visit.ts';
import { type Badge, badge, itemList, link, shortened, table } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { byUrgency, type Tone } from './icons.ts';
import { pathTo, withQuery } from './links.ts';
import { paged } from './lists.ts';
import { runBadge, runLine, runTitle } from './run-words.ts';
import { when } from './times.ts';

const VERDICT_TONES = new Map<string, Tone>([
  ['failed', 'failed'],
  ['red', 'failed'],
  ['needs you', 'needs'],
  ['under way', 'running'],
  ['waits', 'waits'],
  ['held', 'held'],
  ['claimed', 'held'],
  ['given back', 'held'],
  ['done', 'done'],
]);

export function verdictBadge(verdict: string): Badge {
  return { tone: VERDICT_TONES.get(verdict) ?? 'fine', word: verdict };
}

/** Failures first; otherwise the order stays. */
export function urgentFirst(runs: Iterable<RunBrief>): RunBrief[] {
  return Array.from(runs, (run) => ({ run, tone: runBadge(run).tone }))
    .toSorted(byUrgency)
    .map(({ run }) => run);
}

export function runList(visit: Visit, runs: readonly RunBrief[]): Html {
  return itemList(
    runs.map((run) => ({
      name: runTitle(visit.engine, run),
      href: pathTo('runs', run.id),
      tone: runBadge(run).tone,
      aside: `${run.acting ? '' : 'dry run '}${runBadge(run).word}, ${when(run.endedAt ?? run.createdAt, visit)}`,
      detail: runLine(run),
    })),
  );
}

/** The steps that each running run is executing, by its id. */
export async function currentSteps(
  { engine }: Visit,
  runs: readonly RunBrief[],
): Promise<ReadonlyMap<string, string>> {
  const running = runs.filter(({ state }) => state === 'running');
  const steps = running.map(
    async ({ id }) => [id, shortened((await engine.runs.stepsUnderWay(id)).join(', '))] as const,
  );
  return new Map(await Promise.all(steps));
}

/** The table and the lines of a report or a note. */
export function reportDetails(visit: Visit, { sheet, lines = [] }: Omit<Report, 'headline'>): HtmlContent {
  const text = (some: readonly string[]): Html =>
    html`<p class="body lines">${some.map((line) => shortened(line, 1000)).join('\n')}</p>`;
  return [sheet && sheetTable(visit, sheet), lines.length > 0 && paged(visit, 'lines', lines, text)];
}

/** `parameter`: the name of its offset in the query string. */
export function sheetTable(visit: Visit, { columns, rows }: Sheet, parameter = 'rows'): Html {
  const cell = (value: Sheet['rows'][number][number]): string =>
    typeof value === 'object' && value !== null
      ? when(value.at, visit)
      : shortened(String(value ?? '–'), 400);
  return paged(
    visit,
    parameter,
    rows,
    (some) =>
      html`<div class="sheet" tabindex="0">${table(
        columns,
        some.map((row) => row.map(cell)),
      )}</div>`,
  );
}

export function notesTable(visit: Visit, notes: readonly Note[]): Html {
  const sorted = notes.map((note) => ({ note, ...verdictBadge(note.verdict) })).toSorted(byUrgency);
  const row = ({ note: { subject, why }, ...verdict }: (typeof sorted)[number]): HtmlContent[] => [
    link(subjectPath(subject), subject),
    badge(verdict),
    shortened(why, 400),
  ];
  return paged(visit, 'notes', sorted, (some) => table(['About', 'State', 'Why'], some.map(row)));
}

/** The page that explains a subject such as `owner ann@example.org`. */
export function subjectPath(subject: string): string {
  return withQuery('/why', { subject });
}
