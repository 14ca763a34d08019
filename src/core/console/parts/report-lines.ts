/** The lines of a report, which jobs write for a terminal: indented, with two spaces after a label, and a command at the end. */
import { verdictName } from '../../actions/verdict-names.ts';
import { type Badge, badge, shortened } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import type { Tone } from './icons.ts';
import { pathTo } from './links.ts';
import { COMMAND, RUN_ID, withoutIds } from './run-labels.ts';

const VERDICT_TONES = new Map<string, Tone>([
  ['failed', 'failed'],
  ['red', 'failed'],
  ['needs you', 'needs'],
  ['under way', 'running'],
  ['waits', 'waits'],
  ['held', 'held'],
  ['claimed', 'held'],
  ['given back', 'held'],
  ['not tonight', 'next'],
  ['done', 'done'],
  ['verified', 'done'],
]);

interface ReportLine {
  readonly depth: number;
  readonly label: string | undefined;
  readonly text: string;
}

export function verdictBadge(verdict: string): Badge {
  return { tone: VERDICT_TONES.get(verdict) ?? 'fine', word: verdictName(verdict) };
}

/** Commands that are listed under an item are folded, because the console has buttons for most of them. */
export function reportLines(lines: readonly string[]): Html {
  const groups: ReportLine[][] = [];
  for (const line of lines.map(parseLine)) {
    const last = groups.at(-1);
    if (last && isListedCommand(last[0]!) && isListedCommand(line)) last.push(line);
    else groups.push([line]);
  }
  const items = groups.map((group) =>
    isListedCommand(group[0]!)
      ? html`<li class="indent-1"><details><summary>Commands</summary><ul>${group.map(item)}</ul></details></li>`
      : group.map(item),
  );
  return html`<ul class="body report">${items}</ul>`;
}

/** Sets a command at the end as code, and turns the ids of runs before it into links. */
export function richText(text: string): HtmlContent {
  const start = text.search(COMMAND);
  const words = (start < 0 ? text : text.slice(0, start))
    .split(RUN_ID)
    .map((part, i) => (i % 2 === 0 ? part : html`<a href="${pathTo('runs', part)}">${withoutIds(part)}</a>`));
  return [words, start >= 0 && html`<code class="copy">${text.slice(start)}</code>`];
}

function parseLine(line: string): ReportLine {
  const [, indent = '', label, text = ''] =
    /^( *)(?:(\S.{0,24}?) {2,})?(.*)$/s.exec(shortened(line, 1000)) ?? [];
  return { depth: Math.min(2, Math.ceil(indent.length / 2)), label, text };
}

function isListedCommand({ depth, text }: ReportLine): boolean {
  return depth === 2 && COMMAND.test(text);
}

function item({ depth, label, text }: ReportLine): Html {
  if (VERDICT_TONES.has(text.toLowerCase()) && label === undefined)
    return html`<li>${badge(verdictBadge(text.toLowerCase()))}</li>`;
  if (label === undefined || depth > 0)
    return html`<li class="indent-${depth}">${label && html`<b>${label}</b> `}${richText(text)}</li>`;
  const name = VERDICT_TONES.has(label) ? badge(verdictBadge(label)) : html`<b>${label}</b>`;
  const [, subject, rest = text] = /^(\S+) {2}(.*)$/s.exec(text) ?? [];
  return html`<li class="labelled">${name} <span>${subject && html`<b>${subject}</b> `}${richText(rest)}</span></li>`;
}
