/** Puts tonight's plan into words. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describePatchDelay } from '../deadlines/describe-delays.ts';
import type { PlannedRun, TonightsPlan } from './tonight.ts';

const NAMES_SHOWN = 3;

/** Returns undefined if there is nothing to say. `isDryRun`: the scheduled campaigns may not make changes. */
export function describeTonight(plan: TonightsPlan, isDryRun: boolean): ReportText | undefined {
  if (plan.kind === 'none') return undefined;
  if (plan.kind === 'needs-somebody') return 'No hypervisor can be rebooted until somebody acts.';
  if (plan.kind === 'awaits-servers')
    return 'The remaining hypervisors will be rebooted once their servers have ended.';
  if (plan.kind === 'delayed')
    return plan.delay.kind === 'failures'
      ? 'There is no plan, because the latest campaigns have failed.'
      : joinSentences(['No new reboot will start.', describePatchDelay(plan.delay)]);
  return describePlannedRun(plan, isDryRun);
}

function describePlannedRun({ start, hypervisors, undated }: PlannedRun, isDryRun: boolean): ReportText {
  const opening =
    start === undefined
      ? 'The campaign is running'
      : reportText`The next campaign starts on ${{ at: start }}`;
  const isOnlyDryRun = isDryRun && start !== undefined;
  const verb = isOnlyDryRun ? 'would' : 'will';
  const names = hypervisors.map(({ name }) => name);
  const servers = hypervisors.flatMap(({ restarts }) => restarts);
  const sentences = [reportText`${opening}${isOnlyDryRun ? ', but only as a dry run' : ''}.`];
  if (names.length > 0)
    sentences.push(
      `It ${isOnlyDryRun ? 'would' : 'should'} reboot ${formatList(names, NAMES_SHOWN)}.`,
      servers.length === 0
        ? `No server ${verb} be restarted${undated.length > 0 ? ' there' : ''}.`
        : `${formatCount(servers.length, 'server')} ${verb} be restarted: ${formatList(servers, NAMES_SHOWN)}.`,
    );
  if (undated.length > 0) sentences.push(`There is no date yet for ${formatList(undated, NAMES_SHOWN)}.`);
  else if (names.length === 0) sentences.push('The remaining hypervisors are planned for later nights.');
  return joinSentences(sentences);
}
