/** Records what a hypervisor is like before its drain. For use inside a step. */

import type { StepScope } from '../../../../../core/context.ts';
import { findDoubtedKind } from '../../../harm/breakers/decide-stops.ts';
import { readStopFacts } from '../../../harm/breakers/steps/read-stop-facts.ts';
import { findTrial } from '../../../harm/trial/find-trial.ts';
import { listTriedVersions } from '../../../harm/trial/stage.ts';
import { listPasses } from '../../../harm/trial/watched-boots.ts';
import { longestBootTimeout } from '../../../options/boot-timeout.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import type { Exclusions } from '../../../planner/exclusions.ts';
import { predictSeconds } from '../../../planner/prediction.ts';
import type { PlannedReboot } from '../../../planner/reboot-plan.ts';
import { expectsNewKernel, type KnownNeed, kernelToBoot, updateOf } from '../../../tables/reboot-need.ts';
import { mayInstallFirst } from '../../../updates/install/install-order.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';
import type { ExpectedHost } from '../post-reboot-checks.ts';

/** What the check has found out about a hypervisor. The drain and the verification need it, so journals store it. */
export type RebootBaseline = Pick<
  KnownNeed,
  'bootId' | 'next' | 'brings' | 'why' | 'firmware' | 'roles' | 'goesBack' | 'goesForward' | 'ignoresGrubby'
> &
  Pick<PlannedReboot, 'drainSeconds' | 'guests'> &
  Pick<ExpectedHost, 'serviceId' | 'agents'> & {
    /** Predicted duration of its reboot, 90th percentile. */
    readonly backSeconds?: number;
    /** Set if the hypervisor is erased, and gets a new system. */
    readonly reinstall?: Reinstall | undefined;
    /** Servers of other hypervisors have to move before its drain. */
    readonly makesRoom?: true;
    /** The update may come before the shutdowns. */
    readonly mayInstallFirst?: boolean;
    /** The update will replace the kernel `next`. */
    readonly expectsNewKernel?: true;
    /** The kernel that it is expected to boot. */
    readonly intendedKernel?: string;
    /** No other hypervisor of this kind may try the kernel at the same time. */
    readonly doubtedKind?: string | undefined;
  };

interface Examination {
  readonly need: KnownNeed;
  readonly planned: PlannedReboot;
  readonly exclusions: Exclusions;
}

export async function readBaseline(
  work: RebootWork,
  scope: StepScope,
  { need, planned, exclusions }: Examination,
): Promise<RebootBaseline> {
  const { ctx, name } = work;
  const { bootId, next, why, firmware, roles } = need;
  const { drainSeconds, guests } = planned;
  const bootOnly = { ...planned, drainSeconds: 0, backSeconds: longestBootTimeout(ctx.options) * 60 };
  const facts = await readStopFacts(ctx, scope);
  const trial = findTrial(name, facts.rules, facts.hosts);
  const update = { kernel: kernelToBoot(need), brings: need.brings, trial };
  const tried = listTriedVersions(update, listPasses(exclusions.machines), facts.now);
  return {
    bootId,
    next,
    why,
    drainSeconds,
    guests,
    backSeconds: predictSeconds(exclusions.records, bootOnly),
    firmware,
    roles,
    makesRoom: planned.makesRoom === undefined ? undefined : true,
    goesBack: need.goesBack,
    goesForward: need.goesForward,
    ignoresGrubby: need.ignoresGrubby,
    mayInstallFirst: !need.goesBack && mayInstallFirst(ctx.options),
    expectsNewKernel: expectsNewKernel(need) || undefined,
    intendedKernel: kernelToBoot(need),
    brings: need.brings && { ...need.brings, tried },
    doubtedKind: need.goesBack
      ? undefined
      : findDoubtedKind({ name, ...updateOf(need), isEmpty: guests === 0 }, facts),
    ...(await readServices(work)),
  };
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
