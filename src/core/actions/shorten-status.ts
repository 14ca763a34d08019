/** A long `status` makes room for what needs attention, by leaving out its background. JSON keeps every line. */

import type { JobSummary } from '../console/job-summaries.ts';
import { renderReport } from '../reports/render-text.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { summarized } from '../reports/summarize.ts';
import { OVERVIEW } from './status-sections.ts';

const MAX_WORDS = 280;

export function shortenStatus(
  sections: readonly ReportSection[],
  summaries: readonly Pick<JobSummary, 'title' | 'text' | 'facts' | 'isBehind'>[],
  backgroundLines: readonly string[],
): ReportSection[] {
  const text = renderReport(summarized({ headline: '', sections }), { zone: 'UTC' }).join(' ');
  if (text.split(/\s+/).length <= MAX_WORDS) return [...sections];
  const shorten = (item: ReportItem): ReportItem[] => {
    const job = summaries.find(({ title }) => title === item.subject);
    // A job that is on course keeps its line only if it has facts of its own, as the main job does.
    if (job !== undefined) return job.isBehind || job.facts ? [{ ...item, text: job.text }] : [];
    return backgroundLines.includes(item.subject ?? '') ? [] : [item];
  };
  return sections.map((section) =>
    section.key === OVERVIEW ? { ...section, summary: section.items?.flatMap(shorten) } : section,
  );
}
