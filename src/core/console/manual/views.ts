/** The manual in the console: its pages, their images, and the results of a search. */
import { join } from 'node:path';
import { formatCount } from '../../../common/format.ts';
import { once } from '../../../common/once.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { Problem } from '../../http/problem.ts';
import { card, empty, heading, link, shortened } from '../parts/blocks.ts';
import { type HtmlContent, html } from '../parts/html.ts';
import { withQuery } from '../parts/links.ts';
import { filterForm, searchBox } from '../parts/lists.ts';
import type { ConsoleDownload, ConsolePage, Visit } from '../visit.ts';
import type { ManualPage } from './parse-page.ts';
import { INDEX_FILE, MANUAL_PATH, manualPath } from './places.ts';
import { type Manual, readManual } from './read-manual.ts';
import { renderPage } from './render-page.ts';
import type { ManualHit } from './search.ts';

const SHOWN_HITS = 20;
const HITS_AMONG_OTHERS = 5;
const MAX_QUERY_LENGTH = 200;

const openManual = once(() => readManual(join(import.meta.dirname, '../../../..')));

export async function showManual(visit: Visit): Promise<ConsolePage | ConsoleDownload> {
  const manual = await openManual();
  const text = visit.query.q?.trim().slice(0, MAX_QUERY_LENGTH);
  if (text) return showResults(visit, manual, text);
  const found = await manual.find(visit.path);
  if (found === undefined) throw new Problem('not-found', describeMissingPage(visit.path, manual));
  return Buffer.isBuffer(found) ? { type: 'image/png', content: found } : showPage(visit, manual, found);
}

function describeMissingPage(path: string, { files }: Manual): string {
  if (!files.has(INDEX_FILE))
    return 'This installation has no manual, because its folder docs is missing or empty.';
  const meant = didYouMean(path.slice(0, MAX_QUERY_LENGTH), [...files].map(manualPath));
  return `The manual has no such page.${meant === undefined ? '' : ` Did you mean ${meant}?`}`;
}

function showPage(visit: Visit, { files }: Manual, page: ManualPage): ConsolePage {
  const trail = page.file !== INDEX_FILE && link(MANUAL_PATH, 'Manual');
  return {
    title: page.title,
    isStatic: true,
    body: html`<div class="manual" id="${page.sections[0]?.anchor}">
      ${heading(page.title, { trail, aside: searchForm(visit) })}
      ${tableOfContents(page)}
      <article class="prose">${renderPage(page, files)}</article>
    </div>`,
  };
}

/** It is there twice, because it is folded on a narrow screen and no stylesheet can unfold it. */
function tableOfContents({ sections }: ManualPage): HtmlContent {
  const links = sections
    .slice(1)
    .filter(({ heading: { depth } }) => depth <= 3)
    .map(
      ({ heading: { depth }, title, anchor }) =>
        html`<li class="depth-${depth}">${link(`#${anchor}`, verbatim(title))}</li>`,
    );
  return (
    links.length > 2 &&
    html`<nav class="contents" aria-label="On this page">
      <div><strong>On this page</strong><ul>${links}</ul></div>
      <details class="card"><summary>On this page</summary><ul>${links}</ul></details>
    </nav>`
  );
}

async function showResults(visit: Visit, manual: Manual, text: string): Promise<ConsolePage> {
  const search = await manual.openSearch();
  const { hits, total, isExact } = search(text, SHOWN_HITS);
  const title = isExact
    ? `${total > hits.length ? `The best ${hits.length} of ` : ''}${formatCount(total, 'section')}`
    : 'No section has all of these words, but these come close';
  const results =
    hits.length > 0
      ? card(title, html`<ol class="hits">${hits.map(renderHit)}</ol>`)
      : empty(
          `Nothing in the manual matches "${shortened(text, 80)}".`,
          html`Try another word, or ${link(MANUAL_PATH, 'browse the pages')}.`,
        );
  return {
    title: 'Search the manual',
    isStatic: true,
    body: html`<div class="manual">
      ${heading('Search the manual', { trail: link(MANUAL_PATH, 'Manual'), aside: searchForm(visit) })}
      ${results}
    </div>`,
  };
}

/** The best sections, for the search of the whole console. Near misses are left out. */
export async function manualCard(text: string): Promise<HtmlContent> {
  const search = await (await openManual()).openSearch();
  const { hits, total, isExact } = search(text.slice(0, MAX_QUERY_LENGTH), HITS_AMONG_OTHERS);
  const all = link(withQuery(MANUAL_PATH, { q: text }), `All ${total} sections`);
  return (
    isExact && card('Manual', html`<ol class="hits">${hits.map(renderHit)}</ol>`, total > hits.length && all)
  );
}

function renderHit({ page, section, excerpt }: ManualHit): HtmlContent {
  const isTop = section === page.sections[0];
  return html`<li>
    ${link(manualPath(isTop ? page.file : `${page.file}#${section.anchor}`), verbatim(section.title))}
    ${!isTop && html`<small>${page.title}</small>`}
    <p>${excerpt.map((part, i) => (i % 2 === 0 ? verbatim(part) : html`<mark>${part}</mark>`))}</p>
  </li>`;
}

/** A command in the manual is an example, and does not get the path of this installation. */
function verbatim(text: string): HtmlContent {
  return html`<span data-verbatim>${text}</span>`;
}

function searchForm(visit: Visit): HtmlContent {
  return filterForm(MANUAL_PATH, searchBox(visit, 'Search the manual'), 'Search');
}
