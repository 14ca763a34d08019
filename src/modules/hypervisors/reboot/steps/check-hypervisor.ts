/** Last check of a hypervisor before anything is done to it, to confirm that the plan still holds. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { type Agreements, byNotice, decideDrain, withGroupTies } from '../../drain/drain-policy.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, loadReason, type Reason } from '../../names/reason.ts';
import type { DetectedRole } from '../../names/roles.ts';
import { Verdict } from '../../names/verdict.ts';
import { longestBootTimeout } from '../../options/boot-timeout.ts';
import { roomRules } from '../../options/capacity-options.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { type Exclusions, whyAllStopped } from '../../state/exclusions.ts';
import { findNeedAgain } from '../../state/steps/find-need.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import { readPendingReboots } from '../../state/steps/read-needs.ts';
import { expectsNewKernel, type KnownNeed } from '../../tables/reboot-need.ts';
import { mayInstallFirst } from '../../update/install-order.ts';
import { checkDrain } from '../plan/check-drain.ts';
import { predictSeconds } from '../plan/prediction.ts';
import { type LastResort, type PlannedReboot, serversToNotify } from '../plan/reboot-plan.ts';
import { readInputForOne } from './read-input-for-one.ts';
import { readLastResort } from './read-last-resort.ts';
import { checkReadiness } from './readiness.ts';
import type { RebootWork } from './reboot-work.ts';

/** State of a hypervisor before its reboot, needed to verify the reboot afterwards. */
export type RebootBaseline = {
  readonly bootId: string;
  /** The kernel that will boot. */
  readonly next: string;
  readonly serviceId: string;
  /** Binaries of the network agents that are alive on it. Absent in journals of older versions. */
  readonly agents?: readonly string[];
  readonly why: string;
  /** Number of its servers in ERROR. */
  readonly errors: number;
  /** Estimated duration of its drain. */
  readonly drainSeconds: number;
  /** Number of running guests that must move first. */
  readonly guests: number;
  /** Predicted duration of its reboot, 90th percentile. Absent in journals of older versions. */
  readonly backSeconds?: number;
  /** The reboot installs firmware. */
  readonly firmware?: true;
  readonly roles?: readonly DetectedRole[];
  /** Servers of other hypervisors have to move before its drain. */
  readonly makesRoom?: true;
  /** The update may come before the shutdowns. Absent in journals of older versions, whose runs keep their order. */
  readonly mayInstallFirst?: boolean;
  /** The update will replace the kernel `next`. */
  readonly expectsNewKernel?: true;
};

export interface ReadyToDrain {
  readonly kind: 'ready';
  readonly checkedAt: Date;
  readonly before: RebootBaseline;
  readonly agreed: Agreements | undefined;
  /** The hypervisors that are still to be drained. */
  readonly avoid: readonly string[];
}

/** Servers that cannot be moved must end first, or their owners must agree to a stop. */
export interface MustWait extends WaitFacts {
  readonly kind: 'must-wait';
  readonly checkedAt: Date;
}

export type HypervisorCheck =
  | ReadyToDrain
  | MustWait
  | { readonly kind: 'no-reboot-needed'; readonly why: string }
  | {
      readonly kind: 'obstructed';
      readonly unnotified?: readonly string[];
      readonly obstacle: Reason<ObstacleCode>;
    };

type WaitFacts = {
  readonly why: string;
  /** Why the hypervisor needs a reboot. */
  readonly need: string;
  /** Absent in journals of older versions. */
  readonly before?: Pick<RebootBaseline, 'bootId' | 'next' | 'errors'>;
};

/**
 * The result of the step. `go` says whether the drain may start now, not at all, or after a wait for servers that
 * cannot be moved. Journals store it, so its shape must not change.
 */
type StoredCheck =
  | {
      readonly go: true;
      readonly before: RebootBaseline;
      readonly agreed?: Agreements;
      readonly avoid?: readonly string[];
    }
  | {
      readonly go: false;
      readonly verdict: (typeof Verdict)['notStarted' | 'notNeeded'];
      readonly why: string;
      readonly code?: 'no-room';
      /** The ids of the servers whose owners have to be notified first. */
      readonly unnotified?: readonly string[];
    }
  | ({ readonly go: 'waits' } & WaitFacts);

const CHECK_TIMEOUT_MS = 5 * 60_000;
/** Age up to which a check need not be repeated. */
const FRESH_MS = 60_000;

/**
 * Checks on fresh data that this hypervisor may still be drained, because earlier drains have changed the cloud. That
 * this run has disabled the hypervisor is no obstacle.
 */
export async function checkHypervisor(
  work: RebootWork,
  { key = `look at ${work.name}`, agreed }: { readonly key?: string; readonly agreed?: Agreements } = {},
): Promise<HypervisorCheck> {
  const { ctx } = work;
  const label = `Check whether ${work.name} can be rebooted`;
  const options = { effect: 'read', timeoutMs: CHECK_TIMEOUT_MS, label } as const;
  const step = await tryStep(() => ctx.step(key, options, (scope) => examineHypervisor(work, scope, agreed)));
  if (!step.ok)
    return {
      kind: 'obstructed',
      obstacle: asReason(
        'step-failed',
        joinClauses('the hypervisor could not be checked', step.error.message),
      ),
    };

  return fromStoredCheck(work, step.value, agreed);
}

function fromStoredCheck(
  { ctx }: RebootWork,
  stored: StoredCheck,
  agreed: Agreements | undefined,
): HypervisorCheck {
  if (stored.go === true) {
    const { before, avoid = ctx.options.avoid } = stored;
    return { kind: 'ready', checkedAt: ctx.now(), before, agreed: stored.agreed ?? agreed, avoid };
  }
  if (stored.go === 'waits')
    return ctx.options.wait
      ? { ...stored, kind: 'must-wait', checkedAt: ctx.now() }
      : { kind: 'obstructed', obstacle: loadReason(stored) };
  return stored.verdict === Verdict.notNeeded
    ? { kind: 'no-reboot-needed', why: stored.why }
    : { kind: 'obstructed', obstacle: loadReason(stored), unnotified: stored.unnotified };
}

/**
 * Returns why an earlier check no longer holds, or undefined if it does. Call it in the first step that changes
 * anything, because the run may have waited for its turn or for the end of a freeze.
 */
export async function whyChangedSince(
  work: RebootWork,
  check: ReadyToDrain | MustWait,
  scope: StepScope,
): Promise<string | undefined> {
  if (scope.now().getTime() - check.checkedAt.getTime() < FRESH_MS) return undefined;
  const current = await examineHypervisor(work, scope);
  if (current.go === false) return current.why;
  if (current.go === 'waits' && check.kind === 'ready') return current.why;
  const isSameBoot = check.before === undefined || check.before.bootId === current.before?.bootId;
  return isSameBoot ? undefined : 'the host has rebooted since it was checked';
}

async function examineHypervisor(
  work: RebootWork,
  scope: StepScope,
  earlierAgreements?: Agreements,
): Promise<StoredCheck> {
  const { ctx, name } = work;
  const settings = ctx.options;
  const reported = await findNeedAgain(ctx, name, scope);
  const need = await checkReadiness(ctx, scope, { name, need: reported, settings });
  if (need.need === 'no') return { go: false, verdict: Verdict.notNeeded, why: need.why };

  const fleet = await ctx.cloud.trackedFleet([name]);
  const exclusions = await relevantExclusions(ctx, scope);
  const allStopped = whyAllStopped(exclusions);
  if (allStopped !== undefined) return notStarted(allStopped);

  const agreed = earlierAgreements && withoutMovable(earlierAgreements, fleet, ctx.options);
  const room = await readRoomRules(work, scope);
  const lastResort = await readAnnounced(work, scope, fleet);
  const subject = { name, need, fleet, exclusions, armed: ctx.armed, agreed, lastResort, ...room };
  const turn = checkDrain(await readInputForOne(ctx, subject, scope));

  const errors = fleet.servers.filter(
    ({ hypervisor, status }) => hypervisor === name && status === 'ERROR',
  ).length;
  if (turn.kind === 'must-wait') {
    const before = need.need === 'yes' ? { bootId: need.bootId, next: need.next, errors } : undefined;
    return { go: 'waits', why: turn.why, need: need.why, before };
  }
  if (turn.kind === 'obstructed')
    return {
      ...notStarted(turn.why),
      unnotified: serversToNotify(turn),
      code: turn.lacksRoom ? 'no-room' : undefined,
    };
  if (need.need === 'unclear') return notStarted(need.why);

  const planned = turn.reboot;
  return {
    go: true,
    before: await readBaseline(work, { need, planned, errors, exclusions }),
    agreed: planned.restarts === undefined ? agreed : byNotice(planned.restarts),
    avoid: ctx.options.wait ? room.avoid : undefined,
  };
}

function notStarted(why: string) {
  return { go: false, verdict: Verdict.notStarted, why } as const;
}

/** Where the servers should not go, and how many other servers may move to make room for them. */
async function readRoomRules({ ctx, name }: RebootWork, scope: StepScope) {
  const { assigned, makeRoom, wait: mayWait } = ctx.options;
  // Servers should not move to hypervisors that still need a reboot. A campaign passes those in `avoid`, but a wait
  // ends days after its campaign, so its run reads the current list.
  const pending = mayWait ? (await readPendingReboots(scope)).filter((other) => other !== name) : [];
  const avoid = [...new Set([...ctx.options.avoid, ...pending])];
  // A parallel drain makes only the moves that its campaign has checked.
  const isParallelDrain = assigned !== undefined;
  return { makeRoom: isParallelDrain ? 0 : makeRoom, avoid };
}

interface Examination {
  readonly need: KnownNeed;
  readonly planned: PlannedReboot;
  readonly errors: number;
  readonly exclusions: Exclusions;
}

async function readBaseline(
  work: RebootWork,
  { need, planned, errors, exclusions }: Examination,
): Promise<RebootBaseline> {
  const { ctx, name } = work;
  const { bootId, next, why, firmware, roles } = need;
  const { drainSeconds, guests } = planned;
  const bootOnly = { name, drainSeconds: 0, backSeconds: longestBootTimeout(ctx.options) * 60 };
  return {
    bootId,
    next,
    why,
    errors,
    drainSeconds,
    guests,
    backSeconds: predictSeconds(exclusions.records, bootOnly),
    firmware,
    roles,
    makesRoom: planned.makesRoom === undefined ? undefined : true,
    mayInstallFirst: mayInstallFirst(ctx.options),
    expectsNewKernel: expectsNewKernel(need) || undefined,
    ...(await readServices(work)),
  };
}

/** Undefined unless a campaign has already announced restarts (the last resort) on this hypervisor. */
async function readAnnounced(
  { ctx, name }: RebootWork,
  scope: StepScope,
  fleet: Fleet,
): Promise<LastResort | undefined> {
  const { owners, wait } = ctx.options;
  const servers = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const lastResort = wait ? undefined : await readLastResort(ctx, scope, { owners, servers });
  if (lastResort === undefined || Object.keys(lastResort.statuses).length === 0) return undefined;
  return { ...lastResort, announcedOn: name };
}

/** A server that can be live-migrated by now, for example because it has been unlocked, is not stopped. */
function withoutMovable(agreed: Agreements, fleet: Fleet, settings: RebootSettings): Agreements {
  const policy = withGroupTies(settings, fleet, roomRules(settings).reach);
  const isMovable = (id: string) =>
    fleet.servers.some((server) => server.id === id && decideDrain(server, policy).does === 'live');
  return Object.fromEntries(Object.entries(agreed).filter(([id]) => !isMovable(id)));
}

/** The compute service and the network agents that have to be back after the reboot. */
async function readServices({
  ctx,
  name,
}: RebootWork): Promise<Pick<RebootBaseline, 'serviceId' | 'agents'>> {
  const service = await ctx.cloud.service(name);
  const agents = await ctx.cloud.agents(name);
  return { serviceId: service.id, agents: agents.filter(({ alive }) => alive).map(({ binary }) => binary) };
}

/** Breakers and futile reboots do not apply when a person has named this one hypervisor. */
async function relevantExclusions(ctx: Context<RebootSettings>, scope: StepScope): Promise<Exclusions> {
  const exclusions = await readExclusions(ctx, scope);
  const isStartedByAnotherRun = ctx.trigger.kind === 'run';
  return isStartedByAnotherRun ? exclusions : { ...exclusions, breakers: {}, futileReboots: {} };
}
