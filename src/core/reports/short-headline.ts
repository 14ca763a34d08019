/** A report opens with at most three sentences. */
import type { StructuredReport } from './report.ts';

const MAX_SENTENCES = 3;

/** Moves any further sentences of the headline into a paragraph below it. */
export function withShortHeadline(report: StructuredReport): StructuredReport {
  const sentences = report.headline.split(/(?<=\.) /);
  if (sentences.length <= MAX_SENTENCES) return report;
  return {
    ...report,
    headline: sentences.slice(0, MAX_SENTENCES).join(' '),
    sections: [{ key: 'details', text: sentences.slice(MAX_SENTENCES).join(' ') }, ...report.sections],
  };
}
