/** The reports of a reboot campaign: its plan, its outcome, and the subject of the mail to operators. */

import { formatCount, formatDuration, formatEstimate, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { ReportItem, StructuredReport } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { reviewSections } from '../drain/harm/describe-harm.ts';
import { formatChanges } from '../names/package-changes.ts';
import { Verdict } from '../names/verdict.ts';
import { mismatchSection } from '../options/rule-references.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';
import { withRoles } from '../roles/host-roles.ts';
import { lacksUpdate } from '../state/current-need.ts';
import { countObstructed, namesIn, type Obstructed, obstructedSections } from '../state/obstructed.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import { missingRoomSection } from './missing-room.ts';
import {
  type CampaignResult,
  listObstructed,
  type NightTally,
  type ReportedPlan,
  tallyNight,
  WHY_CLEARED,
} from './night-tally.ts';
import { summarizeByCause } from './obstacle-summary.ts';
import { splitHeldHypervisors } from './plan-obstacles.ts';
import { countStates, type StateCount } from './report-parts.ts';
import {
  campaignSection,
  failureItem,
  madeRoomItems,
  otherRunItems,
  outcomeItem,
  overLimitItems,
  pendingUpdateItems,
  plannedRoomItems,
  postponedItems,
  SHOWN,
  waitItems,
} from './report-sections.ts';

const PLAN_COLUMNS = {
  rank: '#',
  hypervisor: 'hypervisor',
  servers: 'servers',
  reason: 'reason',
  drainTime: 'drain time',
  gibToMove: 'GiB to move',
};

interface PlanFacts {
  readonly limit: number;
  readonly acting: boolean;
  readonly now: EpochMs;
  /** How many reboots the forecast expects to fit into one run. */
  readonly fitting?: number;
}

/** The plan, as shown before anything is done. */
export function describePlan(
  plan: ReportedPlan,
  { limit, acting, now, fitting }: PlanFacts,
): StructuredReport {
  const { order, drainFactor = 1 } = plan;
  const obstructed = listObstructed(plan, now);
  const obstructedNames = new Set(namesIn(obstructed));
  const later = plan.later.filter((name) => !obstructedNames.has(name));
  const plannedCount = order.filter(({ name }) => !obstructedNames.has(name)).length;
  const tonightCount = fitting ? Math.min(plannedCount, fitting) : plannedCount;
  // A hypervisor that another run has disabled has no obstacle, but a dry run must not say that none needs a reboot.
  const listsNothing = !acting && order.length + later.length + obstructed.length === 0;
  const headline = formatHeadline('need', { obstructed, needs: plan.needs }, [
    [listsNothing ? splitHeldHypervisors(plan).held.length : 0, 'cannot be rebooted in this run'],
    [tonightCount, `${acting ? 'will' : 'would'} be rebooted in this run`],
    [plannedCount - tonightCount, 'would probably not fit into the window'],
    ...countChecked(obstructed),
    [later.length, `is over the limit of ${limit}`, `are over the limit of ${limit}`],
  ]);
  const rows = order.map(({ name, guests, why, givenBackAt, drainSeconds, ramMb, diskGb }, index) => [
    index + 1,
    name,
    guests,
    // After a failed drain, the full reason is shown, because it mentions that failure.
    givenBackAt === undefined ? (shortReason(plan.needs?.[name]) ?? why) : why,
    guests === 0 ? null : formatEstimate(drainSeconds * drainFactor * 1000),
    guests === 0 ? null : Math.round(ramMb / 1024 + diskGb),
  ]);
  const sections = [
    campaignSection('room', plannedRoomItems(order, acting)),
    ...obstructedSections(obstructed, now),
    campaignSection('postponed', overLimitItems(later, limit)),
    campaignSection('needsUpdate', pendingUpdateItems(plan.needs ?? {}, namesIn(obstructed))),
  ];
  return { headline, sheet: rows.length > 0 ? createSheet(PLAN_COLUMNS, rows) : undefined, sections };
}

/** The usual reason, a kernel that is yet to be installed, fits into one line of the table. `why` has the details. */
function shortReason(need: RebootNeed | undefined): string | undefined {
  if (need?.need !== 'yes' || need.kernelAfterUpdate === undefined) return undefined;
  const isOnlyKernel = need.signs?.every(
    (sign) => sign === `install:${need.kernelAfterUpdate}` || sign.startsWith('fix:'),
  );
  return isOnlyKernel ? withRoles({ ...need, why: `new kernel ${need.kernelAfterUpdate}` }) : undefined;
}

/** The result of the night. Every hypervisor of the plan is counted once. */
export function describeNight(night: CampaignResult): StructuredReport {
  const { plan, limit, stopped, openBreaker, unstartedWaits = [], at } = night;
  const tally = tallyNight(night);
  const { unreached, byOthers } = tally;
  const isUnderWay = stopped === undefined && unreached.length > 0;
  // The first section has the hypervisors that failed on earlier nights. They join tonight's failures.
  const [earlierFailures, ...obstacleSections] = obstructedSections(
    tally.obstructed,
    at.getTime(),
    (groups) => summarizeByCause(groups, at.getTime(), night.zone),
  );
  const disabled = newlyDisabled(night);
  const harmAfter = ({ name }: RebootOutcome): string | undefined => {
    if (night.servers?.crashes?.some((crash) => crash.name === name)) return 'it crashed';
    const hasLoss = night.servers?.lost.some(({ isBlamed, hypervisor }) => isBlamed && hypervisor === name);
    return hasLoss ? 'a server was lost on it' : undefined;
  };
  const sections = [
    campaignSection('attention', [
      ...tally.failed.map(failureItem),
      ...(earlierFailures?.items ?? []),
      ...(openBreaker === undefined ? [] : [{ code: 'breaker-open', text: asSentence(openBreaker) }]),
    ]),
    ...reviewSections(night.servers),
    campaignSection('rebooted', [
      ...rebootedItems(tally.rebooted.filter((outcome) => !harmAfter(outcome))),
      ...tally.rebooted.filter(harmAfter).map((outcome) => ({
        subject: outcome.name,
        text: `It passed its checks, but then ${harmAfter(outcome)}.`,
      })),
      ...otherRunItems(byOthers, 'rebooted'),
    ]),
    campaignSection('room', madeRoomItems(night.outcomes)),
    missingRoomSection(plan.announcements ?? []),
    campaignSection('returned', tally.returned.map(outcomeItem)),
    campaignSection('upToDate', tally.upToDate.map(outcomeItem)),
    ...obstacleSections,
    campaignSection('waits', waitItems(disabled, unstartedWaits)),
    campaignSection('toDo', [
      ...otherRunItems(byOthers, 'inProgress'),
      ...(isUnderWay ? [{ facts: { hypervisors: unreached }, text: formatList(unreached, SHOWN) }] : []),
    ]),
    campaignSection('postponed', [
      ...tally.refused.map(outcomeItem),
      ...(stopped === undefined ? [] : postponedItems(unreached, 'campaign-stopped', stopped)),
      ...overLimitItems(tally.later, limit),
      ...postponedItems(tally.cleared, 'obstacle-removed', WHY_CLEARED),
    ]),
    campaignSection('needsUpdate', pendingUpdateItems(plan.needs ?? {}, namesIn(tally.obstructed))),
    mismatchSection(plan.warnings),
    { key: 'forecast', title: 'Forecast', text: night.forecast ?? '' },
  ];
  return { headline: formatNightHeadline(tally, plan, isUnderWay), sections };
}

/**
 * Whether the night has changed anything or announced a restart, or a health check has stopped it. A wait that continues
 * is no change.
 */
export function hasNews(night: CampaignResult): boolean {
  const { outcomes, plan, isUnhealthy } = night;
  if (night.servers?.lost.length || night.servers?.crashes?.length || night.announcedServers?.length)
    return true;
  const isChanged = outcomes.some(
    ({ verdict }) => verdict !== Verdict.notNeeded && verdict !== Verdict.notStarted,
  );
  const hasEarlierFailures = plan.left !== undefined;
  return isChanged || newlyDisabled(night).length > 0 || hasEarlierFailures || isUnhealthy === true;
}

/** The subject of the mail about the night of `date` (`2026-11-24`). */
export function nightSubject(night: CampaignResult, date: string): string {
  const { rebooted, failed, returned, obstructed, byOthers } = tallyNight(night);
  const { failedEarlier, others } = splitOffFailed(countObstructed(obstructed, 'brief'));
  const counts: StateCount[] = [
    [rebooted.length + byOthers.rebooted.length, 'rebooted'],
    [failed.length + failedEarlier, 'needs attention', 'need attention'],
    [returned.length, 'could not be drained'],
    ...others,
  ];
  const lost = night.servers?.lost.length ?? 0;
  const parts: string[] = [];
  if (night.cancelled) parts.push('Campaign cancelled');
  if (night.isUnhealthy) parts.push('Campaign stopped by a health check');
  const crashed = new Set(night.servers?.crashes?.map(({ name }) => name));
  if (crashed.size > 0) parts.push(`${formatCount(crashed.size, 'machine')} crashed`);
  if (lost > 0) parts.push(`${formatCount(lost, 'server')} lost`);
  const shown = counts.filter(([count]) => count > 0);
  for (const [index, [count, singular, plural = singular]] of shown.entries()) {
    // Only the first count has the noun.
    const number = index === 0 ? formatCount(count, 'hypervisor') : count;
    parts.push(`${number} ${count === 1 ? singular : plural}`);
  }
  const announced = night.announcedServers?.length ?? 0;
  if (announced > 0) parts.push(`restart notices for ${formatCount(announced, 'server')}`);
  const day = new Date(date).toLocaleDateString('en-GB', { day: 'numeric', month: 'long', timeZone: 'UTC' });
  return `${parts.join(', ')} (night of ${day})`;
}

/** Hypervisors that failed on earlier nights come first among the counts, and are counted with tonight's. */
function splitOffFailed([failed, ...others]: readonly StateCount[]) {
  return { failedEarlier: failed?.[0] ?? 0, others };
}

/** The hypervisors for which this run has started a wait. */
function newlyDisabled({ startedWaits = [], outcomes }: CampaignResult): string[] {
  return [...startedWaits, ...listNames(outcomes.filter(({ isWaiting }) => isWaiting))];
}

function formatNightHeadline(tally: NightTally, { needs }: ReportedPlan, isUnderWay: boolean): string {
  const { rebooted, failed, returned, upToDate, refused, unreached, later, cleared, obstructed } = tally;
  const { failedEarlier, others } = splitOffFailed(countChecked(obstructed));
  const toDo = isUnderWay ? unreached.length : 0;
  return formatHeadline('needed', { obstructed, needs }, [
    [rebooted.length + tally.byOthers.rebooted.length, 'was rebooted', 'were rebooted'],
    [failed.length + failedEarlier, 'needs attention', 'need attention'],
    [
      returned.length,
      'was returned to service without a reboot',
      'were returned to service without a reboot',
    ],
    [upToDate.length, 'no longer needed a reboot'],
    ...others,
    [tally.byOthers.inProgress.length, 'is in progress', 'are in progress'],
    [toDo, 'is still to do', 'are still to do'],
    [
      refused.length + later.length + cleared.length + unreached.length - toDo,
      'was postponed',
      'were postponed',
    ],
  ]);
}

/**
 * Returns the headline, such as "3 hypervisors needed a reboot. 2 were rebooted and 1 is blocked." Hypervisors that
 * could not be checked or updated, or that failed with their new kernel running, get sentences of their own.
 */
function formatHeadline(
  tense: 'need' | 'needed',
  {
    obstructed,
    needs = {},
  }: { readonly obstructed: readonly Obstructed[]; readonly needs: ReportedPlan['needs'] },
  states: readonly StateCount[],
): string {
  const singularVerb = tense === 'need' ? 'needs' : 'needed';
  const total = states.reduce((sum, [count]) => sum + count, 0);
  const unchecked = namesIn(obstructed.filter(isUnchecked)).length;
  const failed = namesIn(obstructed.filter(hasFailedWhilePatched)).length;
  const notUpdated = namesIn(obstructed.filter(({ label }) => label === 'needs-update')).length;
  const remarks = [
    notUpdated > 0 && ` ${notUpdated} cannot be updated.`,
    failed > 0 &&
      ` ${formatCount(failed, 'hypervisor')} failed earlier and still ${failed === 1 ? 'needs' : 'need'} attention.`,
    unchecked > 0 && ` ${unchecked} could not be checked.`,
  ]
    .filter((sentence) => sentence !== false)
    .join('');
  if (total === 0 && Object.values(needs).some(lacksUpdate))
    return `No hypervisor ${tense === 'need' ? 'can be' : 'could be'} patched by a reboot alone.${remarks}`;
  if (total === 0)
    return `No hypervisor ${unchecked === 0 ? '' : 'that could be checked '}${singularVerb} a reboot.${remarks}`;
  return `${formatCount(total, `hypervisor ${singularVerb}`, `hypervisors ${tense}`)} a reboot. ${countStates(states)}.${remarks}`;
}

/** Counts the hypervisors with obstacles, except those that get a sentence of their own in the headline. */
function countChecked(obstructed: readonly Obstructed[]): StateCount[] {
  return countObstructed(
    obstructed.filter(
      (group) => group.label !== 'needs-update' && !isUnchecked(group) && !hasFailedWhilePatched(group),
    ),
  );
}

/** A hypervisor that a run has left disabled may be up to date all the same. */
function hasFailedWhilePatched({ label, unpatchedSince }: Obstructed): boolean {
  return label === 'failed' && unpatchedSince === undefined;
}

function isUnchecked({ label, obstacles, unpatchedSince }: Obstructed): boolean {
  if (label === 'unknown') return true;
  if (label === 'failed' || unpatchedSince !== undefined) return false;
  return obstacles.some(({ code }) => code === 'need-unclear');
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
  return [
    {
      facts: { hypervisors },
      text: `${formatList(hypervisors, SHOWN)} ${are} back in service.${drainRemark}`,
    },
    ...updateItems(rebooted),
  ];
}

/** One item for all hypervisors that received the same update. */
function updateItems(rebooted: readonly RebootOutcome[]): ReportItem[] {
  const withUpdate = rebooted.filter(({ updated }) => updated !== undefined);
  const byUpdate = Map.groupBy(withUpdate, ({ updated }) => JSON.stringify(updated));
  return [...byUpdate.values()].map((group) => {
    const hypervisors = listNames(group);
    const packages = group[0]?.updated ?? [];
    return {
      code: 'updated',
      facts: { hypervisors, packages },
      text: `Updated on ${formatList(hypervisors, SHOWN)}: ${formatChanges(packages, SHOWN)}.`,
    };
  });
}

function listNames(hypervisors: readonly { readonly name: string }[]): string[] {
  return hypervisors.map(({ name }) => name);
}
