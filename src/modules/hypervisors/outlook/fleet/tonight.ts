/** What the next campaign, or the one that is under way, is expected to do. */

import { byName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { windowAt } from '../../../../common/time/window.ts';
import {
  findStopOfAllRuns,
  firstStartFrom,
  NEVER,
  nextStart,
  type Timetable,
} from '../../options/timetable.ts';
import type { PatchDelay } from '../deadlines/patch-delay.ts';
import type { ParsedForecast } from '../forecast/parse-forecast.ts';
import { countAwaitedServers, type PatchEstimate } from '../forecast/patch-estimate.ts';

export type TonightsPlan =
  /** No hypervisor is waiting for a campaign, or campaigns are started by hand. */
  | { readonly kind: 'none' }
  /** Each remaining hypervisor has an obstacle that a person must remove. */
  | { readonly kind: 'needs-somebody' }
  /** Each remaining hypervisor is waiting for servers to end. */
  | { readonly kind: 'awaits-servers' }
  | { readonly kind: 'delayed'; readonly delay: PatchDelay }
  | PlannedRun;

export interface PlannedRun {
  readonly kind: 'run';
  /** It is undefined if the campaign is under way. */
  readonly start: EpochMs | undefined;
  /** In the order of their reboots, each with the names of the servers that will be restarted. */
  readonly hypervisors: readonly { readonly name: string; readonly restarts: readonly string[] }[];
  /** Those of them that get a new system. */
  readonly reinstalled?: readonly string[];
  /** The hypervisors that no valid forecast covers. The run may or may not take them. */
  readonly undated: readonly string[];
}

interface TonightFacts {
  readonly campaignTimetable: Timetable;
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
  readonly forecast: ParsedForecast | undefined;
  readonly dueForNewSystem?: readonly string[];
  readonly now: EpochMs;
}

/** Returns what keeps the next campaign from acting, if anything. */
export function findCampaignDelay(timetable: Timetable, now: EpochMs): PatchDelay | undefined {
  const { job, schedule, stoppedBy, isRunning } = timetable;
  const stopOfAllRuns = findStopOfAllRuns(timetable);
  if (stopOfAllRuns !== undefined) return { job, ...stopOfAllRuns };
  if (isRunning) return undefined;

  const start = nextStart(timetable, now);
  const pause = stoppedBy.find(({ kind }) => kind === 'pause');
  const skipsNextRun = start > firstStartFrom(schedule, now);
  if (pause !== undefined && skipsNextRun) return { job, ...pause };
  return start === NEVER ? { job, kind: 'no-run', next: undefined } : undefined;
}

export function planTonight(facts: TonightFacts): TonightsPlan {
  const { campaignTimetable, estimates, forecast, dueForNewSystem = [], now } = facts;
  const { schedule, isRunning } = campaignTimetable;
  const pending = [...estimates].filter(([, estimate]) => estimate.kind !== 'needs-somebody');
  if (estimates.size === 0 || (schedule?.cron === undefined && !isRunning)) return { kind: 'none' };
  if (pending.length === 0)
    return { kind: countAwaitedServers([...estimates.values()]) ? 'awaits-servers' : 'needs-somebody' };
  const delay = findCampaignDelay(campaignTimetable, now);
  if (delay !== undefined) return { kind: 'delayed', delay };

  const start = isRunning ? now : nextStart(campaignTimetable, now);
  const hypervisors = listDoneBy(endOfRun(campaignTimetable, start), { estimates, forecast, now });
  const reinstalled = hypervisors.map(({ name }) => name).filter((name) => dueForNewSystem.includes(name));
  return {
    kind: 'run',
    start: isRunning ? undefined : start,
    hypervisors,
    ...(reinstalled.length > 0 && { reinstalled }),
    undated: pending.filter(([, estimate]) => estimate.kind === 'no-forecast').map(([name]) => name),
  };
}

function listDoneBy(
  end: EpochMs,
  { estimates, forecast, now }: Omit<TonightFacts, 'campaignTimetable'>,
): PlannedRun['hypervisors'] {
  const dated = [...estimates].flatMap(([name, estimate]) => {
    if (estimate.kind !== 'dated') return [];
    const ownDate = forecast?.dates[name] ?? estimate.at;
    // A hypervisor that is behind its own date has the end of the campaign as its estimate, but goes next.
    return { name, date: ownDate <= now ? ownDate : estimate.at };
  });
  return dated
    .filter(({ date }) => date <= end)
    .toSorted((a, b) => a.date - b.date || byName(a.name, b.name))
    .map(({ name }) => ({ name, restarts: forecast?.restarts?.[name] ?? [] }));
}

/** A run ends with its window. Without one, what is done after the next start belongs to that run. */
function endOfRun({ schedule }: Timetable, start: EpochMs): EpochMs {
  const { window, cron } = schedule ?? {};
  const closesAt = window && windowAt(window.times, window.zone, start).current?.backBy.getTime();
  return closesAt ?? (cron === undefined ? start + DAY_MS : firstStartFrom(schedule, start + 1));
}
