/** The subject of the mail to operators about the night of a campaign. */

import { formatCount } from '../../../../common/format.ts';
import { describeSilences } from '../../harm/crashed-machines/describe-silences.ts';
import { countLosses } from '../../harm/lost-servers/describe-losses.ts';
import { countObstructed } from '../../outlook/fleet/obstructed.ts';
import { leavesRejectedKernel } from '../../tables/reboot-need.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { tallyNight } from './night-tally.ts';
import { separateEarlierFailures } from './report-headline.ts';
import type { StateCount } from './report-parts.ts';

/** The subject of the mail about the night of `date` (`2026-11-24`). */
export function nightSubject(
  night: CampaignResult,
  date: string,
  { isByDay }: { readonly isByDay?: true | undefined } = {},
): string {
  const { rebooted, failed, drainFailed, obstructed, byOthers } = tallyNight(night);
  const { failedEarlier, others } = separateEarlierFailures(obstructed);
  const counts: StateCount[] = [
    [rebooted.length + byOthers.rebooted.length, 'rebooted'],
    [failed.length + failedEarlier, 'needs attention', 'need attention'],
    [drainFailed.length, 'could not be drained'],
    ...countObstructed(others, night.turns, 'brief'),
  ];
  const lost = night.servers?.lost ?? [];
  const parts: string[] = [];
  if (night.cancelled) parts.push('Campaign cancelled');
  if (night.isUnhealthy) parts.push('Campaign stopped by a health check');
  const crashed = new Set(night.servers?.crashes?.map(({ name }) => name));
  if (crashed.size > 0) parts.push(`${formatCount(crashed.size, 'machine')} crashed`);
  const silences = night.servers?.silences ?? [];
  if (silences.length > 0) parts.push(describeSilences(silences));
  if (lost.length > 0) parts.push(countLosses(lost));
  const suspected = night.servers?.suspects?.length ?? 0;
  if (suspected > 0) parts.push(`${formatCount(suspected, 'server')} missing signs of life`);
  const shown = counts.filter(([count]) => count > 0);
  for (const [index, [count, singular, plural = singular]] of shown.entries()) {
    // Only the first count has the noun.
    const number = index === 0 ? formatCount(count, 'hypervisor') : count;
    parts.push(`${number} ${count === 1 ? singular : plural}`);
  }
  const announced = night.announcedServers?.length ?? 0;
  if (announced > 0) parts.push(`restart notices for ${formatCount(announced, 'server')}`);
  const day = new Date(date).toLocaleDateString('en-GB', { day: 'numeric', month: 'long', timeZone: 'UTC' });
  const left = Object.values(night.plan.needs ?? {}).find(leavesRejectedKernel)?.running;
  const topic = left === undefined ? '' : `Going back from kernel ${left}: `;
  return `${topic}${parts.join(', ')} (${isByDay ? 'by day' : `night of ${day}`})`;
}
