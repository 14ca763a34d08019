/** Text for people grows with the number of causes. JSON and its `lines` keep every item. */
import { formatCount } from '../../common/format.ts';
import type { Report, ReportAction, ReportItem, ReportSection } from './report.ts';

/** The report as people read it: each section that has a summary shows that in place of its items. */
export function summarized<Whole extends Report>(report: Whole): Whole {
  return withSections(report, ({ summary, ...section }) =>
    summary ? { ...section, items: summary } : section,
  );
}

/** For a reader who has asked for every item. */
export function withoutSummaries<Whole extends Report>(report: Whole): Whole {
  return withSections(report, (section) => ({ ...section, summary: undefined }));
}

/** The summary of a list whose items have no cause in common. Undefined if the list is short enough. */
export function firstItems(
  items: readonly ReportItem[],
  most: number,
  listAll: Omit<ReportAction, 'label'>,
): ReportItem[] | undefined {
  if (items.length <= most + 1) return undefined;
  const label = `To see ${formatCount(items.length - most, 'more entry', 'more entries')}`;
  return [...items.slice(0, most), { text: '', actions: [{ label, ...listAll }] }];
}

function withSections<Whole extends Report>(
  report: Whole,
  change: (section: ReportSection) => ReportSection,
): Whole {
  return report.sections === undefined ? report : { ...report, sections: report.sections.map(change) };
}
