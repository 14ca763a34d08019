/** Renders a report as plain text: for the terminal, for the text part of a mail, and for the `lines` of the API. */

import { asPrinted, stripControlChars, toSingleLine } from '../../common/text/strip-control-chars.ts';
import { paintCommand, paintTitle } from './colours.ts';
import { fitCommand, fitLine, fitProse, fitSentences } from './fit-text.ts';
import {
  type Report,
  type ReportAction,
  type ReportItem,
  type ReportSection,
  sectionTitle,
  withoutEmptySections,
} from './report.ts';
import { inZone } from './sheet.ts';
import { formatText, splitLines } from './text.ts';
import { renderRows, renderTable } from './text-table.ts';
import { pad, widthOf } from './text-width.ts';
import { verdictTitle } from './verdicts.ts';

export interface TextView {
  readonly zone: string;
  /** Columns of the terminal. Without a limit, each item stays on one line, which is easy to search. */
  readonly width?: number;
  /** Only prose is wrapped. Commands and links stay whole, however long they are. */
  readonly isMail?: boolean;
  readonly colour?: boolean;
  /** The address of the console. Without it, an action that is only a page is left out. */
  readonly consoleUrl?: string | undefined;
}

const GAP = '  ';
/** A longer subject is not aligned with the others, so that it cannot squeeze their texts. */
const MAX_ALIGNED_WIDTH = 24;

/** The whole report. One without sections is shown as its job wrote it. */
export function renderReport({ headline, sheet, sections, lines = [] }: Report, view: TextView): string[] {
  const table = sheet && inZone(sheet, view.zone);
  if (sections === undefined)
    return [
      ...renderParagraph('', headline, view),
      ...(table ? renderTable(table, view.width, view.colour) : []),
      ...lines
        .flatMap((line) => line.split('\n'))
        .flatMap((line) => fitLine(stripControlChars(line), view.width ?? Number.POSITIVE_INFINITY)),
    ];
  const details = [
    ...(table ? ['', ...renderRows(table, view.width, view.colour)] : []),
    ...renderSections(sections, view),
  ];
  return headline === '' ? details.slice(1) : [...renderParagraph('', headline, view), ...details];
}

/** The report as it is stored: without empty sections, and with the same details as `lines`. */
export function withLines(report: Report, zone: string): Report {
  if (report.sections === undefined) return report;
  const sections = withoutEmptySections(report.sections);
  return { ...report, sections, lines: renderSections(sections, { zone }) };
}

/** Each section begins with an empty line. */
export function renderSections(sections: readonly ReportSection[], view: TextView): string[] {
  return withoutEmptySections(sections).flatMap((section) => ['', ...renderSection(section, view)]);
}

function renderSection(section: ReportSection, view: TextView): string[] {
  const { state, text, sheet, items = [] } = section;
  const { zone, width = Number.POSITIVE_INFINITY, colour } = view;
  const title = toSingleLine(sectionTitle(section) ?? '');
  const indent = title === '' ? '' : GAP;
  const table = sheet?.rows.length ? renderRows(inZone(sheet, zone), width - indent.length, colour) : [];
  const titles = title === '' ? [] : renderParagraph('', title, view);
  const subjectWidth = alignedWidth(items.map(({ subject = '' }) => toSingleLine(subject)));
  return [
    ...titles.map((line) => (colour ? paintTitle(line, state) : line)),
    ...(text?.length ? renderParagraph(indent, formatText(text, zone), view) : []),
    ...table.map((line) => indent + line),
    ...items.flatMap((item) => renderItem(item, { ...view, indent, subjectWidth })),
    ...(section.quote ? quoteLines(section.quote) : []),
  ];
}

/** Marks each line, so that nothing in it reads as Nightshift's own advice. */
function quoteLines(text: string): string[] {
  return text.split('\n').map((line) => `> ${asPrinted(line)}`.trimEnd());
}

function renderItem(
  { subject = '', state, text, actions = [] }: ReportItem,
  view: TextView & { readonly indent: string; readonly subjectWidth: number },
): string[] {
  const { indent, subjectWidth, zone, width = Number.POSITIVE_INFINITY } = view;
  const name = toSingleLine(subject);
  const [first = '', ...further] = splitLines(text).map((line) => formatText(line, zone));
  const words = (state === undefined ? '' : `${verdictTitle(state)}. `) + first;
  const renderWords = (lead: string): string[] => [
    ...renderParagraph(lead, words, view),
    ...further.flatMap((line) => renderParagraph(' '.repeat(widthOf(lead)), line, view)),
  ];
  const below = indent + GAP;
  if (name + words === '') return renderActions(indent, actions, view);
  if (name === '') return [...renderWords(indent), ...renderActions(below, actions, view)];

  const lead = indent + pad(name, subjectWidth) + GAP;
  const leavesRoom = widthOf(name) <= MAX_ALIGNED_WIDTH && widthOf(lead) < width / 2;
  if (leavesRoom) return [...renderWords(lead), ...renderActions(' '.repeat(widthOf(lead)), actions, view)];
  const lines = Number.isFinite(width)
    ? [...renderParagraph(indent, name, view), ...renderWords(below)]
    : renderWords(lead);
  return [...lines, ...renderActions(below, actions, view)];
}

/** People copy commands and links. If one does not fit beside its label, it goes below. */
function renderActions(indent: string, actions: readonly ReportAction[], view: TextView): string[] {
  const { consoleUrl, isMail, width = Number.POSITIVE_INFINITY } = view;
  const shown = actions.flatMap(({ label, command, path }) => {
    const target = command ?? (consoleUrl && path?.startsWith('/') && consoleUrl + path);
    return target ? [{ label: `${toSingleLine(label)}:`, target: stripControlChars(target) }] : [];
  });
  const paint = view.colour ? paintCommand : (line: string) => line;
  const labelWidth = alignedWidth(shown.map(({ label }) => label));
  const leadOf = (label: string): string => indent + pad(label, labelWidth) + GAP;
  const fits = ({ label, target }: (typeof shown)[number]) => widthOf(leadOf(label) + target) <= width;
  return shown.flatMap((action) => {
    const { label, target } = action;
    const lead = leadOf(label);
    if (isMail ? shown.every(fits) : fits(action)) return [paint(lead + target, lead.length)];
    const below = fitCommand(indent + GAP, target, isMail ? Number.POSITIVE_INFINITY : width).map((line) =>
      paint(line, indent.length + GAP.length),
    );
    return [...renderParagraph(indent, label, view), ...below];
  });
}

/** Wraps `text` between words. The first line begins with `lead`, and the others are indented by its width. */
function renderParagraph(
  lead: string,
  text: string,
  { width = Number.POSITIVE_INFINITY, isMail }: TextView,
): string[] {
  return (isMail ? fitProse : fitSentences)(lead, toSingleLine(text), width);
}

function alignedWidth(texts: readonly string[]): number {
  return texts.map(widthOf).reduce((most, one) => (one > MAX_ALIGNED_WIDTH ? most : Math.max(most, one)), 0);
}
