/** Applies the stored forecast to the hypervisors as they are now. */

import { formatList } from '../../../common/format.ts';
import { type EpochMs, type Present, parseInstants } from '../../../common/time/instant.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { CAMPAIGN_JOB, ROLL_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import type { ForecastRecord, StoredForecast } from '../tables/forecasts.ts';
import type { DueMachine, Prospect } from './deadline-outlook.ts';
import { groupByHoldUp, holdUpItem } from './describe-hold-ups.ts';
import { isPending } from './fleet-outlook.ts';
import { summarizeForecast } from './forecast-summary.ts';
import { type ForecastChange, skipSameRuns } from './forecast-validity.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import { groupObstructed, isObstructedSection, obstructedSections } from './obstructed.ts';
import type { StoredFacts } from './stored-facts.ts';
import { claimedUntil, NEVER, type Timetable } from './timetable.ts';
import { judgeValidity } from './validity.ts';

interface PresentFacts extends Present {
  readonly hypervisors: readonly HypervisorStatus[];
  readonly prospects: ReadonlyMap<string, Prospect>;
  readonly due: readonly DueMachine[];
  /** Why the stored forecast no longer holds. */
  readonly change: ForecastChange | undefined;
}

interface ProspectFacts {
  readonly campaign: Timetable;
  readonly observed: ReadonlyMap<string, StoredFacts>;
  readonly now: EpochMs;
}

const CHANGES: Readonly<Record<ForecastChange | 'fleet', string>> = {
  settings: 'The configuration has changed since this forecast was made.',
  fleet: 'The fleet has changed since this forecast was made.',
  pause: 'The schedule has been paused or resumed since this forecast was made.',
  'missed-run': 'A scheduled campaign was skipped or has failed since this forecast was made.',
  standstill: 'No date can be given until campaigns continue.',
};

/**
 * Returns the prospect of each hypervisor that still needs a reboot or could not be checked, by name. `forecast` is
 * undefined if there is none that still holds for the campaign as a whole.
 */
export function findProspects(
  hypervisors: readonly HypervisorStatus[],
  forecast: StoredForecast | undefined,
  facts: ProspectFacts,
): Map<string, Prospect> {
  const findProspect = (status: HypervisorStatus): Prospect => {
    const { name, unpatchedSince, obstacles } = parseInstants(status, { unpatchedSince: true });
    if (forecast === undefined || obstacles.some(({ code }) => code === 'new-reply')) return 'undated';
    if (judgeValidity(forecast, { fingerprint: undefined, unpatchedSince }) !== 'valid') return 'undated';
    return hasNewClaim(status, forecast, facts) ? 'undated' : findDate(forecast, name, facts.now);
  };
  const prospects = new Map<string, Prospect>();
  for (const hypervisor of hypervisors) {
    if (needsSomebody(hypervisor)) prospects.set(hypervisor.name, 'stuck');
    else if (isPending(hypervisor)) prospects.set(hypervisor.name, findProspect(hypervisor));
  }
  return prospects;
}

/** Whether a hypervisor that awaits a campaign has been claimed or released in a way that the forecast does not know. */
export function hasNewClaim(
  hypervisor: HypervisorStatus,
  forecast: StoredForecast | undefined,
  { campaign, observed, now }: ProspectFacts,
): boolean {
  if (forecast === undefined || !isPending(hypervisor)) return false;
  const { name } = hypervisor;
  const assumedClaim = forecast.claimedUntil?.[name] ?? 0;
  return !skipSameRuns(campaign, now, assumedClaim, claimedUntil(observed.get(name) ?? {}));
}

/** Campaigns may take another order, so a hypervisor whose own date has passed is expected by the end. */
function findDate({ dates, undated = [], finishAt }: StoredForecast, name: string, now: EpochMs): Prospect {
  // A forecast of an earlier release has no `dates`, and covers every hypervisor that it does not list as undated.
  const isCovered = dates === undefined ? !undated.includes(name) : Object.hasOwn(dates, name);
  if (!isCovered || finishAt === null) return 'undated';
  const ownDate = dates?.[name];
  if (ownDate !== undefined && ownDate > now) return ownDate;
  const finish = Date.parse(finishAt);
  return finish > now ? finish : 'undated';
}

/** Keeps the stored dates and advice, and computes the counts, the headline and the obstacles anew. */
export function presentForecast(stored: StoredForecast, present: PresentFacts): ForecastRecord {
  const { prospects, due } = present;
  const latest = stored.latestFinishAt === undefined ? undefined : Date.parse(stored.latestFinishAt);
  const summary = summarizeForecast({ at: Date.parse(stored.at), prospects, due, latest }, present);
  // The outcome of the last deadline stays until there is work again.
  const isFinished = stored.remaining === 0 && prospects.size === 0 && due.length === 0;
  const { deadline, onTime } = isFinished ? stored : summary;
  const stuck = groupObstructed(present.hypervisors).filter(needsSomebody);
  const sections = withoutEmptySections([
    holdUpSection(due, present.now),
    ...obstructedSections(stuck, present.now),
    ...listAdvice(stored, present),
  ]);
  const outOfReach = stored.outOfReach?.filter(({ names }) =>
    names.some((name) => prospects.get(name) === 'stuck'),
  );
  return {
    ...summary,
    run: stored.run,
    deadline,
    onTime,
    outOfReach,
    sections,
    lines: renderSections(sections, present),
  };
}

/** Returns the stored advice, or a hint to renew it if it no longer holds or a hypervisor has no date. */
function listAdvice(stored: StoredForecast, { change, prospects }: PresentFacts): readonly ReportSection[] {
  if (prospects.size === 0) return [];
  const coversAll = ![...prospects.values()].includes('undated');
  const isAdvice = (section: ReportSection): boolean =>
    !isObstructedSection(section) && section.key !== 'out-of-reach';
  if (change === undefined && coversAll) return stored.sections?.filter(isAdvice) ?? [];
  // A forecast that was made during a pause without an end has no dates, and a new one would have none either.
  const isStopped = change === 'standstill' || (change === undefined && stored.pausedUntil === NEVER);
  const renew = { label: 'To renew it with a dry run', command: `nightshift run ${CAMPAIGN_JOB}` };
  const item = isStopped
    ? { text: CHANGES.standstill }
    : { text: CHANGES[change ?? 'fleet'], actions: [renew] };
  return [{ key: 'outdated', items: [item] }];
}

function holdUpSection(machines: readonly DueMachine[], now: EpochMs): ReportSection {
  return {
    key: 'held-up',
    state: NEEDS_ATTENTION,
    title: 'What is in the way',
    items: groupByHoldUp(machines).map((group) => holdUpItem(group, now)),
  };
}

/** What would meet the deadlines of these machines: the end of a hold-up, or settings that make the campaign faster. */
export function adviceSections(
  machines: readonly DueMachine[],
  view: { readonly forecast?: ForecastRecord; readonly now: EpochMs },
): ReportSection[] {
  const others = machines.filter(({ holdUp }) => holdUp === undefined);
  return [
    ...withoutEmptySections([holdUpSection(machines, view.now)]),
    ...adviseOnSettings(others, view.forecast),
  ];
}

function adviseOnSettings(
  machines: readonly DueMachine[],
  forecast: ForecastRecord | undefined,
): ReportSection[] {
  const late = machines.filter(({ due, prospect }) => typeof prospect === 'number' && prospect > due);
  const advice =
    forecast?.sections?.filter(({ key }) => key === 'suggestions' || key.startsWith('settings')) ?? [];
  const isTooSlow = late.some(({ isController }) => !isController);
  const couldSettingsUnblock =
    machines.some(({ prospect }) => prospect === 'stuck') && advice.some(({ key }) => key === 'settings');
  const forControllers = adviseOnControllers(late.filter(({ isController }) => isController));
  return isTooSlow || couldSettingsUnblock ? [...forControllers, ...advice] : forControllers;
}

function adviseOnControllers(late: readonly DueMachine[]): ReportSection[] {
  if (late.length === 0) return [];
  const names = formatList([...new Set(late.map(({ name }) => name))]);
  const text = `The next scheduled run of ${ROLL_JOB} is too late for ${names}. Start that job earlier, or schedule it more often.`;
  const actions = [
    { label: 'While its maintenance window is open, run', command: `nightshift run ${ROLL_JOB} --go` },
  ];
  return [{ key: 'controllers', items: [{ text, actions }] }];
}
