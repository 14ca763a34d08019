/** The plan of a rolling update, from the machines, claims and earlier runs. Changes nothing. */

import type { Context, StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { whyStillFailing } from '../../hypervisors/reboot/steps/controllers/verify-controller.ts';
import { CLAIMS, whyClaimed } from '../../hypervisors/tables/claims.ts';
import { selectedSnapshot } from '../../hypervisors/updates/snapshots/package-snapshot.ts';
import { queueMembers } from '../first-member.ts';
import { planOffers } from '../offers.ts';
import { describeSnapshots } from '../package-snapshots.ts';
import type { RollSettings } from '../roll-options.ts';
import {
  type ClusterState,
  hasFingerprint,
  listClusterMembers,
  type MachineAction,
  planRolling,
  type RollingPlan,
} from '../rolling.ts';
import { checkMemberNeeds } from './check-member-needs.ts';
import { inspectClusters } from './inspect-clusters.ts';
import { inspectSnapshots, whyNoPackages } from './inspect-packages.ts';
import { inspectLateMachines, type Lateness } from './late-machines.ts';
import { isFollowUp, readTrials } from './member-trials.ts';

type Ctx = Context<RollSettings>;

export type ServicePlan = RollingPlan & Lateness;

/** The fingerprints of actions that did not help. The key is `MACHINE ACT`. */
export const FUTILE_ACTIONS = defineTable<string>('restarts-in-vain');

/** `offered` names the machines for which this run has already run the `before` commands (see offers.ts). */
export async function planServices(
  ctx: Ctx,
  scope: StepScope,
  offered: readonly string[] = [],
): Promise<{ readonly plan: ServicePlan; readonly observed: ClusterState }> {
  const { clusters, snapshot } = ctx.options;
  // Inspect late machines before the clusters, so that the plan includes any restarts that their new packages require.
  const { late, caughtUp } = await inspectLateMachines(ctx, scope);
  const machines = listClusterMembers(clusters);
  const notOffered = machines.filter((name) => !offered.includes(name));
  const toOffer = await lackingSnapshot(ctx, scope, notOffered);
  const [health, locked] = await Promise.all([inspectClusters(ctx, scope), inspectSnapshots(ctx, scope)]);
  const observed = await checkMemberNeeds(ctx, scope, health, machines);
  const earlierFailure = await whyStillFailing(ctx, scope, machines);
  // A late machine is offered the wanted snapshot even if it is on it, in case another one was selected for it.
  const toOfferAgain = late.flatMap(({ name }) =>
    offered.includes(name) || toOffer.includes(name) ? [] : name,
  );
  const updatable = [...toOffer, ...toOfferAgain].filter((name) => !observed.needs[name]?.goesBack);
  const offers = planOffers(ctx.options, updatable, { locked, late });
  const futileActions = await scope.table(FUTILE_ACTIONS).all();
  const whyMachineClaimed = await readClaims(ctx, scope);
  const whyHeld = (action: MachineAction) => {
    const { name, act, why } = action;
    const wasFutile = hasFingerprint(action, futileActions.get(`${name} ${act}`));
    const futile = wasFutile
      ? `${why}. The last ${act} did not fix this, so the machine needs manual attention`
      : undefined;
    const { needs, obstacle } = observed.needs[name]!;
    const afterFailure = act === 'reboot' ? earlierFailure : undefined;
    return whyMachineClaimed(name) ?? futile ?? afterFailure ?? (act === needs ? obstacle : undefined);
  };
  const queue = queueMembers(await readTrials(ctx, scope, observed), isFollowUp(ctx));
  const plan = planRolling(clusters, observed, whyHeld, { ...offers, late, queue });
  return {
    observed,
    plan: { ...plan, late, caughtUp, snapshots: describeSnapshots(clusters, locked, snapshot) },
  };
}

/** Returns the machines that lack the packages of the selected snapshot, or all machines if no snapshot is selected. */
async function lackingSnapshot(
  ctx: Ctx,
  scope: StepScope,
  names: readonly string[],
): Promise<readonly string[]> {
  const snapshot = selectedSnapshot(ctx.options);
  if (snapshot === undefined) return names;
  const reasons = await Promise.all(names.map((name) => whyNoPackages(ctx, { name, snapshot }, scope)));
  return names.filter((_, i) => reasons[i] !== undefined);
}

export async function readClaims(
  { zone = 'UTC' }: Ctx,
  { table, now }: StepScope,
): Promise<(name: string) => string | undefined> {
  const claims = Object.fromEntries(await table(CLAIMS).all());
  return (name) => whyClaimed(claims, name, { now: now().getTime(), zone });
}
