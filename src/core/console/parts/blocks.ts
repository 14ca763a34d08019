/** Building blocks of pages: headings, cards, states, tables and lists. */
import { capitalised } from '../../../common/text/sentence.ts';
import { verdictName, verdictTone } from '../../reports/verdicts.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { icon, type Tone } from './icons.ts';

export { capitalised };

/** Table cells up to this length, such as times and versions, stay on one line. */
const UNBROKEN_LENGTH = 16;

/** A state is shown three ways: by its word, its shape and its colour. */
export interface Badge {
  readonly tone: Tone;
  readonly word: string;
}

export function badge({ tone, word }: Badge): Html {
  return html`<span class="state ${tone}">${icon(tone)}${capitalised(word)}</span>`;
}

export function verdictBadge(verdict: string): Badge {
  return { tone: verdictTone(verdict), word: verdictName(verdict) };
}

/** Cuts before a suggested command rather than within it, where it would become another command. */
export function shortened(text: string, most = 240): string {
  if (text.length <= most) return text;
  return `${text
    .slice(0, most)
    .replace(/(?<=: +)(?:nightshift|openstack) .*$/, '')
    .toWellFormed()}…`;
}

export function link(href: string, label: HtmlContent): Html {
  return html`<a href="${href}">${label}</a>`;
}

export function linkButton(href: string, label: string): Html {
  return html`<a class="button" href="${href}">${label}</a>`;
}

export function heading(
  title: string,
  parts: { lead?: HtmlContent; trail?: HtmlContent; aside?: HtmlContent } = {},
): Html {
  const { lead, trail, aside } = parts;
  return html`<div class="head">
    <div>${trail && html`<p class="trail">${trail}</p>`}<h1>${title}</h1>${lead && html`<p>${lead}</p>`}</div>
    ${aside}
  </div>`;
}

/** A row of links to `pages`, which are titles by path. */
export function subNavigation(label: string, pages: Readonly<Record<string, string>>, current: string): Html {
  const links = Object.entries(pages).map(
    ([path, title]) => html`<a href="${path}"${path === current && html` aria-current="page"`}>${title}</a>`,
  );
  return html`<nav class="sub" aria-label="${label}">${links}</nav>`;
}

export function card(title: HtmlContent, content: HtmlContent, aside?: HtmlContent): Html {
  return html`<section class="card"><header><h2>${title}</h2>${aside}</header>${content}</section>`;
}

export function columns(main: HtmlContent, side: HtmlContent): Html {
  return html`<div class="cols"><div class="col">${main}</div><div class="col">${side}</div></div>`;
}

export function buttons(...all: readonly HtmlContent[]): Html {
  return html`<div class="buttons">${all}</div>`;
}

export function notice(tone: Tone, text: HtmlContent, action?: HtmlContent): Html {
  const isUrgent = tone === 'needs' || tone === 'failed';
  return html`<div class="notice${isUrgent && ' strong'}${tone === 'failed' && ' bad'}">${icon(tone)}<span>${text}</span>${action}</div>`;
}

export function empty(title: string, text?: HtmlContent, action?: HtmlContent): Html {
  return html`<div class="empty"><strong>${title}</strong>${text}${action && buttons(action)}</div>`;
}

/** A remark inside a card. */
export function remark(text: HtmlContent): Html {
  return html`<p class="body quiet">${text}</p>`;
}

export function withDetail(main: HtmlContent, detail: HtmlContent): Html {
  return html`${main}${detail && html`<small>${detail}</small>`}`;
}

/** Labelled values, below each other (`pairs`) or in a row (`facts`). Labels without a value are left out. */
export function definitions(style: 'pairs' | 'facts', values: Readonly<Record<string, HtmlContent>>): Html {
  const known = Object.entries(values).filter(([, value]) => value === 0 || Boolean(value));
  return html`<dl class="${style}">${known.map(([label, value]) => html`<div><dt>${label}</dt><dd>${value}</dd></div>`)}</dl>`;
}

export interface Figure {
  readonly label: HtmlContent;
  readonly value: string | number;
  /** Follows the value in smaller type, as in `of 19`. */
  readonly of?: string | undefined;
  readonly note?: HtmlContent;
}

/** Large numbers in a row. */
export function figures(all: readonly Figure[]): Html {
  const items = all.map(
    ({ label, value, of, note }) =>
      html`<div><dt>${label}</dt><dd><b>${value}</b> <span>${of}</span></dd>${note && html`<dd><small>${note}</small></dd>`}</div>`,
  );
  return html`<dl class="figures">${items}</dl>`;
}

/** The title of a card, followed by a quieter explanation. */
export function captioned(title: string, caption: HtmlContent): Html {
  return html`${title} <small class="caption">${caption}</small>`;
}

/**
 * On a phone each row becomes a block. The first cell names the row, and a last column titled `Actions` holds buttons.
 * Columns without any content are left out.
 */
export function table(allTitles: readonly string[], allRows: readonly (readonly HtmlContent[])[]): Html {
  const isShown = allTitles.map((_, i) => i === 0 || allRows.some((row) => row[i] === 0 || Boolean(row[i])));
  const titles = allTitles.filter((_, i) => isShown[i]);
  const rows = allRows.map((row) => row.filter((_, i) => isShown[i]));
  const cell = (content: HtmlContent, i: number): Html => {
    const isShort = typeof content === 'string' && content.length <= UNBROKEN_LENGTH;
    if (i === 0) return html`<th scope="row"${isShort && html` class="short"`}>${content}</th>`;
    return titles[i] === 'Actions'
      ? html`<td class="act">${content}</td>`
      : html`<td data-is="${titles[i]}"${isShort && html` class="short"`}>${content}</td>`;
  };
  const head = titles.map((title) => {
    const isUnseen = title === 'Actions' || title === '';
    return html`<th scope="col" data-is="${title}">${isUnseen ? html`<span class="unseen">${title || 'Details'}</span>` : title}</th>`;
  });
  return html`<table class="fold">
    <thead><tr>${head}</tr></thead>
    <tbody>${rows.map((row) => html`<tr>${row.map(cell)}</tr>`)}</tbody>
  </table>`;
}

export interface ListItem {
  readonly name: HtmlContent;
  readonly tone?: Tone;
  readonly href?: string;
  readonly aside?: HtmlContent;
  readonly detail?: HtmlContent;
}

export function itemList(items: readonly ListItem[]): Html {
  const rows = items.map(({ name, tone, href, aside, detail }) => {
    const label = html`<span class="named">${tone && icon(tone)}${name}</span>`;
    return html`<li>${href ? html`<a class="plain" href="${href}">${label}</a>` : label}<small>${aside}</small>${detail && html`<p>${detail}</p>`}</li>`;
  });
  return html`<ul class="rows">${rows}</ul>`;
}

export interface BadgeCount extends Badge {
  readonly count: number;
}

export function countBadges(badges: readonly Badge[]): BadgeCount[] {
  return [...Map.groupBy(badges, ({ word }) => word)].map(([word, all]) => ({
    word,
    tone: all[0]!.tone,
    count: all.length,
  }));
}

/** A bar with its legend. Drawn in SVG, because the security policy forbids style attributes. */
export function shareBar(parts: readonly BadgeCount[], inLegend = parts): Html {
  const shown = parts.filter(({ count }) => count > 0);
  const sum = (some: readonly BadgeCount[]): number => some.reduce((total, { count }) => total + count, 0);
  const percent = (count: number): string => `${((100 * count) / sum(shown)).toFixed(2)}%`;
  return html`<svg class="parts" aria-hidden="true">${shown.map(
    ({ tone, count }, i) =>
      html`<rect class="${tone}" x="${percent(sum(shown.slice(0, i)))}" width="${percent(count)}" height="100%"/>`,
  )}</svg>
  <ul class="legend">${shown.filter((part) => inLegend.includes(part)).map(({ tone, word, count }) => html`<li>${icon(tone)} <b>${count}</b> ${word}</li>`)}</ul>`;
}
