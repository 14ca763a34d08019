/** A long `status` makes room for what needs attention, by leaving out its background. JSON keeps every line. */

import type { JobSummary } from '../console/job-summaries.ts';
import { firstThatFits } from '../reports/first-that-fits.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { joinSentences, type ReportText } from '../reports/text.ts';
import { OVERVIEW } from './status-sections.ts';

const MAX_WORDS = 275;

type Summary = Pick<JobSummary, 'title' | 'text' | 'figure' | 'note' | 'facts' | 'isBehind'>;

/** The jobs that are on course give way first, then the lines of the background in their order, and last the details of the other jobs. */
export function shortenStatus(
  sections: readonly ReportSection[],
  summaries: readonly Summary[],
  backgroundLines: readonly string[],
): ReportSection[] {
  const without = (labels: readonly string[], describe = (job: Summary): ReportText => job.text) => {
    const shorten = (item: ReportItem): ReportItem[] => {
      const job = summaries.find(({ title }) => title === item.subject);
      // A job that is on course keeps its line only if it has facts of its own, as the main job does.
      if (job !== undefined) return job.isBehind || job.facts ? [{ ...item, text: describe(job) }] : [];
      return labels.includes(item.subject ?? '') ? [] : [item];
    };
    return {
      headline: '',
      sections: sections.map((section) =>
        section.key === OVERVIEW
          ? { ...section, summary: (section.summary ?? section.items)?.flatMap(shorten) }
          : section,
      ),
    };
  };
  const shorter = [
    without([]),
    ...backgroundLines.map((_, i) => without(backgroundLines.slice(0, i + 1))),
    without(backgroundLines, ({ figure, note }) => joinSentences([`${figure.join(' ').trim()}.`, note])),
  ];
  return firstThatFits([{ headline: '', sections: [...sections] }, ...shorter], MAX_WORDS).sections;
}
