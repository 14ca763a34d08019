/** Renders a report as a chat message: the start of every section, so that a long one cannot push out the others. */
import { renderReport, type TextView } from './render-text.ts';
import type { ReportSection, StructuredReport } from './report.ts';

const MAX_ITEMS = 5;

export function renderChat({ headline, sheet, sections }: StructuredReport, view: TextView): string {
  const all = sheet === undefined ? sections : [{ key: 'sheet', sheet }, ...sections];
  return renderReport({ headline, sections: all.map(abridge) }, view).join('\n');
}

/** Keeps the first rows and items, each with its first action and the choices that somebody has to make. */
function abridge({ sheet, items = [], ...section }: ReportSection): ReportSection {
  const hidden = Math.max(0, items.length - MAX_ITEMS) + Math.max(0, (sheet?.rows.length ?? 0) - MAX_ITEMS);
  const first = items.slice(0, MAX_ITEMS).map(({ actions = [], ...item }) => ({
    ...item,
    actions: actions.filter(({ command, path }, i) => i === 0 || (command && path?.startsWith('/do/'))),
  }));
  return {
    ...section,
    ...(sheet && { sheet: { ...sheet, rows: sheet.rows.slice(0, MAX_ITEMS) } }),
    items: hidden === 0 ? first : [...first, { text: `The full report has ${hidden} more.` }],
  };
}
