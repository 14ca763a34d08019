/** Lists of runs, reports and notes, as several pages show them. All are bounded, however large the run. */
import type { Note, Report, Sheet } from '../../../engine/job.ts';
import type { RunBrief } from '../../../engine/runs.ts';
import { STOP_REQUESTS, type StopRequest } from '../../../features/reboot/stop-request.ts';
import type { Visit } from '../visit.ts';
import { type Badge, badge, capitalised, itemList, link, notice, shortened, table } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { byUrgency, type Tone } from './icons.ts';
import { pathTo, withQuery } from './links.ts';
import { paged } from './lists.ts';
import { runBadge, runLine, runTitle } from './run-words.ts';
import { when } from './times.ts';

const UUID = /\b([\da-f]{4})[\da-f]{4}(?:-[\da-f]{4}){4}[\da-f]{8}\b/g;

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
  ['verified', 'done'],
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
    async ({ id }) =>
      [id, shortened((await engine.runs.stepsUnderWay(id)).join(', ').replace(UUID, '$1…'))] as const,
  );
  return new Map(await Promise.all(steps));
}

/** Says who has asked an open run to stop, if anybody. */
export async function stopNotice(
  { control }: Visit,
  { id, cancel, endedAt }: RunBrief,
): Promise<HtmlContent> {
  if (endedAt !== undefined) return undefined;
  if (cancel !== undefined) return notice('held', `Stopping after its cleanup (${cancel}).`);
  const request = await control.row<StopRequest>(STOP_REQUESTS, id);
  return request && notice('held', `Stopping after the current hypervisor (${request.by}: ${request.why}).`);
}

/** The table and the lines of a report or a note. */
export function reportDetails(visit: Visit, { sheet, lines = [] }: Omit<Report, 'headline'>): HtmlContent {
  const text = (some: readonly string[]): Html => html`<ul class="body report">${some.map(reportLine)}</ul>`;
  return [sheet && sheetTable(visit, sheet), lines.length > 0 && paged(visit, 'lines', lines, text)];
}

/** Jobs write lines for a terminal: indented, with two spaces after a label, and a command at the end. */
function reportLine(line: string): Html {
  const [, indent = '', label, text = ''] =
    /^( *)(?:(\S.{0,24}?) {2,})?(.*)$/s.exec(shortened(line, 1000)) ?? [];
  const start = text.search(/(?<=^|: )(?:nightshift|openstack) /);
  const content = start < 0 ? text : html`${text.slice(0, start)}<code>${text.slice(start)}</code>`;
  return html`<li class="indent-${Math.min(2, Math.ceil(indent.length / 2))}">${label && html`<b>${label}</b> `}${content}</li>`;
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
        columns.map(capitalised),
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
