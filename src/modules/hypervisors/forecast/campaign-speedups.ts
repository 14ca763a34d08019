/** Changes to a site's settings that may make a campaign faster. */

import { formatCount } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { instantOf, wallClockAt } from '../../../common/time/local-time.ts';
import { minutesOf, WEEKDAYS } from '../../../common/time/window.ts';
import { isOfKind } from '../../openstack/fleet/failure-domains.ts';
import type { ParallelLimits } from '../drain/parallel-limits.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { type RebootPlanInput } from '../reboot/plan/reboot-plan.ts';
import type { AdvisedSettings } from '../tables/forecasts.ts';
import type { Backlog } from './campaign-backlog.ts';
import { HORIZON_DAYS, type Scenario } from './campaign-projection.ts';

export interface Speedup {
  /** The instruction for an operator. */
  readonly what: string;
  readonly settings: AdvisedSettings;
  readonly apply: (scenario: Scenario) => Scenario;
  /** A slower variant that causes fewer migrations. */
  readonly gentler?: Speedup;
}

/** Each setting is a list of steps, from the smallest change to the largest. */
export interface Speedups {
  /** The least risky setting comes first. */
  readonly settings: readonly (readonly Speedup[])[];
  readonly window: readonly Speedup[];
}

export const NO_CHANGES: readonly Speedup[] = [];

const DAY_MINUTES = 24 * 60;
/** The value that `nightshift init` writes for the option `makeRoom`. */
const ADVISED_MAKE_ROOM = 10;
/** Parallel drains take at most this share of a large fleet out of service. */
const MAX_SHARE_OUT = 0.1;

export function listSpeedups(scenario: Scenario, backlog: Backlog, plannerInput: RebootPlanInput): Speedups {
  const { queue, blocked } = backlog;
  const domains = [...new Set(queue.flatMap((planned) => planned.domains))];
  const zones = domains.filter((domain) => isOfKind(domain, 'zone')).length;
  const perRun = [higherLimits(scenario, queue.length + blocked.length), makingRoom(scenario, backlog)];
  const parallel = [
    moreInParallel(scenario, zones, plannerInput.fleet.hypervisors.length),
    morePerRack(scenario),
  ];
  if (scenario.keepsCalendar) return { settings: [...perRun, ...parallel], window: [] };

  const daily = everyDay(scenario, plannerInput.exclusions.now);
  return {
    settings: [...perRun, daily, ...parallel, higherBudgets(scenario), shorterRings(scenario)],
    window: longerWindows(scenario),
  };
}

function changeOptions(what: string, options: Partial<Scenario> & AdvisedSettings): Speedup {
  return {
    what,
    settings: prefixKeys(`jobs.${CAMPAIGN_JOB}.options`, options),
    apply: (scenario) => ({ ...scenario, ...options }),
  };
}

function changeParallel(what: string, limits: Partial<ParallelLimits> & AdvisedSettings): Speedup {
  return {
    what,
    settings: prefixKeys(`jobs.${CAMPAIGN_JOB}.options.parallel`, limits),
    apply: (scenario) => ({ ...scenario, parallel: { ...scenario.parallel, ...limits } }),
  };
}

function prefixKeys(path: string, settings: AdvisedSettings): AdvisedSettings {
  return Object.fromEntries(Object.entries(settings).map(([key, value]) => [`${path}.${key}`, value]));
}

function higherLimits({ limit: current }: Scenario, remaining: number): Speedup[] {
  const limits = new Set([2 * current, 4 * current, remaining].map((limit) => Math.min(limit, remaining)));
  return [...limits]
    .filter((limit) => limit > current)
    .map((limit) => changeOptions(`allow ${limit} hypervisors per run`, { limit }));
}

function makingRoom({ makeRoom }: Scenario, { blocked }: Backlog): Speedup[] {
  const reasons = blocked.flatMap((hypervisor) => hypervisor.reasons ?? []);
  const lacksRoom = reasons.some(({ code }) => code === 'no-room' || code === 'room-in-pieces');
  if (!lacksRoom || makeRoom >= ADVISED_MAKE_ROOM) return [];
  return [
    changeOptions(`move up to ${ADVISED_MAKE_ROOM} other servers to make room`, {
      makeRoom: ADVISED_MAKE_ROOM,
    }),
  ];
}

/** The same time of day as `instant`, on each day after `now`. */
export function dailyStarts(instant: EpochMs, now: EpochMs, zone: string): number[] {
  const midnight = Math.floor(wallClockAt(now, zone) / DAY_MS) * DAY_MS;
  const timeOfDay = wallClockAt(instant, zone) % DAY_MS;
  const first = midnight + timeOfDay;
  return Array.from({ length: HORIZON_DAYS }, (_, day) => instantOf(first + day * DAY_MS, zone)).filter(
    (start) => start > now,
  );
}

function everyDay({ starts, window, cron }: Scenario, now: EpochMs): Speedup[] {
  const next = starts.find((start) => start > now);
  if (next === undefined) return [];
  const daily = [...new Set([...starts, ...dailyStarts(next, now, window?.zone ?? 'UTC')])].toSorted(
    (a, b) => a - b,
  );
  const apply = (scenario: Scenario): Scenario => ({
    ...scenario,
    starts: daily,
    window: scenario.window && { ...scenario.window, times: { ...scenario.window.times, days: WEEKDAYS } },
  });
  // A nickname such as @weekly starts at midnight.
  const minuteAndHour = /^\S+\s+\S+/.exec(cron?.trim() ?? '')?.[0] ?? '0 0';
  const schedule =
    cron === undefined ? {} : prefixKeys(`jobs.${CAMPAIGN_JOB}`, { schedule: `${minuteAndHour} * * *` });
  const hasClosedDays = window !== undefined && window.times.days.length < WEEKDAYS.length;
  const days = hasClosedDays ? prefixKeys(`windows.${window.name}`, { days: WEEKDAYS }) : {};
  return [{ what: 'run every day', settings: { ...schedule, ...days }, apply }];
}

function longerWindows({ window }: Scenario): Speedup[] {
  if (window === undefined) return [];
  const { name, times } = window;
  const closedMinutes = (minutesOf(times.open) - minutesOf(times.backBy) + DAY_MINUTES) % DAY_MINUTES;
  return [1, 2, 3, 4, 6, 8]
    .filter((hours) => hours * 60 < closedMinutes)
    .map((hours) => {
      const [startBy, backBy] = [addHours(times.startBy, hours), addHours(times.backBy, hours)];
      return {
        what: `extend the window ${name} by ${formatCount(hours, 'hour')}`,
        settings: prefixKeys(`windows.${name}`, { startBy, backBy }),
        apply: (scenario) => ({
          ...scenario,
          window: { ...window, times: { ...times, ...scenario.window?.times, startBy, backBy } },
        }),
      };
    });
}

function addHours(time: string, hours: number): string {
  return new Date((minutesOf(time) + hours * 60) * 60_000).toISOString().slice(11, 16);
}

/** Adds zones first, and then hypervisors in each zone. The limits for the network stay as they are. */
function moreInParallel(scenario: Scenario, zonesLeft: number, fleetSize: number): Speedup[] {
  const { parallel, concurrency = Infinity } = scenario;
  const zones = Math.max(1, Math.min(zonesLeft, parallel.zones ?? zonesLeft));
  const maxAtOnce = Math.max(2, zones, Math.floor(fleetSize * MAX_SHARE_OUT));
  const doublings = [1, 2, 4, 8, 16, 32].map((perZone) => Math.min(zones * perZone, maxAtOnce));
  const counts = new Set([2, ...doublings]);
  const currentAtOnce = Math.min(parallel.hypervisors, zones * parallel.perZone);
  return [...counts]
    .filter((count) => count > currentAtOnce)
    .map((count) => {
      const limits = {
        hypervisors: count,
        perZone: Math.max(parallel.perZone, Math.ceil(count / zones)),
      };
      const what = `drain ${count} hypervisors at once`;
      const speedup = withWorkers(changeParallel(what, limits), count, concurrency);
      // The option moveOnce is suggested only to a site that has not set it either way.
      if (parallel.moveOnce !== undefined) return speedup;
      const movingOnce = changeParallel(what, { ...limits, moveOnce: true });
      return { ...speedup, gentler: withWorkers(movingOnce, count, concurrency) };
    });
}

/** Each drain needs a worker, and so does the campaign itself. */
function withWorkers(speedup: Speedup, drains: number, concurrency: number): Speedup {
  if (drains < concurrency) return speedup;
  return { ...speedup, settings: { ...speedup.settings, 'engine.concurrency': drains + 1 } };
}

function morePerRack({ parallel }: Scenario): Speedup[] {
  return [2, 4]
    .filter((perRack) => perRack > parallel.perRack)
    .map((perRack) => changeParallel(`allow ${perRack} drains in one rack`, { perRack }));
}

function higherBudgets({ budgets: current }: Scenario): Speedup[] {
  if (current.length === 0) return [];
  return [2, 4].map((factor) => {
    const budgets = current.map(({ per, atMost }) => ({ per, atMost: factor * atMost }));
    return changeOptions(`multiply the budgets by ${factor}`, { budgets });
  });
}

/** Half a day lets the next ring begin in the next night. */
function shorterRings({ ringDays }: Scenario): Speedup[] {
  if (ringDays <= 0.5) return [];
  return [changeOptions('start each ring one night after the previous ring', { ringDays: 0.5 })];
}
