/** Where the patching of hypervisors stands, for `status` and the console's first page. */

import { formatDay } from '../../../common/format.ts';
import type { JobSummary, SummarizeJob } from '../../../core/console/job-summaries.ts';
import { joinSentences, type ReportText } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import {
  type DeadlineOutlook,
  isOnlyWaiting,
  judgeDeadline,
  lackOnlyCorrectedKernel,
  Outlook,
} from '../outlook/deadlines/deadline-outlook.ts';
import { describeExceptions, describeFleet } from '../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import { summarizeRule } from '../outlook/standing-rule/rule-report.ts';
import { parseForecastTimes } from '../tables/forecasts.ts';
import { describeContentDate, describeContentDateIfOld } from '../updates/patched/describe-updates.ts';
import { listRepositoryDates } from './deadlines/repository-dates.ts';

const OUTLOOKS = {
  [Outlook.overdue]: 'has passed',
  [Outlook.late]: 'will be missed',
  [Outlook.needsSomebody]: 'will be missed unless somebody acts',
  [Outlook.awaitsOwners]: 'depends on owners',
  [Outlook.noForecast]: 'has no forecast yet',
  [Outlook.onTrack]: 'should be met',
} as const;

const summarize: SummarizeJob = async ({ overview: view }) =>
  view && {
    job: CAMPAIGN_JOB,
    title: 'Hypervisors',
    path: '/hypervisors',
    figure: countPatched(view),
    ...describeDeadline(view),
    ...describeHypervisors(view),
  };

export default summarize;

/** The standing rule also covers the controllers. */
function countPatched({ rule, hypervisors }: FleetView): JobSummary['figure'] {
  if (hypervisors.length === 0) return ['Unknown', ''];
  const states = rule?.machines.map(({ state }) => state === 'up-to-date');
  const arePatched = states ?? hypervisors.map(({ patched }) => patched);
  const noun = rule?.machines.some(({ isController }) => isController) ? ' machines' : '';
  return [arePatched.filter(Boolean).length, `of ${arePatched.length}${noun} patched`];
}

function describeDeadline({
  hypervisors,
  dueMachines,
  now,
  zone,
}: FleetView): Pick<JobSummary, 'note' | 'isBehind'> {
  const outlook = judgeDeadline(dueMachines, now);
  if (outlook === undefined)
    return { note: hypervisors.length === 0 ? 'None has been checked yet.' : 'No deadline is open.' };
  return {
    note: `The deadline of ${formatDay(outlook.deadline, zone, now)} ${describeProspect(outlook)}.`,
    isBehind: outlook.atRisk.length > 0 && !isOnlyWaiting(outlook),
  };
}

function describeProspect(outlook: DeadlineOutlook): string {
  if (isOnlyWaiting(outlook)) return 'depends on servers that have yet to end';
  if (outlook.kind === Outlook.needsSomebody && lackOnlyCorrectedKernel(outlook.missingDeadline))
    return 'depends on a corrected kernel';
  return OUTLOOKS[outlook.kind];
}

/** Only the facts in JSON have the date of repositories that are fresh. */
function describeHypervisors(view: FleetView): Pick<JobSummary, 'text' | 'facts'> {
  const { rule, hypervisors, forecast, now } = view;
  const hasRuleCounts = rule !== undefined && hypervisors.length > 0;
  const describe = (describeDates: typeof describeContentDate): [ofRule: string, ofFleet: ReportText] => [
    rule ? summarizeRule(rule, view, describeDates) : '',
    hasRuleCounts
      ? describeExceptions(hypervisors, rule.machines)
      : joinSentences([
          describeFleet(hypervisors, forecast && parseForecastTimes(forecast), now),
          describeDates(listRepositoryDates(hypervisors, view), view),
        ]),
  ];
  const [ofRule, ofFleet] = describe(describeContentDate);
  const facts = [
    { subject: 'Patching', text: ofRule },
    { subject: 'Hypervisors', text: ofFleet },
  ].filter(({ text }) => text !== '');
  const brief = describe(describeContentDateIfOld);
  return { text: hasRuleCounts ? joinSentences(brief) : brief[1], facts };
}
