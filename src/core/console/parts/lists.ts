/** Filters and paging of long lists. Their state is in the query string, so every view has its own address. */
import type { Visit } from '../visit.ts';
import { linkButton } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { type LinkQuery, withQuery } from './links.ts';

export const PAGE_SIZE = 50;

type Location = Pick<Visit, 'path' | 'query'>;

/** The current address with some parameters changed. */
export function hereWith({ path, query }: Location, changes: LinkQuery): string {
  return withQuery(path, { ...query, ...changes });
}

/** The number of items that the parameter `name` skips. */
export function offsetOf({ query }: Location, name = 'from'): number {
  return /^\d{1,9}$/.test(query[name] ?? '') ? Number(query[name]) : 0;
}

/** The current page, for actions that list page by page. */
export function pageQuery(here: Location): { limit: number; page: number } {
  return { limit: PAGE_SIZE, page: 1 + Math.floor(offsetOf(here) / PAGE_SIZE) };
}

export function pager(here: Location, total: number, name = 'from'): HtmlContent {
  const from = Math.min(offsetOf(here, name), total);
  const to = Math.min(from + PAGE_SIZE, total);
  if (from === 0 && to === total) return undefined;
  return html`<div class="pager">
    <small>${from < to ? `${from + 1}–${to} of ${total}` : `${total} in total`}</small>
    ${from > 0 && linkButton(hereWith(here, { [name]: Math.max(0, from - PAGE_SIZE) }), 'Previous')}
    ${to < total && linkButton(hereWith(here, { [name]: to }), 'Next')}
  </div>`;
}

/** One page of `items`, with links to the others. */
export function paged<T>(
  here: Location,
  name: string,
  items: readonly T[],
  render: (page: readonly T[]) => HtmlContent,
): Html {
  const from = offsetOf(here, name);
  return html`${render(items.slice(from, from + PAGE_SIZE))}${pager(here, items.length, name)}`;
}

/** Links that each set the parameter `name` to one value. */
export function chips(
  here: Location,
  name: string,
  choices: readonly (readonly [value: string, label: HtmlContent])[],
  purpose = 'Filter',
): Html {
  const links = choices.map(([value, label]) => {
    const href = hereWith(here, { [name]: value, from: '', cursor: '' });
    return html`<a href="${href}"${value === (here.query[name] ?? '') && html` aria-current="true"`}>${label}</a>`;
  });
  return html`<nav class="chips" aria-label="${purpose}">${links}</nav>`;
}

/** `downloads` come last, because Enter in a field presses the first button. */
export function filterForm(
  action: string,
  controls: HtmlContent,
  button = 'Filter',
  downloads?: HtmlContent,
): Html {
  return html`<form class="tools" action="${action}">${controls}<button>${button}</button>${downloads}</form>`;
}

/** Submits the fields of its form as they are now. A link would have the values with which the page was loaded. */
export function downloadButton(path: string, label: string): Html {
  return html`<button formaction="${path}">${label}</button>`;
}

export function searchBox({ query }: Location, label: string, name = 'q'): Html {
  return html`<input type="search" name="${name}" value="${query[name]}" maxlength="200" aria-label="${label}" placeholder="${label}">`;
}

/** `choices` maps values to labels. */
export function filterSelect(
  { query }: Location,
  name: string,
  choices: Readonly<Record<string, string>>,
): Html {
  return html`<select name="${name}" aria-label="Filter by ${name}">${selectOptions(Object.entries(choices), query[name])}</select>`;
}

export function selectOptions(
  choices: readonly (readonly [value: string, label: string])[],
  selected = '',
): Html[] {
  return choices.map(
    ([value, label]) => html`<option value="${value}"${value === selected && ' selected'}>${label}</option>`,
  );
}
