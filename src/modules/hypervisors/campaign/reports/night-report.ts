/** The report on the night of a campaign: what has become of each hypervisor of its plan. */

import { formatDuration, formatList } from '../../../../common/format.ts';
import { asSentence, capitalised } from '../../../../common/text/sentence.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { nameOutcome } from '../../harm/crashed-machines/describe-crashes.ts';
import { reviewSections } from '../../harm/describe-harm.ts';
import { formatChanges } from '../../names/package-changes.ts';
import { findInstalledSystem } from '../../names/reason.ts';
import { formatDone, nameCampaignWork } from '../../names/work.ts';
import { describeLostArguments } from '../../obstacles/describe-outcome.ts';
import { mismatchSection } from '../../options/rule-references.ts';
import { countObstructed, namesIn, obstructedSections } from '../../outlook/fleet/obstructed.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';
import { leftOutSection } from '../../updates/install/left-out.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { plannedErasuresSection } from './erasure-section.ts';
import { loadSection } from './load-section.ts';
import { missingRoomSection } from './missing-room.ts';
import { explainCleared, listNewlyDisabled, type NightTally, tallyNight } from './night-tally.ts';
import { formatHeadline, separateEarlierFailures, withoutOwnSentence } from './report-headline.ts';
import {
  campaignSection,
  failureItem,
  madeRoomItems,
  otherRunItems,
  outcomeItem,
  overLimitItems,
  pendingUpdateItems,
  postponedItems,
  SHOWN,
  waitingItems,
} from './report-sections.ts';
import { softGroupsSection } from './soft-groups-section.ts';

/** The result of the night. Every hypervisor of the plan is counted once. */
export function describeNight(night: CampaignResult): StructuredReport {
  const { plan, limit, stopped, openBreaker, notWaiting = [], at } = night;
  const tally = tallyNight(night);
  const { unreached, byOthers } = tally;
  const isUnderWay = stopped === undefined && unreached.length > 0;
  // The first section has the hypervisors that failed on earlier nights. They join tonight's failures.
  const [earlierFailures, ...obstacleSections] = obstructedSections(tally.obstructed, at);
  const harmAfter = ({ name }: RebootOutcome) => findHarmAfterReboot(night, name);
  const sections = [
    campaignSection('attention', [
      ...tally.failed.map(failureItem),
      ...(earlierFailures?.items ?? []),
      ...lostArgumentItems(tally.rebooted),
      ...(openBreaker === undefined ? [] : [{ code: 'breaker-open', text: asSentence(openBreaker) }]),
    ]),
    ...reviewSections(night.servers),
    { key: 'passed-fault', text: night.passedFault ?? '' },
    rebootedSection(tally, [
      ...rebootedItems(tally.rebooted.filter((outcome) => !harmAfter(outcome))),
      ...tally.rebooted.filter(harmAfter).map((outcome) => ({
        subject: outcome.name,
        text: `It passed its checks, but then ${harmAfter(outcome)}.`,
      })),
      ...otherRunItems(byOthers, 'rebooted'),
    ]),
    plannedErasuresSection(plan.order),
    campaignSection('room', madeRoomItems(night.outcomes)),
    loadSection(plan.loadBefore, night.loadAfter, 'past'),
    softGroupsSection(night.strainedGroups, 'past'),
    missingRoomSection(plan.announcements ?? []),
    campaignSection('returned', tally.drainFailed.map(outcomeItem)),
    campaignSection('upToDate', tally.upToDate.map(outcomeItem)),
    ...obstacleSections,
    campaignSection('waits', waitingItems(listNewlyDisabled(night), notWaiting)),
    campaignSection('toDo', [
      ...otherRunItems(byOthers, 'inProgress'),
      ...(isUnderWay ? [{ facts: { hypervisors: unreached }, text: formatList(unreached, SHOWN) }] : []),
    ]),
    campaignSection('postponed', [
      ...tally.refusedByCheck.map(outcomeItem),
      ...(stopped === undefined ? [] : postponedItems(unreached, 'campaign-stopped', stopped)),
      ...overLimitItems(tally.overLimit, limit),
      ...postponedItems(tally.noLongerObstructed, explainCleared(night).code, explainCleared(night).why),
    ]),
    campaignSection('needsUpdate', pendingUpdateItems(plan.needs ?? {}, namesIn(tally.obstructed))),
    leftOutSection(plan.needs ?? {}, night.outcomes),
    mismatchSection(plan.warnings),
    { key: 'forecast', title: 'Forecast', text: night.forecast ?? '' },
  ];
  return { headline: formatNightHeadline(tally, night, isUnderWay), sections };
}

function rebootedSection(tally: NightTally, items: readonly ReportItem[]): ReportSection {
  const section = campaignSection('rebooted', items);
  const total = tally.rebooted.length + tally.byOthers.rebooted.length;
  return { ...section, title: capitalised(nameCampaignWork('done', total, countReinstalled(tally))) };
}

function countReinstalled({ rebooted }: NightTally): number {
  return rebooted.filter(({ reason }) => findInstalledSystem(reason) !== undefined).length;
}

function findHarmAfterReboot({ servers }: CampaignResult, name: string): string | undefined {
  const crashes = servers?.crashes?.filter((crash) => crash.name === name) ?? [];
  if (crashes.length > 0) return `it ${nameOutcome(crashes)}`;
  if (servers?.silences?.some((silence) => silence.name === name)) return 'it stopped answering';
  const hasLoss = servers?.lost.some(({ isBlamed, hypervisor }) => isBlamed && hypervisor === name);
  return hasLoss ? 'a server went down on it' : undefined;
}

function formatNightHeadline(
  tally: NightTally,
  { plan: { needs }, turns }: CampaignResult,
  isUnderWay: boolean,
): string {
  const { rebooted, failed, drainFailed, upToDate, unreached, obstructed } = tally;
  const { failedEarlier, others } = separateEarlierFailures(withoutOwnSentence(obstructed));
  const toDo = isUnderWay ? unreached : [];
  const postponed = [
    tally.refusedByCheck,
    tally.overLimit,
    tally.noLongerObstructed,
    isUnderWay ? [] : unreached,
  ].flat();
  const reinstalled = countReinstalled(tally);
  return formatHeadline('needed', { obstructed, needs }, [
    [rebooted.length - reinstalled + tally.byOthers.rebooted.length, ...formatDone('reboot')],
    [reinstalled, ...formatDone('reinstallation')],
    [failed.length + failedEarlier, 'needs attention', 'need attention'],
    [
      drainFailed.length,
      'was returned to service without a reboot',
      'were returned to service without a reboot',
    ],
    [upToDate.length, 'no longer needed a reboot'],
    ...countObstructed(others, turns),
    [tally.byOthers.inProgress.length, 'is in progress', 'are in progress'],
    [toDo.length, 'is still to do', 'are still to do'],
    [postponed.length, 'was postponed', 'were postponed'],
  ]);
}

function rebootedItems(rebooted: readonly RebootOutcome[]): ReportItem[] {
  const [slowest] = rebooted.toSorted((a, b) => (b.drainMs ?? 0) - (a.drainMs ?? 0));
  if (slowest === undefined) return [];
  const duration = slowest.drainMs ? formatDuration(slowest.drainMs) : undefined;
  const sentence =
    rebooted.length === 1
      ? ` Its drain took ${duration}.`
      : ` The longest drain took ${duration} (${slowest.name}).`;
  const drainRemark = duration === undefined ? '' : sentence;
  const are = rebooted.length === 1 ? 'is' : 'are';
  const hypervisors = listNames(rebooted);
  const disabled = listNames(rebooted.filter(({ isHandedOver }) => isHandedOver));
  const state =
    disabled.length === 0
      ? 'back in service'
      : `done. An outage, a retirement or a claim keeps ${formatList(disabled, SHOWN)} disabled`;
  return [
    {
      facts: { hypervisors },
      text: `${formatList(hypervisors, SHOWN)} ${are} ${state}.${drainRemark}`,
    },
    ...reinstalledItems(rebooted),
    ...updateItems(rebooted),
  ];
}

function reinstalledItems(rebooted: readonly RebootOutcome[]): ReportItem[] {
  const bySystem = Map.groupBy(rebooted, ({ reason }) => findInstalledSystem(reason));
  return [...bySystem].flatMap(([system, alike]) =>
    system === undefined
      ? []
      : { text: `Reinstalled with ${system}: ${formatList(listNames(alike), SHOWN)}.` },
  );
}

/** One item for all hypervisors that lost the same kernel arguments. */
export function lostArgumentItems(rebooted: readonly RebootOutcome[]): ReportItem[] {
  const losses = rebooted.flatMap(({ name, reason }) =>
    reason?.code === 'rebooted' && reason.facts.lostArguments
      ? [{ name, lost: reason.facts.lostArguments }]
      : [],
  );
  return [...Map.groupBy(losses, ({ lost }) => lost.join(' ')).values()].map((group) => {
    const hypervisors = listNames(group);
    const lostArguments = group[0]?.lost ?? [];
    return {
      code: 'kernel-arguments-lost',
      facts: { hypervisors, lostArguments },
      text: `${formatList(hypervisors, SHOWN)} booted ${describeLostArguments(lostArguments)}. Unless you intended that, correct the boot loader's configuration and request another reboot.`,
    };
  });
}

/** One item for all hypervisors that received the same update. */
function updateItems(rebooted: readonly RebootOutcome[]): ReportItem[] {
  const withUpdate = rebooted.filter(({ updated }) => updated !== undefined);
  const byUpdate = Map.groupBy(withUpdate, ({ updated }) => JSON.stringify(updated));
  return [...byUpdate.values()].map((group) => {
    const hypervisors = listNames(group);
    const packages = group[0]?.updated ?? [];
    const share = group.length === rebooted.length ? 'all' : group.length;
    return {
      code: 'updated',
      facts: { hypervisors, packages },
      text: `Updated on ${group.length > 2 ? `${share} of them` : formatList(hypervisors)}: ${formatChanges(packages, SHOWN)}.`,
    };
  });
}

function listNames(hypervisors: readonly { readonly name: string }[]): string[] {
  return hypervisors.map(({ name }) => name);
}
