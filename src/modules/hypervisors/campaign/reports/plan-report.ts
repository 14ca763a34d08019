/** The report on the plan of a campaign, as a dry run shows it. */

import { formatCount, formatEstimate } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  type ReportSection,
  type StructuredReport,
  textItems,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import { withRoles } from '../../machine/roles/host-roles.ts';
import {
  countObstructed,
  type NextTurns,
  namesIn,
  obstructedSections,
} from '../../outlook/fleet/obstructed.ts';
import { hasFailedDrain, type PlannedReboot } from '../../planner/reboot-plan.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { leftOutSection } from '../../updates/install/left-out.ts';
import { oldListsSection } from '../../updates/patched/old-lists.ts';
import type { ReportedPlan } from '../campaign-result.ts';
import { splitHeldHypervisors } from '../planning/plan-obstacles.ts';
import { listObstructed } from './night-tally.ts';
import { formatHeadline, withoutOwnSentence } from './report-headline.ts';
import { campaignSection, overLimitItems, pendingUpdateItems, plannedRoomItems } from './report-sections.ts';

const PLAN_COLUMNS = {
  rank: '#',
  hypervisor: 'hypervisor',
  servers: 'servers',
  reason: 'reason',
  drainTime: 'drain time',
  gibToMove: 'GiB to move',
};

/** What a dry run adds to its plan. */
export interface PlanOutlook {
  /** How many reboots the forecast expects to fit into one run. */
  readonly fitting?: number;
  readonly turns?: NextTurns;
  /** Single sentences about the whole round, the weightiest first. */
  readonly round?: readonly string[];
  /** These have the advice, which would get lost below the obstacles of a large cloud. */
  readonly firstSections?: readonly ReportSection[];
}

interface PlanFacts extends PlanOutlook {
  readonly limit: number;
  readonly acting: boolean;
  readonly now: EpochMs;
}

/** The plan, as shown before anything is done. */
export function describePlan(
  plan: ReportedPlan,
  { limit, acting, now, fitting, turns, round = [], firstSections = [] }: PlanFacts,
): StructuredReport {
  const { order, warnings = [] } = plan;
  const obstructed = listObstructed(plan, now);
  const obstructedNames = new Set(namesIn(obstructed));
  const overLimit = plan.later.filter((name) => !obstructedNames.has(name));
  const plannedCount = order.filter(({ name }) => !obstructedNames.has(name)).length;
  const tonightCount = fitting ? Math.min(plannedCount, fitting) : plannedCount;
  // A hypervisor that another run has disabled has no obstacle, but a dry run must not say that none needs a reboot.
  const listsNothing = !acting && order.length + overLimit.length + obstructed.length === 0;
  const counts = formatHeadline('need', { obstructed, needs: plan.needs }, [
    [listsNothing ? splitHeldHypervisors(plan).held.length : 0, 'cannot be rebooted in this run'],
    [tonightCount, `${acting ? 'will' : 'would'} be rebooted in this run`],
    [plannedCount - tonightCount, 'would probably not fit into the window'],
    ...countObstructed(withoutOwnSentence(obstructed), turns),
    [overLimit.length, `is over the limit of ${limit}`, `are over the limit of ${limit}`],
  ]);
  // The headline has at most three sentences, of which the counts take two or all.
  const hasRoom = withoutOwnSentence(obstructed).length === obstructed.length;
  const weightiest =
    warnings.length > 0 ? `This plan has ${formatCount(warnings.length, 'warning')}.` : round[0];
  const lead = hasRoom ? weightiest : undefined;
  const headline = lead === undefined ? counts : `${lead} ${counts}`;
  const rows = order.map((planned, index) => [index + 1, ...planCells(planned, plan)]);
  const sections = [
    ...withoutEmptySections([
      { key: 'warnings', title: 'Warnings', items: textItems(warnings) },
      { key: 'round', title: 'This round', text: round.filter((sentence) => sentence !== lead).join(' ') },
      ...firstSections,
    ]),
    campaignSection('room', plannedRoomItems(order, acting)),
    ...obstructedSections(obstructed, now),
    campaignSection('postponed', overLimitItems(overLimit, limit)),
    campaignSection('needsUpdate', pendingUpdateItems(plan.needs ?? {}, namesIn(obstructed))),
    leftOutSection(plan.needs ?? {}),
    oldListsSection(plan.needs ?? {}),
  ];
  return { headline, sheet: rows.length > 0 ? createSheet(PLAN_COLUMNS, rows) : undefined, sections };
}

function planCells(planned: PlannedReboot, { needs, drainFactor = 1 }: ReportedPlan) {
  const { name, guests: servers, why, drainSeconds, ramMb, diskGb } = planned;
  // After a failed drain, the full reason is shown, because it mentions that failure.
  const reason = hasFailedDrain(planned) ? why : (shortReason(needs?.[name]) ?? why);
  const drainTime = servers === 0 ? null : formatEstimate(drainSeconds * drainFactor * 1000);
  const gibToMove = servers === 0 ? null : Math.round(ramMb / 1024 + diskGb);
  return [name, servers, reason, drainTime, gibToMove];
}

/** The usual reason, a kernel that is yet to be installed, fits into one line of the table. `why` has the details. */
function shortReason(need: RebootNeed | undefined): string | undefined {
  if (need?.need !== 'yes' || need.kernelAfterUpdate === undefined) return undefined;
  const isOnlyKernel = need.signs?.every(
    (sign) => sign === `install:${need.kernelAfterUpdate}` || sign.startsWith('fix:'),
  );
  return isOnlyKernel ? withRoles({ ...need, why: `new kernel ${need.kernelAfterUpdate}` }) : undefined;
}
