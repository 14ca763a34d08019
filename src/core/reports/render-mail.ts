/** Renders a report as a message to operators. The HTML part uses tables and inline styles, as mail programs need. */

import { findCommand } from '../../common/suggested-commands.ts';
import { escapeHtml } from '../../common/text/escape-html.ts';
import { capitalised } from '../../common/text/sentence.ts';
import { asPrinted, toSingleLine } from '../../common/text/strip-control-chars.ts';
import { renderChat } from './render-chat.ts';
import { renderReport } from './render-text.ts';
import {
  type ReportAction,
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  sectionTitle,
  withoutEmptySections,
} from './report.ts';
import { inZone, type Sheet } from './sheet.ts';
import { formatPart, type ReportText, splitLines, textParts } from './text.ts';
import { type Tone, verdictTitle, verdictTone } from './verdicts.ts';

/** The context of a job fits this type. Without the address of the console, a mail has no links. */
interface Site {
  readonly zone?: string | undefined;
  readonly consoleUrl?: string | undefined;
}

export interface ReportMail {
  readonly subject: string;
  readonly text: string;
  readonly wrappedText: string;
  readonly html: string;
  readonly chat: string;
}

const FONT = 'font:15px/1.45 -apple-system,Segoe UI,Roboto,sans-serif;color:#1b1f27';
const QUIET = 'color:#5a6272';
const RULE = 'border-top:1px solid #e3e6ec';
const APART = 'display:inline-block;max-width:100%;margin-top:8px';
const FIXED_WIDTH = 'font:13px/1.45 ui-monospace,Menlo,Consolas,monospace;color:#1b1f27';
const COMMAND = `${FIXED_WIDTH};background:#f2f4f7`;
const QUOTE = `margin:6px 0;padding-left:12px;border-left:3px solid #c9ced8;white-space:pre-wrap;${FIXED_WIDTH}`;
/** Only what somebody has to look at is marked with a colour. */
const MARKS: Partial<Record<Tone, string>> = { failed: '#b8232a', needs: '#b45309' };
/** Gmail cuts off a mail of more than about 100 KB. The text part is always complete. */
const MAX_ROWS = 50;
const TEXT_WIDTH = 72;

export function renderMail(subject: string, report: StructuredReport, site: Site): ReportMail {
  const view = { zone: site.zone ?? 'UTC', consoleUrl: site.consoleUrl };
  const { headline, sheet, sections } = report;
  const html = [
    '<!doctype html>',
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>${plain(subject)}</title></head>`,
    `<body style="max-width:620px;margin:0 auto;padding:16px;background:#fff;overflow-wrap:break-word;${FONT}">`,
    `<h1 style="font-size:18px;margin:0 0 4px">${plain(headline)}</h1>`,
    ...(sheet ? renderSheet(sheet, view) : []),
    ...withoutEmptySections(sections).flatMap((section) => renderSection(section, view)),
    '</body></html>',
  ];
  return {
    subject,
    text: `${renderReport(report, view).join('\n')}\n`,
    wrappedText: `${renderReport(report, { ...view, width: TEXT_WIDTH, isMail: true }).join('\n')}\n`,
    html: html.join('\n'),
    chat: renderChat(report, view),
  };
}

type View = Site & { readonly zone: string };

function renderSection(section: ReportSection, view: View): string[] {
  const { state, text, sheet, items = [] } = section;
  const title = sectionTitle(section);
  const style = title === undefined ? `margin:12px 0 6px;${QUIET}` : 'margin:0 0 6px';
  const isBare = title === undefined && !text?.length;
  const rows = items.slice(0, MAX_ROWS).map((item) => renderItem(item, item.state ?? state, view));
  return [
    ...(title === undefined ? [] : [`<h2 style="font-size:16px;margin:22px 0 6px">${plain(title)}</h2>`]),
    ...(text?.length ? [`<p style="${style}">${renderText(text, view)}</p>`] : []),
    ...(sheet ? renderSheet(sheet, view) : []),
    ...renderTable(
      `role="presentation" style="table-layout:fixed;${isBare ? 'margin-top:16px;' : ''}${FONT}"`,
      rows,
    ),
    ...renderRest(items.length),
    ...(section.quote ? [renderQuote(section.quote)] : []),
  ];
}

function renderQuote(text: string): string {
  return `<pre style="${QUOTE}">${escapeHtml(text.split(/\r?\n/).map(asPrinted).join('\n'))}</pre>`;
}

function renderItem(item: ReportItem, shownState: string | undefined, view: View): string {
  const { subject, path, state, text, actions = [] } = item;
  const mark = MARKS[verdictTone(shownState ?? '')];
  const style = mark ? `padding:10px 12px;border-left:4px solid ${mark}` : 'padding:8px 0';
  const head = [
    subject && `<b>${link(subject, path, view)}</b>`,
    state && `<span style="${QUIET}">${plain(verdictTitle(state))}</span>`,
  ];
  const lines = [
    head.filter(Boolean).join(' &nbsp;'),
    ...splitLines(text).map((line, i) =>
      i === 0 ? renderText(line, view) : `<span style="${APART}">${renderText(line, view)}</span>`,
    ),
    ...renderActions(actions, view),
  ];
  return `<tr><td style="${RULE};${style}">${lines.filter(Boolean).join('<br>')}</td></tr>`;
}

/** Links in one row, and then the commands for which there is no link. */
function renderActions(actions: readonly ReportAction[], view: View): string[] {
  // An action that changes something keeps its command beside the link, because its label may be only a condition.
  const isLink = ({ path, command }: ReportAction): boolean =>
    path !== undefined &&
    view.consoleUrl !== undefined &&
    (command === undefined || !path.startsWith('/do/'));
  const links = actions.filter(isLink).map(({ label, path }) => link(label, path, view));
  const commands = actions.flatMap((action) =>
    isLink(action) || action.command === undefined
      ? []
      : `<span style="${QUIET};display:inline-block;margin-top:8px">${link(action.label, action.path, view)}:</span> ${code(escapeHtml(action.command))}`,
  );
  const row = links.join(' &nbsp;·&nbsp; ');
  return actions[0] && isLink(actions[0]) ? [row, ...commands] : [...commands, row];
}

function renderSheet(sheet: Sheet, view: View): string[] {
  if (sheet.rows.length === 0) return [];
  const { columns, rows, paths } = inZone(sheet, view.zone);
  const cell = `align="left" valign="top" style="padding:6px 10px 6px 0;${RULE}`;
  const head = columns.map(
    (name) => `<th ${cell};${QUIET};font-weight:400">${plain(capitalised(name))}</th>`,
  );
  const body = rows
    .slice(0, MAX_ROWS)
    .map((row, n) =>
      row.map((value, i) => `<td ${cell}">${link(`${value ?? ''}`, i === 0 ? paths?.[n] : null, view)}</td>`),
    );
  const all = [head, ...body].map((cells) => `<tr>${cells.join('')}</tr>`);
  return [...renderTable(`style="${FONT}"`, all), ...renderRest(rows.length)];
}

function renderTable(attributes: string, rows: readonly string[]): string[] {
  if (rows.length === 0) return [];
  return [`<table width="100%" cellspacing="0" ${attributes}>`, ...rows, '</table>'];
}

function renderRest(count: number): string[] {
  if (count <= MAX_ROWS) return [];
  return [`<p style="margin:6px 0;${QUIET}">The full report has ${count - MAX_ROWS} more.</p>`];
}

function renderText(text: ReportText, view: View): string {
  return textParts(text)
    .map((part) =>
      typeof part === 'object' && 'path' in part
        ? link(part.label, part.path, view)
        : withCode(formatPart(part, view.zone)),
    )
    .join('');
}

/** Marks what people copy: text between backticks, and a command at the end. */
function withCode(text: string): string {
  const start = findCommand(text);
  const prose = escapeHtml(start < 0 ? text : text.slice(0, start)).replaceAll(
    /`([^`]+)`/g,
    (_, inner: string) => code(inner, COMMAND),
  );
  return start < 0 ? prose : prose + code(escapeHtml(text.slice(start)));
}

function code(html: string, style = `${COMMAND};display:inline-block;max-width:100%`): string {
  return `<code style="${style}">${html}</code>`;
}

function link(label: string, path: string | null | undefined, { consoleUrl }: View): string {
  if (!consoleUrl || !path?.startsWith('/')) return plain(label);
  return `<a href="${escapeHtml(consoleUrl + path)}" style="color:#3346c4">${plain(label)}</a>`;
}

function plain(text: string): string {
  return escapeHtml(toSingleLine(text));
}
