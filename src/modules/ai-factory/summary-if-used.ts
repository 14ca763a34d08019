/** Spares a site without announcements the loading of the summary. */
import type { SummarizeJob } from '../../core/console/job-summaries.ts';

const summarize: SummarizeJob = async (source) =>
  source.config.announcements && (await import('./summary.ts')).summarizeReleases(source);

export default summarize;
