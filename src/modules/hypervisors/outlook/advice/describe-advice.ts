/** Puts the advice of a forecast into words: which owners could help, and which settings would meet the deadline. */

import { formatCount, formatList } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type ReportSection, textItems } from '../../../../core/reports/report.ts';
import { firstItems } from '../../../../core/reports/summarize.ts';
import type { Owner } from '../../../openstack/fleet/cloud.ts';
import type { AdvisedSettings } from '../../tables/forecasts.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import type { CampaignForecast } from '../forecast/campaign-forecast.ts';
import { formatFinish } from '../forecast/forecast-summary.ts';
import { AdviceKey } from './deadline-advice.ts';

const MAX_NAMES_SHOWN = 12;
const MAX_OWNERS_SHOWN = 3;
const PRECAUTION = 'Room is short, so more servers may need a notice. This change leaves time for that';

export interface AdviceFacts {
  /** The earliest due date of each hypervisor that has one. */
  readonly dueDates: Readonly<Record<string, EpochMs>>;
  /** No reboot would meet their deadlines, so no advice may promise that. */
  readonly machinesNeedingMoreThanReboot?: readonly DueMachine[];
  readonly zone: string;
  /** The due date, if all hypervisors have the same one. */
  readonly deadline: EpochMs | undefined;
}

export function ownerSections(
  { ownersHelp }: CampaignForecast,
  ownersByServer: Readonly<Record<string, Owner>>,
  facts: AdviceFacts,
): ReportSection[] {
  if (ownersHelp === undefined) return [];
  const { servers: inTheWay, finish, stillBlockedCount } = ownersHelp;
  const byOwner = Map.groupBy(
    inTheWay,
    ({ id, projectId }) => ownersByServer[id]?.email ?? `project ${projectId}`,
  );
  const freed = formatCount(new Set(inTheWay.map(({ hypervisor }) => hypervisor)).size, 'hypervisor');
  const outcome =
    finish === undefined ? '' : ` (${formatFinish(finish, facts)}${formatStillBlocked(stillBlockedCount)})`;
  const title = `These owners can unblock ${freed} by shutting down their servers before the next run${outcome}`;
  const lines = [...byOwner].map(([owner, servers]) => {
    const names = servers.map(({ name, hypervisor }) => `${name} on ${hypervisor}`);
    return `${owner}: ${formatList(names, MAX_NAMES_SHOWN)}`;
  });
  const items = textItems(lines);
  const summary = firstItems(items, MAX_OWNERS_SHOWN, { command: 'nightshift forecast --json' });
  return [{ key: 'owners', title: `${title}:`, items, summary }];
}

/** The changes that would meet a deadline. Empty if the campaign is fast enough. */
export function describeAdvice(forecast: CampaignForecast, facts: AdviceFacts): ReportSection[] {
  const { suggestion, ownersHelp } = forecast;
  if (forecast.isAdvicePostponed) return [];
  if (suggestion === undefined) return describeUnavoidableDelay(forecast, facts);
  const { changes, settings, settingsIfSlow = {}, finish, isEnough, stillBlockedCount } = suggestion;
  const verdict = isEnough
    ? 'This change is enough to meet the deadline'
    : 'None of the changes that Nightshift tried meets the deadline, but this comes closest';
  const title = `${verdict}${ownersHelp ? ', if owners shut down the servers that are in the way' : ''}${formatStillBlocked(stillBlockedCount)}`;
  const [key, heading] = suggestion.isPrecaution
    ? [AdviceKey.precaution, PRECAUTION]
    : [AdviceKey.summary, title];
  return [
    ...listSection(key, heading, [
      `If you ${formatList(changes)}, the reboots should be ${formatFinish(finish, facts)}.${describeBeyondReboots(facts)}`,
    ]),
    ...listSection(AdviceKey.settings, 'Set these keys and reload', formatAdvice(settings)),
    ...listSection(
      AdviceKey.settingsIfSlow,
      'The speed of migrations is still a guess. If they are fast, the present window is long enough. Extend it only if this advice is repeated after the first reboots',
      formatAdvice(settingsIfSlow),
    ),
  ];
}

function describeUnavoidableDelay({ dates }: CampaignForecast, { dueDates }: AdviceFacts): ReportSection[] {
  const late = Object.keys(dates).filter((name) => dates[name]! > (dueDates[name] ?? Infinity));
  if (late.length === 0) return [];
  const text = `A higher limit, a longer window or parallel drains would not get ${formatList(late, MAX_NAMES_SHOWN)} done in time.`;
  return [{ key: AdviceKey.summary, text }];
}

function describeBeyondReboots({ machinesNeedingMoreThanReboot = [] }: AdviceFacts): string {
  const names = [...new Set(machinesNeedingMoreThanReboot.map(({ name }) => name))];
  if (names.length === 0) return '';
  return ` No setting meets every deadline for ${formatList(names, MAX_NAMES_SHOWN)}, because a reboot is not enough there.`;
}

export function formatAdvice(settings: AdvisedSettings): string[] {
  return Object.entries(settings).map(([path, value]) => `${path}: ${JSON.stringify(value)}`);
}

function formatStillBlocked(count: number): string {
  return count > 0
    ? `, except for ${formatCount(count, 'hypervisor that needs', 'hypervisors that need')} a different solution`
    : '';
}

function listSection(key: string, title: string, texts: readonly string[]): ReportSection[] {
  return [{ key, title: `${title}:`, items: texts.map((text) => ({ text })) }];
}
