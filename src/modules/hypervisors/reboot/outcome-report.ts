/** The report of the run that has worked on one hypervisor. */

import { asSentence } from '../../../common/text/sentence.ts';
import type { ReportItem, StructuredReport } from '../../../core/reports/report.ts';
import { resumeAction } from '../../../core/reports/run-actions.ts';
import { CHECKS_FAILED, findInstalledSystem, SERVERS_DOWN } from '../names/reason.ts';
import { Verdict } from '../names/verdict.ts';
import { campaignWork, formatDone } from '../names/work.ts';
import { explainOutcome, REPAIR_SERVERS } from '../obstacles/describe-outcome.ts';
import type { RebootOutcome } from './reboot-outcome.ts';

const ENDS = {
  [Verdict.rebooted]: 'is back in service',
  [Verdict.notNeeded]: 'was skipped',
  [Verdict.notStarted]: 'was not rebooted',
  [Verdict.returnedToService]: 'was returned to service without a reboot',
} as const;

/** Lists of runs show only the headline, so it has the reason too. */
export function describeOutcome(outcome: RebootOutcome): StructuredReport {
  const { name, verdict, reason, cancelled, failedAgainAfter } = outcome;
  const why = asSentence(explainOutcome(outcome));
  if (verdict !== Verdict.failed && outcome.isHandedOver) {
    const done = formatDone(campaignWork(findInstalledSystem(reason)))[0];
    const end = verdict === Verdict.rebooted ? done : 'was not rebooted';
    return { headline: `${name} ${end}, and stays disabled. ${why}`, code: verdict, sections: [] };
  }
  if (verdict !== Verdict.failed)
    return { headline: `${name} ${ENDS[verdict]}. ${why}`, code: verdict, sections: [] };
  // Somebody may have enabled the hypervisor before resuming its run.
  const state = failedAgainAfter === undefined ? 'is still disabled' : 'still counts as failed';
  return {
    headline: `${why} ${reason?.code === CHECKS_FAILED ? 'It' : name} ${state}.`,
    code: verdict,
    sections: [{ key: 'next', items: cancelled ? [] : [adviseAfterFailure(outcome)] }],
  };
}

/** Never advises what has just been tried. */
export function adviseAfterFailure({ name, reason, run, failedAgainAfter }: RebootOutcome): ReportItem {
  if (reason?.code === SERVERS_DOWN) return { text: REPAIR_SERVERS };
  if (failedAgainAfter !== 'resume')
    return { text: '', actions: [resumeAction(run, 'Resume it after the fix')] };
  return {
    text: 'Remove that cause first.',
    actions: [{ label: 'For its present state and the next step, run', command: `nightshift why ${name}` }],
  };
}
