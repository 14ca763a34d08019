/** A long `status` makes room for what needs attention, by leaving out its background. JSON keeps every line. */

import type { JobSummary } from '../console/job-summaries.ts';
import { renderReport } from '../reports/render-text.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { summarized } from '../reports/summarize.ts';
import { OVERVIEW } from './status-sections.ts';

const MAX_WORDS = 275;
const OWN_BACKGROUND = ['Running', 'Window'];

/** The other jobs give way first. The lines of the background then follow in their order, until the rest fits. */
export function shortenStatus(
  sections: readonly ReportSection[],
  summaries: readonly Pick<JobSummary, 'title' | 'text' | 'facts' | 'isBehind'>[],
  backgroundLines: readonly string[],
): ReportSection[] {
  if (fits(sections)) return [...sections];
  const without = (labels: readonly string[]): ReportSection[] => {
    const shorten = (item: ReportItem): ReportItem[] => {
      const job = summaries.find(({ title }) => title === item.subject);
      // A job that is on course keeps its line only if it has facts of its own, as the main job does.
      if (job !== undefined) return job.isBehind || job.facts ? [{ ...item, text: job.text }] : [];
      return labels.includes(item.subject ?? '') ? [] : [item];
    };
    return sections.map((section) =>
      section.key === OVERVIEW ? { ...section, summary: section.items?.flatMap(shorten) } : section,
    );
  };
  const labels = [...OWN_BACKGROUND, ...backgroundLines];
  return labels.map((_, count) => without(labels.slice(0, count))).find(fits) ?? without(labels);
}

function fits(sections: readonly ReportSection[]): boolean {
  const lines = renderReport(summarized({ headline: '', sections }), { zone: 'UTC' });
  return lines.join(' ').split(/\s+/).length <= MAX_WORDS;
}
