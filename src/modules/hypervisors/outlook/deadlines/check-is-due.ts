/** Decides whether the machines need a check outside a campaign. Where a campaign runs every week, they do not. */

import { byName } from '../../../../common/names.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import { firstStartFrom } from '../../options/timetable.ts';
import type { DeadlineReport } from '../../tables/deadlines.ts';
import { isProtected } from '../../tables/fix-verdict.ts';
import { leavesRejectedKernel } from '../../tables/reboot-need.ts';
import { MAX_EVIDENCE_AGE_MS } from '../../updates/patched/patch-verdict.ts';
import type { FleetView } from '../fleet/fleet-view.ts';
import { hasNewRisk } from './deadline-news.ts';
import { hasMissedScheduledCheck } from './missed-check.ts';

/** A shorter freeze or pause usually belongs to an incident, and its command has already named the deadline. */
const SHORT_STOP_MS = 2 * HOUR_MS;

/** A campaign that starts this soon sends the notices itself. Defragmentation may still change its plan. */
const NEAR_RUN_MS = 2 * HOUR_MS;

/** `reported` has what the latest mail said about each deadline. */
export function isCheckDue(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): boolean {
  const { campaignTimetable, dueMachines, now } = view;
  if (expiresWithinDay(view)) return true;
  if (campaignTimetable.stoppedBy.length > 0)
    return campaignTimetable.stoppedBy.some(({ since }) => now - since >= SHORT_STOP_MS);
  if (campaignTimetable.isRunning) return false;
  const lacksForecast = dueMachines.some(
    ({ estimate, isController }) => estimate.kind === 'no-forecast' && !isController,
  );
  return lacksForecast || hasMissedScheduledCheck(view) || hasNewRisk(view, reported);
}

/** Without another check today, a hypervisor would become unknown only because nobody has asked it. */
function expiresWithinDay({ observed, now }: FleetView): boolean {
  return observed.values().some(({ evidence: { answer } }) => {
    if (answer === undefined) return false;
    const validForMs = answer.at + MAX_EVIDENCE_AGE_MS - now;
    return validForMs >= 0 && validForMs < DAY_MS;
  });
}

/** The hypervisors that lack an update, and have no deadline only because they were last seen disabled and empty. */
export function listExempt({ rule, fixes }: FleetView): string[] {
  const lacking = [
    ...(rule?.machines.filter(({ openUpdates }) => openUpdates.length > 0) ?? []),
    ...fixes.flatMap(({ hosts }) => hosts.filter(({ state }) => !isProtected(state))),
  ];
  return [...new Set(lacking.filter(({ isOutOfService }) => isOutOfService).map(({ name }) => name))];
}

/** Whether operators or owners have changed something since the forecast was made, so that another check today is worthwhile. */
export function needsNewForecast({ campaignTimetable, dueMachines, isForecastOutdated }: FleetView): boolean {
  const isHypervisorDue = dueMachines.some(({ isController }) => !isController);
  return isForecastOutdated && !campaignTimetable.isRunning && isHypervisorDue;
}

/** Whether a deadline is open, and the site relies on a scheduled campaign that is not running, near or stopped. */
export function mayNotifyAhead({ site, campaignTimetable, dueMachines, observed, now }: FleetView): boolean {
  const { schedule, isRunning, stoppedBy } = campaignTimetable;
  const hasNotices = site.rules.owners !== false || site.rules.customers !== undefined;
  const isIdle = !isRunning && stoppedBy.length === 0;
  const isHypervisorDue = dueMachines.some(({ isController }) => !isController);
  const isLeavingKernel = observed.values().some(({ seen }) => leavesRejectedKernel(seen.answer));
  // Without a schedule, a run can start at any time.
  const isNear = firstStartFrom(schedule, now) - now < NEAR_RUN_MS;
  return hasNotices && Boolean(schedule?.armed) && isIdle && !isNear && (isHypervisorDue || isLeavingKernel);
}

/** The hypervisors whose plan needs notices that could leave now. A dry run, for example, plans them but sends none. */
export function listAwaitingNotices(view: FleetView): string[] {
  if (!mayNotifyAhead(view)) return [];
  const awaitingRestarts = view.restarts
    .filter(({ servers }) => servers.some(({ notifiedAt }) => notifiedAt === undefined))
    .map(({ hypervisor }) => hypervisor);
  const awaitingShutdowns = [...view.observed].flatMap(([name, { plan }]) =>
    plan?.reasons.some(({ code, facts }) => code === 'notice-period' && facts.until === undefined)
      ? name
      : [],
  );
  return [...awaitingRestarts, ...awaitingShutdowns].toSorted(byName);
}
