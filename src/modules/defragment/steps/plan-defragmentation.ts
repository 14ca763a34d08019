/** Plans tonight's moves in a worker thread, and verifies the plan independently before it is used. */

import { PermanentError } from '../../../common/errors.ts';
import { formatCount } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { windowAt } from '../../../common/time/window.ts';
import type { StepScope } from '../../../core/context.ts';
import { dueInstants } from '../../../core/engine/schedule.ts';
import { startLimitsOf } from '../../hypervisors/campaign/planning/campaign-rules.ts';
import { checkFleet } from '../../hypervisors/campaign/planning/steps/check-fleet.ts';
import { CAMPAIGN_JOB } from '../../hypervisors/names/jobs.ts';
import { Verdict } from '../../hypervisors/names/verdict.ts';
import { clusterOf } from '../../hypervisors/obstacles/servers/cluster-members.ts';
import { readSiteRules } from '../../hypervisors/options/site-rules.ts';
import { readUrgencies } from '../../hypervisors/outlook/deadlines/steps/read-urgencies.ts';
import { whyNothingMayMove } from '../../hypervisors/planner/exclusions.ts';
import type { Urgencies } from '../../hypervisors/planner/urgency.ts';
import type { RebootNeed } from '../../hypervisors/tables/reboot-need.ts';
import { hasDevices } from '../../openstack/fleet/host-kinds.ts';
import { describeArrivals, listMoves } from '../arrivals.ts';
import type { DefragmentPlan, DefragmentPolicy } from '../defragment-plan.ts';
import { describeMoves, emptyingOf, type PlannedNight } from '../defragment-report.ts';
import {
  withinCpuGenerations,
  withinCpuModels,
  withoutResting,
  withoutRoomOn,
  withSoftGroupsApart,
} from '../fleet-snapshot.ts';
import { checkPlan } from '../plan-check.ts';
import { planUntilStopped } from '../planner-worker.ts';
import { mostUrgent, rebootCandidates } from '../reboot-candidates.ts';
import type { DefragmentContext } from './defragment-options.ts';
import { checkImages } from './new-images.ts';
import { type FleetState, readSnapshot } from './read-snapshot.ts';

const PLANNER = import.meta.resolve('../planner-worker.ts');
/** On top of the planner's own time: reading a large fleet and checking a large plan. */
const READING_MS = 15 * 60_000;

/** The goal of the run. */
type Aim = {
  /** Target number of empty hypervisors; null: as many as possible. */
  readonly most: number | null;
  /** The hypervisors that are worth emptying, or null if all of them are. */
  readonly worth: readonly string[] | null;
  /** For a campaign: the hypervisors that need a reboot. Servers that go there will have to move again. */
  readonly pending?: readonly string[];
};

export type NightPlan = PlannedNight & {
  readonly plan: DefragmentPlan;
  readonly aim: Aim;
  /** Hypervisors of the aim that are empty when the plan is made, and that it does not fill. */
  readonly emptyNow: readonly string[];
  /** Empty hypervisors are reserved until then, ISO 8601 in UTC. */
  readonly until: string;
  /** Clusters of the servers that move, by server id. */
  readonly clusters: Readonly<Record<string, string>>;
};

/** Input for planning again after an earlier plan. */
export interface ReplanInput {
  /** At least 2. */
  readonly round: number;
  readonly before: NightPlan;
  readonly movesLeft: number;
  /** Hypervisors that must not be emptied any more. */
  readonly abandoned: readonly string[];
  /** Servers whose migration failed and that stay, with the reason, by id. */
  readonly stay: Readonly<Record<string, string>>;
}

/** Read-only. Throws a permanent error when the plan fails its check. */
export async function planNight(ctx: DefragmentContext): Promise<NightPlan> {
  const campaignNeeds = ctx.options.wanted === 'campaign' ? await readRebootNeeds(ctx) : null;
  if (campaignNeeds === null) await checkImages(ctx);
  const nightPlan = await planStep(ctx, 'plan', async (scope) => {
    const snapshot = await readSnapshot(ctx, scope);
    return {
      snapshot,
      aim: aimOf(ctx, campaignNeeds, snapshot, await readUrgencies(ctx, scope)),
      movesLeft: ctx.options.maxMoves,
      makeWay: ctx.options.makeWay,
      until: reservationEnd(ctx, scope),
    };
  });
  for (const { name, why } of nightPlan.held)
    ctx.note({ subject: `hypervisor ${name}`, verdict: Verdict.notStarted, why });
  noteAvoided(ctx, nightPlan);
  ctx.report(describeMoves(nightPlan));
  return nightPlan;
}

/** Plans on the current fleet with the same goal. */
export async function planAgain(
  ctx: DefragmentContext,
  { round, before, movesLeft, abandoned, stay }: ReplanInput,
): Promise<NightPlan> {
  const nightPlan = await planStep(ctx, `plan ${round}`, async (scope) => {
    const snapshot = await readSnapshot(ctx, scope, { stay, sources: [] });
    const candidates = before.aim.worth ?? snapshot.fleet.hypervisors.map(({ name }) => name);
    const aim = { ...before.aim, worth: candidates.filter((name) => !abandoned.includes(name)) };
    // Continues what was started: whether it is worth the cost was decided by the first plan.
    return { snapshot, aim, movesLeft, makeWay: Infinity, until: before.until };
  });
  noteAvoided(ctx, nightPlan);
  return nightPlan;
}

function noteAvoided(ctx: DefragmentContext, { avoided }: NightPlan): void {
  for (const { name, why } of avoided) ctx.note({ subject: name, verdict: 'avoided', why });
}

interface PlanInput {
  readonly snapshot: FleetState;
  readonly aim: Aim;
  readonly movesLeft: number;
  readonly makeWay: number;
  readonly until: string;
}

async function planStep(
  ctx: DefragmentContext,
  key: string,
  readInput: (scope: StepScope) => Promise<PlanInput>,
): Promise<NightPlan> {
  const timeoutMs = 2 * ctx.options.planSeconds * 1000 + READING_MS;
  const label = 'Plan the migrations';
  return ctx.step<NightPlan>(key, { effect: 'read', timeoutMs, label }, async (scope) => {
    // A run that began in time finishes its work, and the campaign waits for it.
    const beganAt = key === 'plan' ? scope.now() : undefined;
    const input = await readInput(scope);
    const { snapshot, aim, until } = input;
    const { file, lateChoices } = withPreferences(ctx, input);
    const policy = policyOf(ctx, input);
    const plan = await planAvoiding(ctx, scope, { file, policy, lateChoices });
    const { ok, violations } = checkPlan(file, plan, policy);
    if (!ok) throw new PermanentError(formatViolations(violations.map(({ why }) => why)));
    const isWorthEmptying = (name: string): boolean => aim.worth === null || aim.worth.includes(name);
    return {
      plan,
      aim,
      until,
      clusters: clustersOf(ctx, snapshot.fleet, plan),
      avoided: snapshot.avoided,
      arrivals: describeArrivals(listMoves(file, plan), aim.pending),
      emptying: emptyingOf(file, plan),
      emptyNow: emptyIn(snapshot.file).filter((name) => isWorthEmptying(name) && !staysInUse(plan, name)),
      held: plan.held.flatMap((hold) =>
        'hypervisor' in hold && isWorthEmptying(hold.hypervisor)
          ? [{ name: hold.hypervisor, why: hold.why }]
          : [],
      ),
      stopped:
        whyNothingMayMove(snapshot.exclusions) ??
        (await whyNoCampaignFollows(ctx, scope, { until, beganAt })) ??
        null,
    };
  });
}

/** A run that an operator has started goes ahead, because the operator may start the campaign too. */
async function whyNoCampaignFollows(
  ctx: DefragmentContext,
  scope: StepScope,
  { until, beganAt }: { readonly until: string; readonly beganAt: Date | undefined },
): Promise<string | undefined> {
  if (ctx.options.wanted !== 'campaign' || ctx.trigger.kind !== 'cron') return undefined;
  const { stoppedBy } = await scope.activityOf(CAMPAIGN_JOB);
  const isPaused = stoppedBy.some(
    (stop) => stop.kind === 'pause' && (stop.until === undefined || stop.until >= Date.parse(until)),
  );
  if (isPaused)
    return `the schedule of ${CAMPAIGN_JOB} is paused, so the emptied hypervisors would not be rebooted`;
  return beganAt !== undefined && isOvertaken(ctx, beganAt, new Date(until))
    ? `${CAMPAIGN_JOB} was already due when this run began, so it is too late to empty hypervisors for it`
    : undefined;
}

/** Whether the run is so late, as after an outage, that the last campaign it could prepare has already come due. */
function isOvertaken({ trigger, scheduleOf }: DefragmentContext, now: Date, until: Date): boolean {
  const { cron, zone } = scheduleOf?.(CAMPAIGN_JOB) ?? {};
  if (cron === undefined || zone === undefined || trigger.instant === undefined) return false;
  const last = dueInstants({ cron, zone }, { after: new Date(trigger.instant), upTo: until }).at(-1);
  return last !== undefined && last <= now;
}

function clustersOf(
  { options }: DefragmentContext,
  { servers }: FleetState['fleet'],
  { waves }: DefragmentPlan,
): NightPlan['clusters'] {
  const moving = new Set(waves.flat().map(({ server }) => server));
  const clusters = servers.flatMap((server) => {
    const cluster = moving.has(server.id) ? clusterOf(server, options.classes) : undefined;
    return cluster === undefined ? [] : [[server.id, cluster] as const];
  });
  return Object.fromEntries(clusters);
}

/**
 * The preferences of drains, in the planner's terms. Servers keep their CPU, and soft groups stay apart. A campaign
 * can drain a hypervisor itself, so emptying one for it is never worth the room of a GPU node, or a pair in a soft group.
 */
function withPreferences({ options }: DefragmentContext, { snapshot, aim }: PlanInput) {
  const { hypervisors } = snapshot.fleet;
  const membersPerHost = aim.pending === undefined ? Infinity : 1;
  const byTraits = withinCpuGenerations(withSoftGroupsApart(withoutResting(snapshot.file), membersPerHost));
  const file = options.cpuDirection ? withinCpuModels(byTraits, hypervisors) : byTraits;
  const deviceHosts = hypervisors.every(hasDevices)
    ? []
    : hypervisors.filter(hasDevices).map(({ name }) => name);
  return aim.pending === undefined
    ? { file, lateChoices: deviceHosts }
    : { file: withoutRoomOn(file, deviceHosts), lateChoices: aim.pending };
}

/** Uses the late choices as targets only if more hypervisors can then be emptied. */
async function planAvoiding(
  ctx: DefragmentContext,
  scope: StepScope,
  {
    file,
    policy,
    lateChoices,
  }: {
    readonly file: FleetState['file'];
    readonly policy: DefragmentPolicy;
    readonly lateChoices: readonly string[];
  },
): Promise<DefragmentPlan> {
  const hasOthers = file.hypervisors.some(({ name }) => !lateChoices.includes(name));
  const plan = await runPlanner(ctx, scope, file, policy);
  if (!hasOthers || !plan.waves.flat().some(({ to }) => lateChoices.includes(to))) return plan;
  const toOthers = await runPlanner(ctx, scope, withoutRoomOn(file, lateChoices), policy);
  return toOthers.emptyAfter >= plan.emptyAfter ? toOthers : plan;
}

/** Stops after `planSeconds` with the best plan so far. */
async function runPlanner(
  { options }: DefragmentContext,
  scope: StepScope,
  file: FleetState['file'],
  policy: DefragmentPolicy,
): Promise<DefragmentPlan> {
  const stopFlag = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const timeLimit = scope.timers.after(options.planSeconds * 1000);
  const stopPlanner = (): void => void Atomics.store(stopFlag, 0, 1);
  timeLimit.addEventListener('abort', stopPlanner, { once: true });
  try {
    return await scope.compute(PLANNER, planUntilStopped, file, policy, stopFlag);
  } finally {
    timeLimit.removeEventListener('abort', stopPlanner);
  }
}

function policyOf(
  { options }: DefragmentContext,
  { snapshot, aim, movesLeft, makeWay }: PlanInput,
): DefragmentPolicy {
  const { parallel, outPerHypervisor, inPerHypervisor, coolDownHours, keepEmpty, seed, iterations } = options;
  const { most, worth } = aim;
  // The planner counts every empty hypervisor, including those that are not worth emptying.
  const otherEmptyCount =
    worth === null ? 0 : emptyIn(snapshot.file).filter((name) => !worth.includes(name)).length;
  return {
    maxMoves: movesLeft,
    wanted: most === null ? 'max' : most + otherEmptyCount,
    ...(worth !== null && { worth }),
    keepEmpty,
    parallel,
    outPerHypervisor,
    inPerHypervisor,
    coolDownHours,
    maxGibPerHypervisor: options.maxGibPerHypervisor ?? Number.POSITIVE_INFINITY,
    makeWay,
    seed,
    iterations,
  };
}

/** Hypervisors that accept servers and on which nothing runs. */
function emptyIn(file: FleetState['file']): string[] {
  const { hypervisors, servers } = withoutResting(file);
  const used = new Set(servers.map(({ hypervisor }) => hypervisor));
  return hypervisors.flatMap(({ name, enabled, up }) => (enabled && up && !used.has(name) ? [name] : []));
}

/** Reads from the hypervisors whether they need a reboot, with the options of the next campaign. */
async function readRebootNeeds(ctx: DefragmentContext): Promise<Readonly<Record<string, RebootNeed>>> {
  return checkFleet(ctx, readSiteRules(ctx));
}

/** For a campaign, the aim is as many hypervisors as it may reboot tonight, among those that it could reboot if they were empty. */
function aimOf(
  ctx: DefragmentContext,
  campaignNeeds: Readonly<Record<string, RebootNeed>> | null,
  { fleet, file, exclusions, keptByOthers }: FleetState,
  urgencies: Urgencies,
): Aim {
  const { wanted } = ctx.options;
  const minusReserved = (most: number): number => Math.max(0, most - keptByOthers);
  const isForCampaign = campaignNeeds !== null;
  if (!isForCampaign) return { most: typeof wanted === 'number' ? minusReserved(wanted) : null, worth: null };
  const options = readSiteRules(ctx);
  const excluded = new Set(file.hypervisors.flatMap(({ name, enabled }) => (enabled ? [] : [name])));
  const { names, places } = rebootCandidates({
    rules: options,
    fleet,
    needs: campaignNeeds,
    exclusions,
    startLimits: startLimitsOf({ options }),
  });
  const limit = Math.min(options.limit, places);
  const worth = mostUrgent(
    names.filter((name) => !excluded.has(name)),
    urgencies,
    limit,
  );
  const pending = Object.keys(campaignNeeds).filter((name) => campaignNeeds[name]?.need === 'yes');
  // Where rings or budgets admit only some hypervisors, those that are already reserved take the first places.
  const freePlaces = places < names.length ? minusReserved(places) : places;
  return { most: Math.min(minusReserved(options.limit), freePlaces, worth.length), worth, pending };
}

/** The end of the maintenance window, or `reserveHours` from now if there is no window. */
function reservationEnd({ window, options }: DefragmentContext, { now }: Pick<StepScope, 'now'>): string {
  const current = window && windowAt(window.times, window.zone, now()).current;
  const backBy = options.outsideWindow ? undefined : current?.backBy;
  return (backBy ?? new Date(now().getTime() + options.reserveHours * HOUR_MS)).toISOString();
}

function formatViolations(reasons: readonly string[]): string {
  const [first = ''] = reasons;
  const more = reasons.length > 1 ? ` (and ${formatCount(reasons.length - 1, 'more violation')})` : '';
  return joinClauses('the plan was not carried out, because it is invalid', first + more);
}

function staysInUse({ held }: DefragmentPlan, name: string): boolean {
  return held.some((hold) => 'hypervisor' in hold && hold.hypervisor === name);
}
