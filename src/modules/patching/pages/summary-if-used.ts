/** Spares a site without feeds the loading of the summary. */
import type { SummarizeJob } from '../../../core/console/job-summaries.ts';

const summarize: SummarizeJob = async (source) =>
  Object.keys(source.config.feeds).length === 0
    ? undefined
    : (await import('./summary.ts')).summarizePatching(source);

export default summarize;
