/** Decides what a campaign does next, from the current state of the cloud. Call these functions inside a step. */

import { formatList } from '../../../../common/format.ts';
import { isInTree } from '../../../../common/run-names.ts';
import type { StepScope } from '../../../../core/context.ts';
import { withCandidates } from '../../../openstack/fleet/candidates.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { readAvoidedTargets } from '../../drain/targets/steps/record-arrivals.ts';
import { Verdict } from '../../names/verdict.ts';
import { byNotice } from '../../obstacles/servers/drain-policy.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { findOwnHypervisors } from '../../options/own-servers.ts';
import { listMigratingServers } from '../../planner/blocking-servers.ts';
import { whyAllStopped } from '../../planner/exclusions.ts';
import {
  Next,
  type NextDrain,
  nextDrain,
  whyTooManyOutOfService,
} from '../../planner/parallel/parallel-scheduler.ts';
import type { AssignedDrain, ParallelRules } from '../../planner/parallel/parallel-state.ts';
import { type PlannedReboot, whyDrainedAlone } from '../../planner/reboot-plan.ts';
import { budgetStart, type StartLimits } from '../../planner/start-limits.ts';
import { readExclusions } from '../../planner/steps/read-exclusions.ts';
import { holderOf, isRebooting, isRetiring } from '../../tables/holder.ts';
import { holdSource, readHolds } from '../../tables/read-holds.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { withRememberedKinds } from '../../tables/steps/read-kinds.ts';
import { listPendingReboots, listStillLackingFixes, namesWithVerdict } from '../campaign-progress.ts';
import { parallelRulesOf } from '../planning/campaign-rules.ts';
import { readStartLimits } from '../planning/steps/read-start-limits.ts';
import { type EndOfQueue, findTurnsInWindow } from '../turns-in-window.ts';
import { type CampaignNight, readStopRequest } from './campaign-night.ts';

export interface RunningHypervisor {
  /** Id of its run. */
  readonly id: string;
  readonly name: string;
  /** Undefined if it is drained alone. */
  readonly drain: AssignedDrain | undefined;
}

type Interruption =
  | { readonly is: typeof Next.collectEndedRun; readonly name: string }
  | ({ readonly is: typeof Next.stop } & EndOfQueue);

export const START_BATCH = 'batch';

/** Empty hypervisors that start together, or the next hypervisor of a campaign that drains one at a time. */
type Batch = { readonly is: typeof START_BATCH; readonly names: readonly string[] };

/** The next thing that the campaign does. */
export type CampaignDecision = NextDrain | Batch | Interruption;

interface Choice {
  readonly night: CampaignNight;
  readonly batches: readonly (readonly PlannedReboot[])[];
  readonly running: readonly RunningHypervisor[];
  readonly queue: readonly PlannedReboot[];
}

/** Finds an ended run or a request to stop, which must be dealt with before another hypervisor starts. */
export async function findInterruption(
  ctx: CampaignContext,
  scope: StepScope,
  running: readonly RunningHypervisor[],
): Promise<Interruption | undefined> {
  for (const { id, name } of running) if (await scope.hasEnded(id)) return { is: Next.collectEndedRun, name };
  const why = await readStopRequest(ctx, scope);
  return why === null ? undefined : { is: Next.stop, why };
}

export function listStarting(decision: CampaignDecision): readonly string[] {
  if (decision.is === START_BATCH) return decision.names;
  return decision.is === Next.drainInParallel || decision.is === Next.drainAlone ? [decision.name] : [];
}

export async function chooseNext(
  ctx: CampaignContext,
  scope: StepScope,
  choice: Choice,
): Promise<CampaignDecision> {
  const { night, batches, running, queue } = choice;
  const limits = await readStartLimits(ctx, scope, ctx);
  const records = Object.fromEntries(await scope.table(REBOOTS).all());
  const inWindow = findTurnsInWindow(queue, night, { ...limits, records, now: scope.now().getTime() });
  if ('why' in inWindow) return { is: Next.stop, ...inWindow };
  const { turns } = inWindow;

  // A batch of empty hypervisors has limits of its own, so nothing else runs beside it.
  const batch = batches.find((members) => members.includes(turns[0]!)) ?? [turns[0]!];
  const names = batch.filter((member) => turns.includes(member)).map(({ name }) => name);
  if (names.length === 1 && ctx.options.parallel.hypervisors > 1)
    return chooseParallelDrain(ctx, scope, { ...choice, queue: turns }, limits);
  return running.length === 0
    ? { is: START_BATCH, names }
    : { is: Next.wait, why: `${formatList(names, 5)} are next, and start together` };
}

async function chooseParallelDrain(
  ctx: CampaignContext,
  scope: StepScope,
  { night, running, queue: candidates }: Choice,
  { window }: Pick<StartLimits, 'window'>,
): Promise<CampaignDecision> {
  const first = candidates[0]!.name;
  const exclusions = await readExclusions(ctx, scope);
  const whyBreakerOpen = whyAllStopped(exclusions);
  if (whyBreakerOpen !== undefined) return { is: Next.stop, why: whyBreakerOpen };

  const announcedRestarts = byNotice(night.plan.order.flatMap(({ restarts = [] }) => restarts));
  const consents = candidates.flatMap((planned) => Object.entries(planned.consents ?? {}));
  const agreed = { ...announcedRestarts, ...Object.fromEntries(consents) };
  const toUnpause = candidates.flatMap(({ unpauses = [] }) => unpauses.map(({ id }) => id));
  const { stubborn: serversThatKeepFailing } = night.plan;
  const erased = candidates.flatMap(({ name, reinstallSeconds }) => (reinstallSeconds ? name : []));
  const rules = parallelRulesOf(ctx, serversThatKeepFailing, { agreed, toUnpause, erased });
  const whyFull = whyZonesAndRacksAreFull(candidates, { night, running, rules });
  if (whyFull !== undefined) return { is: Next.wait, why: `${first} is next, but ${whyFull}` };

  const fleet = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  // A drain that cannot run in parallel waits until the others have ended.
  const drainAloneOrWait = (why: string): NextDrain =>
    running.length === 0 ? { is: Next.drainAlone, name: first, why } : { is: Next.wait, why };
  const parallel = await findParallelCandidates(ctx, scope, { candidates, fleet });
  if (parallel.kind === 'first-goes-alone') return drainAloneOrWait(parallel.why);

  const budgetsSince = budgetStart(window, scope.now().getTime());
  const attempted = Object.entries(exclusions.records).flatMap(([name, { at }]) =>
    at >= budgetsSince ? [name] : [],
  );
  const state = { ...(await readProgress(ctx, scope, { night, running })), attempted };
  return chooseAndAskPlacement(ctx, fleet, (fleetWithTargets) =>
    nextDrain(parallel.names, { ...state, fleet: fleetWithTargets }, rules),
  );
}

/** What the scheduler needs to know about the drains of this run. */
async function readProgress(
  { options }: CampaignContext,
  scope: StepScope,
  { night, running }: Pick<Choice, 'night' | 'running'>,
) {
  const pending = [...listPendingReboots(night), ...listStillLackingFixes(night), ...options.avoid];
  return {
    underWay: running.flatMap(({ drain }) => drain ?? []),
    failed: namesWithVerdict(night.outcomes, Verdict.failed),
    pending: new Set(pending),
    avoided: await readAvoidedTargets(scope, pending),
  };
}

type ParallelCandidates =
  | { readonly kind: 'parallel'; readonly names: readonly [string, ...string[]] }
  | { readonly kind: 'first-goes-alone'; readonly why: string };

/** Returns those of the candidates that may be drained beside others. */
async function findParallelCandidates(
  ctx: CampaignContext,
  scope: StepScope,
  { candidates, fleet }: { readonly candidates: readonly PlannedReboot[]; readonly fleet: Fleet },
): Promise<ParallelCandidates> {
  const first = candidates[0]?.name;
  const alone = (why: string) => ({ kind: 'first-goes-alone', why }) as const;
  const busyHypervisor = await findOtherDrain(ctx, scope, fleet);
  if (busyHypervisor !== undefined) return alone(`another run is working on ${busyHypervisor}`);

  // Nothing overtakes a hypervisor that has to go alone, because the drains behind it may depend on its reboot.
  const reasons = candidates.map(whyDrainedAlone);
  if (reasons[0] !== undefined) return alone(reasons[0]);
  const aloneIndex = reasons.findIndex((why) => why !== undefined);
  const ahead = aloneIndex === -1 ? candidates : candidates.slice(0, aloneIndex);

  // A hypervisor that Nightshift itself runs on is never drained in parallel with others.
  const own = findOwnHypervisors(fleet, ctx.options);
  const [head, ...rest] = ahead.map(({ name }) => name).filter((name) => !own.has(name));
  return head === undefined
    ? alone(`Nightshift itself runs on ${first}`)
    : { kind: 'parallel', names: [head, ...rest] };
}

/** Why the limits for zones and racks let none of these start. The plan knows that without asking the cloud. */
function whyZonesAndRacksAreFull(
  candidates: readonly PlannedReboot[],
  { night, running, rules }: Pick<Choice, 'night' | 'running'> & { readonly rules: ParallelRules },
): string | undefined {
  if (running.length === 0) return undefined;
  const domains = new Map(night.plan.order.map((planned) => [planned.name, planned.domains]));
  const domainsOfOutages = running.map(({ name }) => domains.get(name) ?? []);
  const refusals = candidates.map(({ name }) =>
    whyTooManyOutOfService(domains.get(name) ?? [], domainsOfOutages, rules),
  );
  return refusals.every((why) => why !== undefined) ? refusals[0] : undefined;
}

/** Asks Placement only about the servers of the chosen hypervisor, and chooses again if the answer rules out targets. */
async function chooseAndAskPlacement(
  { cloud }: CampaignContext,
  initial: Fleet,
  choose: (fleet: Fleet) => NextDrain,
): Promise<NextDrain> {
  const asked = new Set<string>();
  for (let fleet = initial; ;) {
    const next = choose(fleet);
    if (next.is !== Next.drainInParallel || asked.has(next.name)) return next;
    asked.add(next.name);
    const fleetWithTargets = await withCandidates(cloud, fleet, ({ hypervisor }) => hypervisor === next.name);
    if (fleetWithTargets === fleet) return next;
    fleet = fleetWithTargets;
  }
}

/** Finds a hypervisor that a run outside this campaign is draining or rebooting. Where its servers go is unknown. */
async function findOtherDrain(
  ctx: CampaignContext,
  scope: StepScope,
  fleet: Fleet,
): Promise<string | undefined> {
  const holds = await readHolds(holdSource(scope), fleet.hypervisors);
  // A drain on demand that waits for its turn has disabled nothing yet, but goes before our next hypervisor.
  for (const [name, { state, from }] of Object.entries(holds.maintenances))
    if (state === 'draining' && from === null) return name;

  for (const { name, disabled } of fleet.hypervisors) {
    const holder = holderOf({ name, disabled }, holds);
    if (holder?.run === undefined || holder.kind === 'wait') continue;
    if (isInTree(holder.run, ctx.runId) || holds.ended.includes(holder.run)) continue;
    const servers = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
    // The servers of a retiring hypervisor may wait there for months.
    const hasMovesLeft = !isRetiring(holder) && listMigratingServers(servers, ctx.options).length > 0;
    const isMoving = hasMovesLeft || servers.some(({ task }) => task !== undefined);
    if (isMoving || isRebooting(holder)) return name;
  }
  return undefined;
}
