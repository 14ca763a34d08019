/** Puts tonight's plan into words. */

import { formatList } from '../../../../common/format.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { WORDS } from '../../names/work.ts';
import { isDaytime, nightOf } from '../../tables/nights.ts';
import { describePatchDelay } from '../deadlines/describe-delays.ts';
import type { PlannedRun, TonightsPlan } from './tonight.ts';

const NAMES_SHOWN = 3;
const ERASURES_SHOWN = 10;

/** Only a run of the coming night stands under "Tonight". */
export function labelTonight(plan: TonightsPlan, { now, zone }: Present): 'Tonight' | 'Next run' | 'Now' {
  if (plan.kind !== 'run') return 'Next run';
  if (plan.start === undefined) return 'Now';
  return !isDaytime(plan.start, zone) && nightOf(plan.start, zone) <= localDay(now, zone)
    ? 'Tonight'
    : 'Next run';
}

/**
 * Returns undefined if there is nothing to say. `isDryRun`: the scheduled campaigns may not make changes.
 * `isAnnounced`: the owners of all servers that the run restarts have been notified.
 */
export function describeTonight(
  plan: TonightsPlan,
  isDryRun: boolean,
  { isAnnounced = false, lacksDaemon = false } = {},
): ReportText | undefined {
  if (plan.kind === 'none') return undefined;
  if (plan.kind === 'needs-somebody') return 'The campaign cannot go on until somebody acts.';
  if (plan.kind === 'awaits-servers')
    return 'The remaining hypervisors will be rebooted once their servers have ended.';
  if (plan.kind === 'delayed')
    return plan.delay.kind === 'failures'
      ? 'There is no plan, because the latest campaigns have failed.'
      : joinSentences(['No new reboot will start.', describePatchDelay(plan.delay)]);
  const { start, hypervisors, undated } = plan;
  const isOnlyDryRun = isDryRun && start !== undefined;
  const servers = hypervisors.flatMap(({ restarts }) => restarts);
  const restarted = isOnlyDryRun
    ? 'would be restarted'
    : `will be restarted${isAnnounced ? ', as announced' : ''}`;
  return joinSentences([
    start === undefined
      ? describeOpenRun(plan, lacksDaemon)
      : describeNextRun({ ...plan, start }, isOnlyDryRun),
    servers.length === 0 ? '' : `${formatList(servers, NAMES_SHOWN)} ${restarted}.`,
    undated.length === 0 ? '' : `There is no date yet for ${formatList(undated, NAMES_SHOWN)}.`,
  ]);
}

/** `reboot hv01, and erase and reinstall hv06 and hv08`. */
function formatWork({ hypervisors, reinstalled = [] }: PlannedRun): string {
  const rebooted = hypervisors.map(({ name }) => name).filter((name) => !reinstalled.includes(name));
  return [
    rebooted.length > 0 && `${WORDS.reboot.verb} ${formatList(rebooted, NAMES_SHOWN)}`,
    reinstalled.length > 0 && `${WORDS.reinstallation.verb} ${formatList(reinstalled, ERASURES_SHOWN)}`,
  ]
    .filter(Boolean)
    .join(', and ');
}

/** Without a daemon, the run may have been interrupted, or a terminal may be executing it. */
function describeOpenRun(plan: PlannedRun, lacksDaemon: boolean): string {
  const [state, rest] = lacksDaemon
    ? ['A run is unfinished', 'has yet to']
    : ['Nightshift is working', 'should'];
  return plan.hypervisors.length === 0 ? `${state}.` : `${state}, and ${rest} ${formatWork(plan)}.`;
}

function describeNextRun(plan: PlannedRun & { readonly start: EpochMs }, isDryRun: boolean): ReportText {
  const { start, hypervisors, undated } = plan;
  const work = formatWork(plan);
  const hasReboots = hypervisors.length > 0;
  const at = { at: start };
  if (isDryRun)
    return reportText`The next run starts on ${at}, but only as a dry run.${hasReboots ? ` It would ${work}.` : ''}`;
  if (hasReboots) return reportText`From ${at}, Nightshift should ${work}.`;
  return undated.length > 0
    ? reportText`The next run starts on ${at}.`
    : reportText`No reboot is planned for ${{ day: start }}.`;
}
