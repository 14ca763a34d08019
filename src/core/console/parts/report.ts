/** Renders the details of a report or a note in the console. Every list is paged, however large the report. */

import {
  type Report,
  type ReportAction,
  type ReportItem,
  type ReportSection,
  sectionTitle,
  withoutEmptySections,
} from '../../reports/report.ts';
import type { Cell, Sheet } from '../../reports/sheet.ts';
import { NEW_LINE, type ReportText, textParts } from '../../reports/text.ts';
import type { Visit } from '../visit.ts';
import { mayChange } from './actions.ts';
import { badge, capitalised, link, shortened, table, verdictBadge } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { icon } from './icons.ts';
import { localPath } from './links.ts';
import { paged } from './lists.ts';
import { reportLines, richText } from './report-lines.ts';
import { onPage, when } from './times.ts';

const MAX_TEXT = 1000;

export function reportDetails(
  visit: Visit,
  { sheet, sections, lines = [] }: Omit<Report, 'headline'>,
): HtmlContent {
  const details = sections
    ? withoutEmptySections(sections).map((section) => reportSection(visit, section))
    : lines.length > 0 && paged(visit, 'lines', lines, reportLines);
  return [sheet && sheetTable(visit, sheet), details];
}

/** `parameter`: the name of its offset in the query string. */
export function sheetTable(visit: Visit, { columns, rows, paths }: Sheet, parameter = 'rows'): Html {
  const cell = (value: Cell): string =>
    typeof value === 'object' && value !== null ? when(value.at, visit) : shortened(String(value ?? ''), 400);
  // The first cell names a row, which a number alone does not.
  const isNumbered = columns[0] === '#' && columns.length > 1;
  const titles = columns.slice(Number(isNumbered)).map(capitalised);
  const cells = ([n, row]: readonly [number, readonly Cell[]]): HtmlContent[] => {
    const [first = '', ...others] = row.map(cell);
    if (!isNumbered) return [linkTo(paths?.[n], first), ...others];
    const [name = '', ...rest] = others;
    return [html`<span class="rank">${first}</span> ${linkTo(paths?.[n], name)}`, ...rest];
  };
  return paged(
    visit,
    parameter,
    [...rows.entries()],
    (some) => html`<div class="sheet" tabindex="0">${table(titles, some.map(cells))}</div>`,
  );
}

function reportSection(visit: Visit, section: ReportSection): Html {
  const { key, state, text, sheet, items = [], summary } = section;
  const title = sectionTitle(section);
  const list = (some: readonly ReportItem[]): Html =>
    html`<ul>${some.map((one) => reportItem(visit, one))}</ul>`;
  const all = items.length > 0 && paged(visit, `items-${key}`, items, list);
  const isPaging = `items-${key}` in visit.query;
  return html`<section class="report-section">
    ${title && html`<h3>${state && icon(verdictBadge(state).tone)}${title}</h3>`}
    ${text && html`<p>${sentences(visit, text)}</p>`}
    ${sheet && sheet.rows.length > 0 && sheetTable(visit, sheet, `rows-${key}`)}
    ${summary ? html`${list(summary)}<details${isPaging && ' open'}><summary>Show each entry</summary>${all}</details>` : all}
    ${section.quote && html`<blockquote class="lines" data-verbatim>${section.quote}</blockquote>`}
  </section>`;
}

function reportItem(visit: Visit, { subject, path, state, text, actions = [] }: ReportItem): Html {
  return html`<li>
    ${subject && html`<b>${linkTo(path, shortened(subject))}</b>`}
    <div><p>${state && html`${badge(verdictBadge(state))} `}${sentences(visit, text)}</p>${nextSteps(visit, actions)}</div>
  </li>`;
}

/** Pages are links. Commands are folded, because the console has a page for most of them. */
function nextSteps(visit: Visit, actions: readonly ReportAction[]): HtmlContent {
  const links = actions.flatMap(({ label, path }) =>
    path !== undefined && mayOpen(visit, path) ? [linkTo(path, label)] : [],
  );
  const commands = actions.flatMap(({ label, command }) =>
    command === undefined ? [] : [html`<p>${label}: <code class="copy">${command}</code></p>`],
  );
  return [
    links.length > 0 && html`<p class="next-steps">${links}</p>`,
    commands.length > 0 && html`<details><summary>Commands</summary>${commands}</details>`,
  ];
}

/** As with buttons, only people who may make a change are offered its form. */
function mayOpen(visit: Visit, path: string): boolean {
  if (!path.startsWith('/do/')) return true;
  return mayChange(visit, Object.fromEntries(new URLSearchParams(path.split('?')[1])));
}

function sentences(visit: Visit, text: ReportText): HtmlContent {
  return textParts(text).map((part) => {
    if (part === NEW_LINE) return html`<br>`;
    if (typeof part === 'string') return richText(shortened(part, MAX_TEXT));
    return 'path' in part ? linkTo(part.path, part.label) : onPage([part], visit);
  });
}

/** A report can link only to pages of this console. */
function linkTo(path: string | null | undefined, label: string): HtmlContent {
  const target = localPath(path ?? undefined, '');
  return target === '' ? label : link(target, label);
}
