/** What the latest defragmentation has done, for `status`, the console's first page and the morning mail. */

import { formatCount, formatDay } from '../../common/format.ts';
import { formatSchedules } from '../../core/config/job-schedules.ts';
import type { SummarizeJob } from '../../core/console/job-summaries.ts';
import { readLatestDefragmentation } from '../hypervisors/campaign/reports/night-summary.ts';
import { hasMoved } from '../hypervisors/tables/journaled-moves.ts';

const JOB = 'defragment-hypervisors';

const summarize: SummarizeJob = async ({ rows, config, now }) => {
  if (formatSchedules(config.jobs[JOB]) === undefined) return undefined;
  // Its work is over with each night.
  const about = { job: JOB, title: 'Defragmentation', path: `/jobs/${JOB}`, isIdle: true };
  const latest = await readLatestDefragmentation({ rows });
  if (latest === undefined) {
    const text = 'This job has emptied no hypervisor lately.';
    return { ...about, figure: [0, 'emptied'], note: text, text };
  }
  const { date, entry } = latest;
  const moves = formatCount(entry.moves.filter(([, , outcome]) => hasMoved(outcome)).length, 'migration');
  const when = `the night of ${formatDay(new Date(date), 'UTC', now)}, with ${moves}`;
  const { length: emptied } = entry.emptied;
  return {
    ...about,
    path: `/nights/${date}`,
    figure: [emptied, 'emptied'],
    note: `In ${when}.`,
    text: `Nightshift emptied ${formatCount(emptied, 'hypervisor')} in ${when}.`,
  };
};

export default summarize;
