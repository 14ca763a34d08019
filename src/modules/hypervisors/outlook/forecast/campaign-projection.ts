/**
 * Simulates the coming runs of a campaign, with its real limits, rings and budgets. Drains and reboots take their average
 * time, and none fails.
 */

import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type SiteWindow, windowAt } from '../../../../common/time/window.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { withoutGuests } from '../../harm/trial/guest-time.ts';
import { Verdict } from '../../names/verdict.ts';
import { LONG_AGO, SAME_RUN_MS } from '../../options/timetable.ts';
import { ENOUGH_OF_FLEET, predictorFor } from '../../planner/prediction.ts';
import { findSortFacts } from '../../planner/prepare-input.ts';
import { listGuestSources } from '../../planner/reboot-order.ts';
import type { PlannedReboot, RebootPlanInput } from '../../planner/reboot-plan.ts';
import { type SortFacts, sortForReboot } from '../../planner/reboot-sort-order.ts';
import { withRingsFirst } from '../../planner/rings/kind-rings.ts';
import { hasRunForEachRing } from '../../planner/rings/rings.ts';
import { createStartRules, endOfEarlyNight } from '../../planner/start-limits.ts';
import { type RebootNeed, updateOf } from '../../tables/reboot-need.ts';
import { nextRebootRecord, type RebootRecord } from '../../tables/reboots.ts';
import type { WatchedMachine } from '../../tables/watched-machines.ts';
import type { Backlog, BlockedHypervisor, QueuedReboot } from './campaign-backlog.ts';
import {
  fitsWindow,
  type ProjectedDowntime,
  type RunConditions,
  type RunTimes,
} from './projected-downtime.ts';
import { ProjectedLoad } from './projected-load.ts';
import { findTurnOfGroup, groupByEndOfNotice, inRoomOrder } from './projected-order.ts';
import { projectRun } from './projected-run.ts';
import { HORIZON_DAYS, type Scenario } from './scenario.ts';

export interface Projection {
  /** When each hypervisor is back in service, the earliest first. */
  readonly ends: readonly EpochMs[];
  /** The same times, by hypervisor. */
  readonly dates: Readonly<Record<string, EpochMs>>;
  /** The start of the run that reboots each hypervisor. */
  readonly nights: Readonly<Record<string, EpochMs>>;
  /** How many of them fit into the first run that reboots any. */
  readonly firstRun: number;
  /** Hypervisors that no run reaches. */
  readonly blocked: readonly BlockedHypervisor[];
  /** Hypervisors whose restarts will have to wait for a ring, although their notice period is over. */
  readonly heldByRings: readonly string[];
}

interface CampaignConditions extends Scenario, RunConditions {
  readonly plannerInput: RebootPlanInput;
}

/** Runs that start after `until` are not played, and their hypervisors get no date. */
export function projectCampaign(
  backlog: Backlog,
  conditions: CampaignConditions,
  until: EpochMs = Infinity,
): Projection {
  return new ProjectedCampaign(backlog, conditions).play(until);
}

/** What all projections of a forecast share. */
const prepare = memoizeWeakly((input: RebootPlanInput) => ({
  sortFacts: findSortFacts(input),
  fleet: { ...input.fleet, servers: input.fleet.servers.filter(({ status }) => status === 'ERROR') },
}));

class ProjectedCampaign {
  readonly #conditions: CampaignConditions;
  readonly #blocked: Backlog['blocked'];
  readonly #remaining: Map<string, QueuedReboot>;
  readonly #load: ProjectedLoad;
  readonly #sortFacts: SortFacts;
  /** The rules for rings often search the fleet for servers in ERROR, so this copy has no other servers. */
  readonly #fleet: RebootPlanInput['fleet'];
  /** A hypervisor is deleted here once it has been rebooted. */
  readonly #needs: Record<string, RebootNeed>;
  /** Real or projected, by hypervisor. Rings, budgets and predictions are computed from them. */
  readonly #latestReboots: Record<string, RebootRecord>;
  /** Rings read here since when each hypervisor has had guests. */
  readonly #machines: Record<string, WatchedMachine>;
  /** For each hypervisor that has been rebooted so far. */
  readonly #backInServiceAt = new Map<string, EpochMs>();
  readonly #nights: Record<string, EpochMs> = {};
  /** For each hypervisor that the latest plan has left out. */
  readonly #whyLeftOut = new Map<string, Pick<BlockedHypervisor, 'why' | 'pausedBy'>>();
  readonly #heldByRings = new Set<string>();

  constructor({ queue, blocked }: Backlog, conditions: CampaignConditions) {
    const { needs, exclusions } = conditions.plannerInput;
    const { sortFacts, fleet } = prepare(conditions.plannerInput);
    this.#conditions = conditions;
    this.#blocked = blocked;
    this.#remaining = new Map(queue.map((planned) => [planned.name, planned]));
    this.#load = new ProjectedLoad(conditions.plannerInput);
    this.#sortFacts = sortFacts;
    this.#fleet = fleet;
    this.#needs = { ...needs };
    this.#latestReboots = { ...exclusions.records };
    this.#machines = { ...exclusions.machines };
  }

  play(until: EpochMs): Projection {
    let rebootsInFirstRun = 0;
    for (const start of this.#conditions.starts) {
      if (this.#remaining.size === 0 || start > until) break;
      const overlapsLastRun = this.#backInServiceAt.values().some((end) => start < end);
      const times = findRunTimes(this.#conditions.window, start, this.#conditions.starts);
      if (times !== undefined && !overlapsLastRun) this.#playRun(times);
      if (rebootsInFirstRun === 0) rebootsInFirstRun = this.#backInServiceAt.size;
    }
    const unreached = [...this.#remaining.keys()].map((name) => ({
      name,
      why: `no scheduled run reaches it within ${HORIZON_DAYS} days`,
      ...this.#whyLeftOut.get(name),
    }));
    return {
      ends: [...this.#backInServiceAt.values()].toSorted((a, b) => a - b),
      dates: Object.fromEntries(this.#backInServiceAt),
      nights: this.#nights,
      firstRun: rebootsInFirstRun,
      blocked: [...this.#blocked, ...unreached],
      heldByRings: [...this.#heldByRings],
    };
  }

  /**
   * Like a real run, it plans again whenever its queue is empty. Its reboots may have completed a ring, and a hypervisor
   * that did not fit into the window leaves its turn to a quicker one.
   */
  #playRun(times: RunTimes): void {
    const { limit, ringDays } = this.#conditions;
    for (let start = times.start, turns = limit; ;) {
      const { allowed, rebooted, end, fitsAtEnd } = this.#playPlan({ ...times, start }, times.start, turns);
      const awaitsTurn = allowed === turns || (this.#whyLeftOut.size > 0 && !hasRunForEachRing(ringDays));
      turns -= rebooted;
      start = end;
      if (rebooted === 0 || turns === 0 || !awaitsTurn || !this.#remaining.values().some(fitsAtEnd)) return;
    }
  }

  /** Plays a plan that is made at `times.start`, in the run that has begun at `night`. */
  #playPlan(times: RunTimes, night: EpochMs, turns: number) {
    const { backSeconds: longestRebootSeconds } = this.#conditions.plannerInput.startLimits;
    let predict = predictorFor(this.#latestReboots);
    const predictSeconds = ({ name, drainSeconds, reinstallSeconds }: PlannedReboot) =>
      predict({ name, drainSeconds, reinstallSeconds, backSeconds: longestRebootSeconds });
    const allowed = this.#applyStartRules(this.#listReady(times, predictSeconds), times, turns);

    let { start } = times;
    let rebooted = 0;
    const groups = groupByEndOfNotice(allowed, times.start);
    for (const [index, [from]] of groups.entries()) {
      start = Math.max(start, from);
      const { hypervisors, startBy } = findTurnOfGroup(groups, index, (name) => this.#remaining.has(name));
      const notRebooted = new Set([...this.#remaining.keys(), ...this.#blocked.map(({ name }) => name)]);
      const run = { ...this.#conditions, ...times, start, load: this.#load, notRebooted, predictSeconds };
      for (const downtime of projectRun(hypervisors, { ...run, startBy: Math.min(startBy, times.startBy) })) {
        this.#recordReboot(downtime);
        this.#nights[downtime.planned.name] = night;
        rebooted += 1;
        start = Math.max(start, downtime.end);
        // A campaign learns durations from its reboots. After enough of them, more hardly change the prediction.
        if (this.#backInServiceAt.size <= ENOUGH_OF_FLEET) predict = predictorFor(this.#latestReboots);
      }
    }
    const fitsAtEnd = (planned: PlannedReboot): boolean =>
      start < times.startBy &&
      fitsWindow(predictSeconds(this.#load.withCurrentEstimate(planned)), start, times);
    return { allowed: allowed.length, rebooted, end: start, fitsAtEnd };
  }

  /** A run waits for a notice period or a trial that ends within its window. Without a window, it waits only briefly. */
  #lastStart({ start, startBy }: RunTimes): EpochMs {
    return this.#conditions.window === undefined ? start + SAME_RUN_MS : startBy;
  }

  /** Returns the hypervisors that no claim or notice period keeps out of this run, in the run's order. */
  #listReady(times: RunTimes, predictSeconds: (planned: PlannedReboot) => number): PlannedReboot[] {
    const lastStart = this.#lastStart(times);
    const ready = [...this.#remaining.values()]
      .filter(({ availableFrom, notBefore }) => availableFrom <= times.start && notBefore < lastStart)
      .map((planned) => asSeenAt(times.start, planned))
      .map((planned) => this.#load.withCurrentEstimate(planned))
      .map((planned) => ({ ...planned, needSeconds: predictSeconds(planned) }));
    const sorted = sortForReboot(ready, this.#sortFacts);
    // A run gives away the places of its rings before it waits for a notice period.
    const isDueLater = ({ notBefore = LONG_AGO }: PlannedReboot) =>
      Number(notBefore >= times.start + SAME_RUN_MS);
    return inRoomOrder(sorted.toSorted((a, b) => isDueLater(a) - isDueLater(b)));
  }

  /** Returns the hypervisors that the limit, the window, the budgets and the rings allow in this run. */
  #applyStartRules(ready: readonly PlannedReboot[], times: RunTimes, turns: number): PlannedReboot[] {
    const allowed = new Map<string, PlannedReboot>();
    const isStillToReboot = (name: string) => name in this.#needs && !allowed.has(name);
    const waitsForRoom = ({ after: hypervisorThatFreesRoom }: PlannedReboot) =>
      hypervisorThatFreesRoom !== undefined && isStillToReboot(hypervisorThatFreesRoom);
    const work = {
      sources: listGuestSources(ready),
      reach: this.#conditions.plannerInput.rules,
      underWay: [],
    };
    const state = this.#stateAt(times.start);
    const createRules = (order: readonly PlannedReboot[]) =>
      createStartRules(
        state,
        order.filter((planned) => !waitsForRoom(planned)).map(({ name }) => name),
        work,
      );
    const unsorted = createRules(ready);
    const queue = withRingsFirst(ready, unsorted.rings);
    const { rings, budget } = queue === ready ? unsorted : createRules(queue);
    const whyRefused = (planned: PlannedReboot): string | undefined => {
      if (waitsForRoom(planned)) return `its servers fit elsewhere only after the reboot of ${planned.after}`;
      if (!fitsWindow(planned.needSeconds, times.start, times))
        return 'its drain and reboot may take longer than the window';
      const followsTonight = (rings.followsAt(planned) ?? Infinity) < this.#lastStart(times);
      return budget.whyNot(planned) ?? (followsTonight ? undefined : rings.whyNot(planned));
    };

    this.#whyLeftOut.clear();
    for (const planned of queue) {
      if (allowed.size === turns) break;
      const why = whyRefused(planned);
      if (why !== undefined) {
        this.#whyLeftOut.set(planned.name, { why, pausedBy: rings.pausedBy(planned.name) });
        if (planned.restarts && rings.whyNot(planned) !== undefined) this.#heldByRings.add(planned.name);
        continue;
      }
      // The last member of a ring is ahead in the order, so the projection itself allows for its time.
      const followsAt = rings.followsAt(planned, 0);
      rings.take(planned);
      budget.take(planned);
      allowed.set(planned.name, {
        ...planned,
        notBefore: Math.max(planned.notBefore ?? LONG_AGO, followsAt ?? LONG_AGO),
        bringsFirstGuests: rings.bringsFirstGuests(planned.name) || undefined,
      });
    }
    return [...allowed.values()];
  }

  /** The cloud after the reboots that have been projected so far, as the rules for rings and budgets read it. */
  #stateAt(now: EpochMs) {
    const {
      plannerInput,
      window,
      budgets,
      ringDays,
      rings = plannerInput.startLimits.rings,
    } = this.#conditions;
    // A hypervisor that is disabled until its reboot is back in service afterwards, and must not pause a later ring.
    const hypervisors = this.#fleet.hypervisors.map((host) => ({
      ...host,
      used: this.#load.usedOn(host.name),
      disabled: this.#backInServiceAt.has(host.name) ? undefined : host.disabled,
    }));
    // A ring that has no guests holds back the next one.
    const guests = this.#load.sampleGuests();
    const servers = [...this.#fleet.servers, ...guests];
    this.#noteEmptyHosts(guests, now);
    return {
      fleet: { ...this.#fleet, hypervisors, servers },
      needs: this.#needs,
      lost: [],
      startLimits: { ...plannerInput.startLimits, window, budgets, rings, ringDays },
      exclusions: { ...plannerInput.exclusions, records: this.#latestReboots, machines: this.#machines, now },
    };
  }

  /** The trial on a hypervisor that is still empty begins now at the earliest, and not with its reboot. */
  #noteEmptyHosts(guests: readonly Server[], now: EpochMs): void {
    const occupied = new Set(guests.map(({ hypervisor }) => hypervisor));
    for (const [name, { kernel = '', at }] of Object.entries(this.#latestReboots)) {
      if (occupied.has(name)) continue;
      const machine = this.#machines[name];
      const boot = machine?.boot ?? {
        kind: 'hypervisor',
        kernel,
        since: at,
        run: '',
        services: [],
        crashes: [],
      };
      const { exclusions } = this.#conditions.plannerInput;
      // The guests that it has really had still count.
      const isReal = machine !== undefined && machine === exclusions.machines[name];
      const earlier = isReal && withoutGuests(boot, exclusions.now);
      this.#machines[name] = { ...machine, boot: { ...boot, ...earlier, guestsSince: now } };
    }
  }

  #recordReboot({ planned: { name }, took, end }: ProjectedDowntime): void {
    const need = this.#needs[name];
    this.#latestReboots[name] = nextRebootRecord(this.#latestReboots[name], {
      at: end,
      verdict: Verdict.rebooted,
      why: 'projected',
      run: '',
      ...(need?.need === 'yes' ? updateOf(need) : { kernel: '' }),
      took,
    });
    delete this.#needs[name];
    // The guests of an earlier boot have not tried the projected update.
    delete this.#machines[name];
    this.#remaining.delete(name);
    this.#backInServiceAt.set(name, end);
  }
}

/** Restarts that are still ahead today are due in a later run, which then takes their hypervisor first. */
function asSeenAt(start: EpochMs, planned: QueuedReboot): QueuedReboot {
  const hasRestarts = planned.isAnnounced !== undefined;
  return hasRestarts ? { ...planned, isAnnounced: planned.notBefore < start + SAME_RUN_MS } : planned;
}

/** Returns undefined if the window is closed at `start`. */
function findRunTimes(
  window: SiteWindow | undefined,
  start: EpochMs,
  starts: readonly EpochMs[],
): RunTimes | undefined {
  if (window === undefined)
    return { start, ignoresEstimateUntil: start, startBy: Infinity, backBy: Infinity };
  const { current, mayStart } = windowAt(window.times, window.zone, start);
  if (current === undefined || !mayStart) return undefined;
  return {
    start,
    ignoresEstimateUntil: endOfEarlyNight(current, starts),
    startBy: current.startBy.getTime(),
    backBy: current.backBy.getTime(),
  };
}
