/** Lists the changes to a site's settings that a forecast tries when a deadline is at risk. */

import { formatCount } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { minutesOf, WEEKDAYS } from '../../../../common/time/window.ts';
import { isOfKind } from '../../../openstack/fleet/failure-domains.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { isRingOfKinds, withoutWaves } from '../../options/start-limit-options.ts';
import { type RebootPlanInput } from '../../planner/reboot-plan.ts';
import type { AdvisedSettings } from '../../tables/forecasts.ts';
import type { Backlog } from '../forecast/campaign-backlog.ts';
import { dailyStarts, type Scenario } from '../forecast/scenario.ts';
import { moreInParallel, morePerRack } from './parallel-speedups.ts';
import { prefixKeys, type Speedup, type Speedups } from './speedup.ts';

const DAY_MINUTES = 24 * 60;
/** The value that `nightshift init` writes for the option `makeRoom`. */
const ADVISED_MAKE_ROOM = 10;

export function listSpeedups(scenario: Scenario, backlog: Backlog, plannerInput: RebootPlanInput): Speedups {
  const { queue, blocked } = backlog;
  const domains = [...new Set(queue.flatMap((planned) => planned.domains))];
  const zones = domains.filter((domain) => isOfKind(domain, 'zone')).length;
  const perRun = [higherLimits(scenario, queue.length + blocked.length), makingRoom(scenario, backlog)];
  const parallel = [
    moreInParallel(scenario, zones, plannerInput.fleet.hypervisors.length),
    morePerRack(scenario),
  ];
  if (scenario.keepsCalendar) return { bySetting: [...perRun, ...parallel], longerWindows: [] };

  const daily = everyDay(scenario, plannerInput.exclusions.now);
  return {
    bySetting: [...perRun, daily, ...parallel, higherBudgets(scenario), shorterRings(scenario)],
    longerWindows: longerWindows(scenario),
  };
}

function changeOptions(instruction: string, options: Partial<Scenario> & AdvisedSettings): Speedup {
  return {
    instruction,
    settings: prefixKeys(`jobs.${CAMPAIGN_JOB}.options`, options),
    apply: (scenario) => ({ ...scenario, ...options }),
  };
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

function everyDay({ starts, window, cron }: Scenario, now: EpochMs): Speedup[] {
  const next = starts.find((start) => start > now);
  if (next === undefined) return [];
  const added = dailyStarts({ atTimeOf: next, after: now, zone: window?.zone ?? 'UTC' });
  const daily = [...new Set([...starts, ...added])].toSorted((a, b) => a - b);
  const apply = (scenario: Scenario): Scenario => ({
    ...scenario,
    starts: daily,
    window: scenario.window && { ...scenario.window, times: { ...scenario.window.times, days: WEEKDAYS } },
  });
  const hasClosedDays = window !== undefined && window.times.days.length < WEEKDAYS.length;
  const settings = {
    ...(cron !== undefined && prefixKeys(`jobs.${CAMPAIGN_JOB}`, { schedule: toDailyCron(cron) })),
    ...(hasClosedDays && prefixKeys(`windows.${window.name}`, { days: WEEKDAYS })),
  };
  return [{ instruction: 'run every day', settings, apply }];
}

/** Keeps the time of day. A nickname such as @weekly starts at midnight. */
function toDailyCron(cron: string): string {
  const minuteAndHour = /^\S+\s+\S+/.exec(cron.trim())?.[0] ?? '0 0';
  return `${minuteAndHour} * * *`;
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
        instruction: `extend the window ${name} by ${formatCount(hours, 'hour')}`,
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

/** The first ring stays, so that an update which breaks every host still stops early. */
export function fewerRings({ startLimits }: RebootPlanInput): Speedup[] {
  if (startLimits.rings.findIndex(isRingOfKinds) < 1) return [];
  const rings = withoutWaves(startLimits.rings).filter((ring) => !isRingOfKinds(ring));
  return [changeOptions('skip the trial on each kind of hypervisor until this deadline', { rings })];
}
