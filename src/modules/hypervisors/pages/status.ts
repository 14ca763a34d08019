/** The lines of this module in `nightshift status`. */

import { formatCount } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import { windowAt } from '../../../common/time/window.ts';
import type { ActionContext } from '../../../core/actions/action.ts';
import { OVERVIEW } from '../../../core/actions/status-sections.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { joinLines, joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { describeDayWork, nightHeadline, summariseNight } from '../campaign/reports/night-summary.ts';
import { describeUntriedStarts } from '../names/untried-starts.ts';
import { summarizeRestarts } from '../obstacles/servers/describe-restarts.ts';
import { firstStartFrom, hasOnlyDryRuns, NEVER } from '../options/timetable.ts';
import { isOnlyWaiting, judgeDeadline, Outlook } from '../outlook/deadlines/deadline-outlook.ts';
import { hasMissedScheduledCheck } from '../outlook/deadlines/missed-check.ts';
import { listComingNights } from '../outlook/fleet/coming-nights.ts';
import { describePossibleErasures, describeTonightsMoves } from '../outlook/fleet/describe-coming-nights.ts';
import { describeTonight, labelTonight } from '../outlook/fleet/describe-tonight.ts';
import { isWaitingForOthers } from '../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import { needsSomebody } from '../outlook/fleet/obstacles.ts';
import {
  briefItem,
  groupObstructed,
  listObstacleItems,
  namesIn,
  type Obstructed,
  waitingItem,
} from '../outlook/fleet/obstructed.ts';
import { isClaimed, listClaimItems } from '../outlook/fleet/read-incidents.ts';
import { describeReinstallation } from '../outlook/fleet/reinstallation.ts';
import { summarizeRollout } from '../outlook/fleet/rollouts.ts';
import { describeWayBack } from '../outlook/fleet/way-back.ts';
import { describeMaintenanceState } from '../outlook/maintenances/describe-maintenance.ts';
import { summarizeFix } from '../outlook/required-fixes/fix-report.ts';
import { type NightEntry, nightOf, nightTable, splitByDay } from '../tables/nights.ts';
import { endangersDeadline } from './needs/obstacle-needs.ts';

const OLD_CHECK_MS = 7 * DAY_MS;
const MAX_MAINTENANCES = 3;

/** JSON has every line under its label. People read it under `shownAs`, or not at all if that is false. */
type Line = readonly [label: string, text: ReportText | undefined, shownAs?: string | false];

export async function fleetStatusSections(context: ActionContext, view: FleetView): Promise<ReportSection[]> {
  const { hypervisors, fixes, tonight } = view;
  const seenAt = hypervisors[0]?.seenAt;
  const { atNight, byDay } = await readLatestWork(context, view);
  const isDryRun = hasOnlyDryRuns(view.campaignTimetable);
  const isAnnounced = areRestartsOfRunAnnounced(view);
  const lacksDaemon = view.campaignTimetable.isRunning && !(await context.engine.daemonLives());
  const reinstallation = describeReinstallation(view);
  const nights = listComingNights(view);
  const lines: Line[] = [
    ...fixes.map((fix) => [fix.id, summarizeFix(fix, view)] as const),
    ['Reinstallation', reinstallation?.text, reinstallation?.to],
    ['Last night', describeLastNight(atNight, view), hasTouchedAnything(atNight) && 'Last night'],
    ['By day', describeDayWork(byDay)],
    [
      'Tonight',
      describeTonight(tonight, isDryRun, { isAnnounced, lacksDaemon }),
      tonight.kind !== 'needs-somebody' && labelTonight(tonight, view),
    ],
    ['Erasures', describePossibleErasures(nights, view)],
    ['Moves', describeTonightsMoves(nights, view)],
    ['Maintenance', describeMaintenances(view)],
    ['Going back', describeWayBack(view)],
    ['Rollout', summarizeRollout(view.rollouts ?? []), isHeldByTrial(view) && 'Rollout'],
    [
      'Test server',
      view.untriedStarts && `${asSentence(describeUntriedStarts(view.untriedStarts))} See the option canary.`,
    ],
    ['Restarts', describeComingRestarts(view), !areRestartsRoutine(view) && 'Restarts'],
    [
      'Last check',
      seenAt === undefined ? undefined : reportText`${{ at: seenAt }}.`,
      isCheckLate(view) && 'Last check',
    ],
  ];
  const items = lines.flatMap(([subject, text]): ReportItem[] => (text ? [{ subject, text }] : []));
  const summary = lines.flatMap(([label, text, subject = label]): ReportItem[] =>
    text && subject ? [{ subject, text }] : [],
  );
  return [{ key: OVERVIEW, items, summary }, waitingForOthersSection(view)];
}

function describeMaintenances({ maintenances = [], now }: FleetView): ReportText {
  const hidden = maintenances.length - MAX_MAINTENANCES;
  return joinLines([
    ...maintenances.slice(0, MAX_MAINTENANCES).map((row) => describeMaintenanceState(row, now)),
    hidden > 0 ? `To see ${hidden} more, run: nightshift drains` : '',
  ]);
}

/** Whether the restarts of the next run have all been announced. */
function areRestartsOfRunAnnounced({ tonight, restarts }: FleetView): boolean {
  const ofRun = new Set(tonight.kind === 'run' ? tonight.hypervisors.flatMap((host) => host.restarts) : []);
  const planned = restarts.flatMap(({ servers }) => servers);
  const announced = planned.filter(({ name }) => ofRun.has(name));
  return new Set(announced.map(({ name }) => name)).size === ofRun.size && announced.every(isNotified);
}

/** Announced restarts are named on their day. Before that, they need a line only if they explain an idle night, or are held up. */
function areRestartsRoutine(view: FleetView): boolean {
  const { tonight, restarts } = view;
  const isBusy = tonight.kind === 'run' && tonight.hypervisors.length > 0;
  return (
    isBusy &&
    restarts.every(({ hypervisor, servers }) => servers.every(isNotified) && !isClaimed(view, hypervisor))
  );
}

function isNotified({ notifiedAt }: { readonly notifiedAt?: unknown }): boolean {
  return notifiedAt !== undefined;
}

/** Whether a trial explains why the next run reboots nothing. */
function isHeldByTrial({ tonight, rollouts = [] }: FleetView): boolean {
  const isIdle = tonight.kind === 'run' && tonight.hypervisors.length === 0;
  return isIdle && rollouts.some(({ state }) => state === 'on trial');
}

function isCheckLate(view: FleetView): boolean {
  const isOld = view.now - (view.hypervisors[0]?.seenAt ?? view.now) > OLD_CHECK_MS;
  return isOld || hasMissedScheduledCheck(view);
}

export function waitingForOthersSection(view: FleetView): ReportSection {
  const waiting = listWaiting(view);
  const { items = [] } = listObstacleItems(waiting, view.now, briefItem);
  const { items: lines = [], summary = lines } = listObstacleItems(waiting, view.now, waitingItem);
  const claimed = listClaimItems(view);
  return {
    key: 'others',
    title: 'Waiting for others',
    items: [...claimed, ...items],
    summary: [...claimed, ...summary],
  };
}

function listWaiting(view: FleetView): Obstructed[] {
  const unclaimed = view.hypervisors.filter((host) => !(needsSomebody(host) && isClaimed(view, host.name)));
  return groupObstructed(unclaimed).filter(
    (group) => isWaitingForOthers(group, view.now) && !endangersDeadline(group, view),
  );
}

/** A claimed hypervisor needs nobody else, and neither does one that has time to wait for its servers or their owners. */
export function isWaitingForPeople(view: FleetView): boolean {
  const hasTime = (name: string): boolean => {
    const outlook = judgeDeadline(
      view.dueMachines.filter((due) => due.name === name),
      view.now,
    );
    return outlook !== undefined && (outlook.kind === Outlook.awaitsOwners || isOnlyWaiting(outlook));
  };
  return !namesIn(listWaiting(view)).every(hasTime);
}

function describeLastNight(entries: readonly NightEntry[], view: FleetView): string | undefined {
  if (isNightUnderWay(view)) return undefined;
  const summary = summariseNight(entries);
  if (summary.rebooted.length + summary.notRebooted.length === 0) return undefined;
  const { stopped = 0, cold = 0 } = summary.moves;
  const servers =
    stopped + cold === 0 ? 'No server was' : formatCount(stopped + cold, 'server was', 'servers were');
  // The other lines say what is still to do.
  const failed = summary.notRebooted.filter(({ state }) => state === 'failed');
  return `${nightHeadline({ ...summary, notRebooted: failed })} ${servers} shut down.`;
}

function hasTouchedAnything(entries: readonly NightEntry[]): boolean {
  const { rebooted, notRebooted, moves } = summariseNight(entries);
  return (
    rebooted.length + Object.keys(moves).length > 0 || notRebooted.some(({ state }) => state === 'failed')
  );
}

function isNightUnderWay({ campaignTimetable: { isRunning, schedule }, now }: FleetView): boolean {
  const window = schedule?.window;
  return (
    isRunning && (window === undefined || windowAt(window.times, window.zone, now).current !== undefined)
  );
}

/** A night lasts from noon to noon. In the afternoon and evening, the previous one is the last night until work begins. */
async function readLatestWork({ control }: ActionContext, { now, zone }: FleetView) {
  const dates = new Set([now - DAY_MS / 2, now].map((at) => nightOf(at, zone)));
  const records = await Promise.all(
    dates.values().map(async (date) => splitByDay((await control.rows(nightTable(date))).values())),
  );
  return {
    atNight: records.findLast(({ atNight }) => atNight.length > 0)?.atNight ?? [],
    byDay: records.flatMap(({ byDay }) => byDay),
  };
}

/** A campaign that has failed leaves its plan as it was, so a restart whose time has passed awaits the next one. */
function findNextChance(from: string, { campaignTimetable, now }: FleetView): string {
  if (Date.parse(from) >= now || campaignTimetable.isRunning) return from;
  const next = firstStartFrom(campaignTimetable.schedule, now);
  return toIso(next === NEVER ? now : next);
}

/** The dates in the notices do not hold while no campaign acts, or on a hypervisor that is claimed beyond them. */
function describeComingRestarts(view: FleetView): ReportText | undefined {
  const { tonight, observed } = view;
  const restarts = view.restarts.map((planned) => ({ ...planned, from: findNextChance(planned.from, view) }));
  if (restarts.length === 0) return undefined;
  const describeDelay = (some: typeof restarts, until: string): string =>
    `The restart of ${formatCount(some.flatMap(({ servers }) => servers).length, 'server')} is postponed ${until}.`;
  if (tonight.kind === 'delayed') return describeDelay(restarts, 'until campaigns continue');
  const { claimed, coming } = Object.groupBy(restarts, ({ hypervisor, from }) =>
    (observed.get(hypervisor)?.claim?.until ?? 0) > Date.parse(from) ? 'claimed' : 'coming',
  );
  if (claimed === undefined) return summarizeRestarts(restarts);
  return joinSentences([
    coming === undefined ? '' : summarizeRestarts(coming),
    describeDelay(claimed, 'by a claim'),
  ]);
}
