/** The report on the plan of a campaign, as a dry run shows it. */

import { formatCount, formatEstimate, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  type ReportSection,
  type StructuredReport,
  textItems,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import { withRoles } from '../../machine/roles/host-roles.ts';
import { describeUpdate } from '../../names/update.ts';
import { WORDS } from '../../names/work.ts';
import type { Reinstall } from '../../options/reinstall-option.ts';
import { awaitsRing } from '../../outlook/fleet/hypervisor-status.ts';
import {
  countObstructed,
  type NextTurns,
  namesIn,
  type Obstructed,
  obstructedSections,
} from '../../outlook/fleet/obstructed.ts';
import { hasFailedDrain, type PlannedReboot } from '../../planner/reboot-plan.ts';
import { kernelToBoot, type RebootNeed } from '../../tables/reboot-need.ts';
import { leftOutSection } from '../../updates/install/left-out.ts';
import { oldListsSection } from '../../updates/patched/old-lists.ts';
import type { ReportedPlan } from '../campaign-result.ts';
import { splitHeldHypervisors } from '../planning/plan-obstacles.ts';
import { erasureSections } from './erasure-section.ts';
import { formatHeadline, withoutOwnSentence } from './report-headline.ts';
import { campaignSection, overLimitItems, pendingUpdateItems, plannedRoomItems } from './report-sections.ts';
import type { RoundOutlook } from './round-cost.ts';

const MAX_NAMES = 6;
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
  readonly round?: RoundOutlook;
  /** These have the advice, which would get lost below the obstacles of a large cloud. */
  readonly firstSections?: readonly ReportSection[];
}

interface PlanFacts extends PlanOutlook {
  readonly limit: number;
  readonly acting: boolean;
  readonly reinstall?: Reinstall | undefined;
  readonly now: EpochMs;
}

/** The plan, as shown before anything is done. */
export function describePlan(
  plan: ReportedPlan,
  { limit, acting, reinstall, now, fitting, turns, round = {}, firstSections = [] }: PlanFacts,
): StructuredReport {
  const { order, warnings = [] } = plan;
  const { obstructed = [] } = plan;
  const obstructedNames = new Set(namesIn(obstructed));
  const overLimit = plan.later.filter((name) => !obstructedNames.has(name));
  const planned = order.filter(({ name }) => !obstructedNames.has(name));
  const plannedCount = planned.length;
  const tonightCount = fitting ? Math.min(plannedCount, fitting) : plannedCount;
  const erasedCount = planned.slice(0, tonightCount).filter((one) => one.reinstallSeconds).length;
  const will = acting ? 'will' : 'would';
  // A hypervisor that another run has disabled has no obstacle, but a dry run must not say that none needs a reboot.
  const listsNothing = !acting && order.length + overLimit.length + obstructed.length === 0;
  const counts = formatHeadline('need', { obstructed, needs: plan.needs }, [
    [listsNothing ? splitHeldHypervisors(plan).held.length : 0, 'cannot be rebooted in this run'],
    [tonightCount - erasedCount, `${will} be ${WORDS.reboot.done} in this run`],
    [erasedCount, `${will} be ${WORDS.reinstallation.done} in this run`],
    [plannedCount - tonightCount, 'would probably not fit into the window'],
    ...countObstructed(withoutOwnSentence(obstructed), turns),
    [overLimit.length, `is over the limit of ${limit}`, `are over the limit of ${limit}`],
  ]);
  // The headline has at most three sentences, of which the counts take two or all.
  const hasRoom = withoutOwnSentence(obstructed).length === obstructed.length;
  const { request, cost, nights } = round;
  const verdict = warnings.length > 0 ? `This plan has ${formatCount(warnings.length, 'warning')}.` : request;
  const opening = verdict === undefined ? [counts, cost] : [verdict, counts];
  const headline = hasRoom ? opening.filter(Boolean).join(' ') : counts;
  const rest = [request, cost].filter((sentence) => sentence && !(hasRoom && opening.includes(sentence)));
  const rows = order.map((one, index) => [index + 1, ...planCells(one, plan)]);
  const sections = [
    ...withoutEmptySections([
      { key: 'warnings', title: 'Warnings', items: textItems(warnings) },
      { key: 'round', text: rest.join(' ') },
      ...erasureSections(order, { reinstall, acting }),
      ...firstSections,
    ]),
    campaignSection('room', plannedRoomItems(order, acting)),
    ...obstructedSections(obstructed, now).map((section) => withNights(section, obstructed, nights)),
    campaignSection('postponed', overLimitItems(overLimit, limit)),
    campaignSection('needsUpdate', pendingUpdateItems(plan.needs ?? {}, namesIn(obstructed))),
    leftOutSection(plan.needs ?? {}),
    oldListsSection(plan.needs ?? {}),
  ];
  return { headline, sheet: rows.length > 0 ? createSheet(PLAN_COLUMNS, rows) : undefined, sections };
}

/** Of hypervisors that only wait for the trial of their update, people need the nights. `why` has the rings. */
function withNights(
  section: ReportSection,
  obstructed: readonly Obstructed[],
  nights: RoundOutlook['nights'] = {},
): ReportSection {
  const skipped = obstructed.filter(({ label }) => label === 'skipped');
  const names = namesIn(skipped);
  if (section.key !== 'skipped' || names.length === 0) return section;
  if (!skipped.every(awaitsRing) || !names.every((name) => Object.hasOwn(nights, name))) return section;
  const dated = Object.entries(nights).filter(([name]) => names.includes(name));
  const summary = Array.from(
    Map.groupBy(dated, ([, night]) => night),
    ([night, hosts]) => ({
      subject: night,
      text: formatList(hosts.map(([name]) => name).toSorted(byName), MAX_NAMES),
    }),
  );
  return { ...section, title: 'Later nights, after the first hypervisors have tried the update', summary };
}

function planCells(planned: PlannedReboot, { needs, drainFactor = 1 }: ReportedPlan) {
  const { name, guests: servers, why, drainSeconds, ramMb, diskGb } = planned;
  // After a failed drain, the full reason is shown, because it mentions that failure.
  const reason = hasFailedDrain(planned) ? why : (shortReason(needs?.[name]) ?? why);
  const drainTime = servers === 0 ? null : formatEstimate(drainSeconds * drainFactor * 1000);
  const gibToMove = servers === 0 ? null : Math.round(ramMb / 1024 + diskGb);
  return [name, servers, reason, drainTime, gibToMove];
}

/** The signs that a new kernel explains, and those of the updates that come with it. */
const UPDATE_SIGN = /^(?:kernel|install|reboot-required|needs-restarting|inactive|driver|fix)(?::|$)/;

/** The usual reason, a new kernel, fits into one line of the table. `why` has the details. */
function shortReason(need: RebootNeed | undefined): string | undefined {
  if (need?.need !== 'yes' || need.goesBack || kernelToBoot(need) === need.running) return undefined;
  if (!need.signs?.every((sign) => UPDATE_SIGN.test(sign))) return undefined;
  return withRoles({ ...need, why: `new ${describeUpdate({ kernel: kernelToBoot(need) })}` });
}
