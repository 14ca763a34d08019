/** Shortens the times of a report for somebody who is reading it right now, as in a terminal. */
import { formatClock, formatDay, zoneName } from '../../common/format.ts';
import type { Report } from './report.ts';
import type { Sheet } from './sheet.ts';
import { type ReportText, textParts } from './text.ts';

/** Days that are near have no year. The first time names the zone, and later ones only if the clocks have changed. */
export function withShortTimes(
  report: Report,
  { zone, now }: { readonly zone: string; readonly now: Date },
): Report {
  let named = '';
  const formatTime = (at: string): string => {
    const instant = new Date(at);
    const [earlier, name] = [named, zoneName(instant, zone)];
    named = name;
    return `${formatDay(instant, zone, now)} ${formatClock(instant, zone)}${name === earlier ? '' : ` ${name}`}`;
  };
  const inText = (text: ReportText): ReportText =>
    textParts(text).map((part) => {
      if (typeof part === 'string' || 'path' in part) return part;
      return 'at' in part ? formatTime(part.at) : formatDay(new Date(part.day), zone, now);
    });
  const inSheet = (sheet: Sheet): Sheet => ({
    ...sheet,
    rows: sheet.rows.map((row) =>
      row.map((cell) => (typeof cell === 'object' && cell !== null ? formatTime(cell.at) : cell)),
    ),
  });
  // A report without sections is shown as its job wrote it.
  if (report.sections === undefined) return report;
  return {
    ...report,
    ...(report.sheet && { sheet: inSheet(report.sheet) }),
    sections: report.sections.map(({ text, sheet, items, ...section }) => ({
      ...section,
      ...(text !== undefined && text.length > 0 && { text: inText(text) }),
      ...(sheet && { sheet: inSheet(sheet) }),
      ...(items && { items: items.map((item) => ({ ...item, text: inText(item.text) })) }),
    })),
  };
}
