/** Reads and stores which members of a cluster are trying a change, and which are waiting for that. */

import { isSameValue } from '../../../common/option-layers.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import type { Json } from '../../../core/engine/job.ts';
import { readMachines } from '../../hypervisors/harm/crashed-machines/steps/watch-machine.ts';
import { ROLL_SERVICES_JOB } from '../../hypervisors/names/jobs.ts';
import { readSiteRules } from '../../hypervisors/options/site-rules.ts';
import { storeControllerForecast } from '../../hypervisors/outlook/forecast/steps/forecast-controllers.ts';
import { listTriedKernels, trialMsOf } from '../../hypervisors/planner/cluster-trial.ts';
import { MEMBER_TRIALS } from '../../hypervisors/tables/controllers.ts';
import { afterAction, type TrialFacts } from '../first-member.ts';
import { LATE_MACHINES } from '../offers.ts';
import { RollOptions, type RollSettings } from '../roll-options.ts';
import {
  type ClusterState,
  listClusterMembers,
  type MachineAction,
  planNextAction,
  planRestart,
  type RollingPlan,
  toClusters,
} from '../rolling.ts';
import { describeFollower } from '../rolling-report.ts';

type Ctx = Context<RollSettings>;

/** Whether the daemon has started this run outside the schedule, only for the machines that are waiting. */
export function isFollowUp({ trigger }: Ctx): boolean {
  return trigger.kind === 'cron' && trigger.instant === undefined;
}

export async function readTrials(ctx: Ctx, scope: StepScope, observed: ClusterState): Promise<TrialFacts> {
  const now = scope.now().getTime();
  const members = await scope.table(MEMBER_TRIALS).all();
  const isAnyWaiting = members.values().some(({ waiting }) => waiting !== undefined);
  return {
    now,
    members,
    trialMs: trialMsOf(readSiteRules(ctx)),
    clusters: toClusters(ctx.options.clusters, observed).map((one) => one.members.map(({ name }) => name)),
    triedKernels: isAnyWaiting ? listTriedKernels(await readMachines(scope), now) : [],
    sources: ctx.options,
  };
}

/** Call it once the machine has recovered from the action. `observed` has what it needs now. */
export async function recordChange(
  ctx: Ctx,
  scope: StepScope,
  action: MachineAction,
  observed: ClusterState,
): Promise<void> {
  const { name } = action;
  const row = afterAction(await readTrials(ctx, scope, observed), action, {
    isLate: (await scope.table(LATE_MACHINES).get(name)) !== undefined,
    runsOldCode: planRestart(observed, name) !== undefined,
    next: planNextAction(observed, name),
  });
  scope.table(MEMBER_TRIALS).set(name, row);
}

/** `plan` is what the run leaves undone. A follower for which the window was too short keeps its place. */
export async function recordFollowers(ctx: Ctx, plan: RollingPlan): Promise<void> {
  const { followers = [], order, waits } = plan;
  const options = { effect: 'read', label: 'Record which machines follow later' } as const;
  await ctx.step('record the followers', options, async (scope) => {
    const rows = scope.table(MEMBER_TRIALS);
    const own = findOwnOptions(ctx);
    // A run with other options, such as `restartsOnly`, may not see what a machine is waiting for.
    const canTellNeedOf = (awaited: Json): boolean => isFollowUp(ctx) || isSameValue(awaited, own);
    for (const name of listClusterMembers(ctx.options.clusters)) {
      const { waiting: earlier, ...row } = (await rows.get(name)) ?? {};
      const follower = followers.find((machine) => machine.name === name);
      const isPostponed = [...order, ...waits].some((machine) => machine.name === name);
      if (follower !== undefined) {
        const waiting = {
          since: earlier?.since ?? scope.now().getTime(),
          kernel: earlier === undefined ? follower.kernel : earlier.kernel,
          trialSince: follower.trial.since,
          options: own,
        };
        rows.set(name, { ...row, waiting });
      } else if (earlier !== undefined && !isPostponed && canTellNeedOf(earlier.options)) rows.set(name, row);
    }
    await storeControllerForecast(ctx, scope);
  });
  for (const follower of followers)
    ctx.note({ subject: `machine ${follower.name}`, verdict: 'waits', why: describeFollower(follower) });
}

/** The options in which this run differs from the configured job. Only this run may have leave to ignore the window. */
function findOwnOptions({ options, optionsOf }: Ctx): Record<string, Json> {
  const configured: Record<string, unknown> =
    RollOptions.safeParse(optionsOf?.(ROLL_SERVICES_JOB)).data ?? {};
  const own = Object.entries(options).filter(
    ([name, value]) => name !== 'outsideWindow' && !isSameValue(value, configured[name]),
  );
  return Object.fromEntries(own) as Record<string, Json>;
}
