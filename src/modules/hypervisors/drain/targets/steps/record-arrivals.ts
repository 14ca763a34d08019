/** Remembers between runs which targets live migrations have failed to reach. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Migration } from '../../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../../openstack/fleet/host-kinds.ts';
import { lacksAnyFeature } from '../../../../openstack/fleet/migration-compatibility.ts';
import { openBreaker } from '../../../harm/breakers/steps/change-breakers.ts';
import { readStoppedTargets } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { findHostsOfTrial, weighFailedMoves } from '../../../harm/doubts/failed-moves.ts';
import { readStopAlarm } from '../../../harm/incidents/steps/read-alarm.ts';
import { isOnTrial } from '../../../harm/trial/stage.ts';
import { stageOn } from '../../../harm/trial/watched-boots.ts';
import { describeUpdate, mayBringQemu } from '../../../names/update.ts';
import { CLAIMS, keepClaimsAt } from '../../../tables/claims.ts';
import { FAILED_ARRIVALS, type FailedArrivals } from '../../../tables/failed-arrivals.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { MAINTENANCES } from '../../../tables/maintenances.ts';
import { nightOf } from '../../../tables/nights.ts';
import { updateOf } from '../../../tables/reboot-need.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { readPlannedOutages } from '../../../tables/steps/read-planned-outages.ts';
import { readUnrepaired } from '../../../tables/steps/read-unrepaired.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { readFailedDepartures } from '../../failed-migrations/steps/record-departures.ts';
import { type TargetSettings } from '../../migrate-settings.ts';
import type { Guest } from '../../steps/guest.ts';
import { type AvoidedTargets, type Bars } from '../avoided-targets.ts';
import {
  failingTargetMail,
  hasFailedAfterStart,
  isRefusal,
  keepsFailing,
  withFailedArrival,
} from '../failing-targets.ts';
import { listOutagesAhead, type OutageAhead } from '../outage-targets.ts';
import { findTrialTargets, hasLeftUpdateOf } from '../trial-targets.ts';
import { bindLostFeatures, hasAcceptedCpuLoss } from './bind-lost-features.ts';
import { readConfirmedTies } from './confirm-host-types.ts';

/** The hypervisors that are currently avoided as targets. */
export async function readFailingTargets({
  table,
  now,
}: Pick<StepScope, 'table' | 'now'>): Promise<string[]> {
  const rows = await table(FAILED_ARRIVALS).all();
  return [...rows]
    .filter(([, failures]) => keepsFailing(failures, now().getTime()))
    .map(([target]) => target);
}

/**
 * The last choices are the hypervisors that migrations fail to reach, that have lost a server, or that are beyond a ring. Late
 * choices are those of `pending` that a server has failed to leave. Those are nearly empty, so Nova's scheduler
 * would fill them again. The hosts of a planned outage are late choices too, where `wouldStrand` does not bar them.
 */
export async function readAvoidedTargets(
  scope: Pick<StepScope, 'table' | 'now'>,
  pending: readonly string[],
  drain: Pick<TargetSettings, 'mayUseStoppedImage' | 'backAt'> = {},
): Promise<AvoidedTargets> {
  const failedSources = Object.values(await readFailedDepartures(scope)).map(({ from }) => from);
  const lost = [...(await scope.table(LOST_SERVERS).all()).values()];
  const machines = await readMachines(scope);
  const blamedTargets = lost
    .filter(({ isBlamed, work }) => isBlamed && work === 'moved')
    .filter((loss) => !hasLeftUpdateOf(loss, machines[loss.hypervisor]?.boot))
    .map(({ hypervisor }) => hypervisor);
  const { awaitingGuests, beyondRing } = findTrialTargets(machines, scope.now().getTime());
  const lastChoices = [...(await readFailingTargets(scope)), ...blamedTargets, ...beyondRing];
  return {
    awaitingGuests,
    keepingQemu: await readKeepingQemu(scope),
    lastChoices,
    lateChoices: [
      ...failedSources.filter((name) => pending.includes(name)),
      ...(await readPlannedOutages(scope)).keys(),
    ],
    ...(await readBars(scope, drain)),
    outages: await readOutagesAhead(scope, drain),
    ...(await readConfirmedTies(scope)),
  };
}

export async function readBars(
  scope: Pick<StepScope, 'table' | 'now'>,
  drain: Pick<TargetSettings, 'mayUseStoppedImage'> = {},
): Promise<Bars> {
  const claims = keepClaimsAt(Object.fromEntries(await scope.table(CLAIMS).all()), scope.now().getTime());
  return {
    stoppedKernels: await readStoppedTargets(scope, drain),
    unrepaired: await readUnrepaired(scope),
    ...(claims && { claims }),
  };
}

export async function readOutagesAhead(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  { backAt }: Pick<TargetSettings, 'backAt'>,
): Promise<OutageAhead[] | undefined> {
  const outages = listOutagesAhead([...(await table(MAINTENANCES).all()).values()], now().getTime(), backAt);
  return outages.length === 0 ? undefined : outages;
}

/** Systems are known only at a site that reinstalls. Elsewhere, all hypervisors get the same QEMU sooner or later. */
async function readKeepingQemu({ table }: Pick<StepScope, 'table'>): Promise<string[] | undefined> {
  const names = [...(await table(LAST_SEEN).all())].flatMap(([name, { system, answer }]) =>
    system !== undefined && answer?.need === 'yes' && !mayBringQemu(updateOf(answer)) ? name : [],
  );
  return names.length === 0 ? undefined : names;
}

interface Attempts {
  readonly guest: Guest;
  readonly migrations: readonly Migration[];
  /** Undefined if the guest has stayed. */
  readonly arrivedOn: string | undefined;
}

/** Records those of the guest's `migrations` that failed, against a lost CPU feature, an update or their target. */
export async function recordFailedArrivals(
  ctx: Context<unknown>,
  { guest, migrations, arrivedOn }: Attempts,
  scope: StepScope,
): Promise<void> {
  const { id, name, failedTo = [] } = guest;
  const [first] = migrations;
  if (first !== undefined && isRefusal(first) && guest.target !== null)
    await explainRefusal(ctx, scope, { from: first.from, to: guest.target });
  const failures = migrations.filter(hasFailedAfterStart);
  if (failures.length === 0) return;
  const { hypervisors } = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  // If the server has failed to reach several targets, the cause is more likely the server or its source.
  const isTargetSuspect = new Set([...failedTo, ...failures.map(({ to }) => to)]).size === 1;
  const table = scope.table(FAILED_ARRIVALS);
  const now = scope.now().getTime();
  for (const { uuid, from, to } of failures) {
    const [source, target, other] = [from, to, arrivedOn].map((wanted) =>
      hypervisors.find((host) => host.name === wanted),
    );
    if (source === undefined || target === undefined) continue;
    const before = (await table.get(to)) ?? [];
    const isExplained = await bindLostFeatures(ctx, scope, {
      source,
      target,
      hypervisors,
      failures: before.length + 1,
    });
    if (isExplained || !isTargetSuspect) continue;
    const isComparable = other && kindOf(other) === kindOf(target) && !lacksAnyFeature(source, target);
    const after = withFailedArrival(before, {
      migration: uuid,
      server: { id, name },
      from,
      at: now,
      hasStayed: arrivedOn === undefined || undefined,
      reached: isComparable ? arrivedOn : undefined,
    });
    table.set(to, after);
    await accuse(ctx, scope, { to, before, after });
  }
}

/** Where Nova compares CPUs, it refuses a planned target that has lost a feature, and no migration starts. */
async function explainRefusal(
  ctx: Context<unknown>,
  scope: StepScope,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  if (!(await hasAcceptedCpuLoss(ctx, scope, to))) return;
  const { hypervisors } = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  const [source, target] = [from, to].map((wanted) => hypervisors.find((host) => host.name === wanted));
  if (source && target) await bindLostFeatures(ctx, scope, { source, target, hypervisors, failures: 1 });
}

/** Stops the update of the target, or else tells operators when the target begins to be avoided. */
async function accuse(
  ctx: Context<unknown>,
  scope: StepScope,
  { to, before, after }: { to: string; before: FailedArrivals; after: FailedArrivals },
): Promise<void> {
  const now = scope.now().getTime();
  const machines = await readMachines(scope);
  const onTrial = isOnTrial(stageOn(to, machines, now)) ? machines[to]?.boot : undefined;
  const stop =
    onTrial &&
    weighFailedMoves(to, {
      failures: await scope.table(FAILED_ARRIVALS).all(),
      moves: [...(await scope.table(SERVER_MOVES).all()).values()].flat(),
      breakers: await scope.table(BREAKERS).all(),
      machines,
      now,
    });
  if (stop !== undefined) return stopUpdate(ctx, scope, stop);
  if (keepsFailing(before, now) || !keepsFailing(after, now)) return;
  scope.log.warn(`live migrations to ${to} keep failing, so other targets are preferred from now on`);
  if (ctx.operators.length === 0) return;
  const mail = failingTargetMail(ctx, to, after, onTrial && describeUpdate(onTrial));
  // A target that takes only some servers begins to fail again after each arrival.
  scope.mail(`failing ${to}`, { ...mail, id: `failing.${to}.${nightOf(now, ctx.zone)}` });
}

async function stopUpdate(
  ctx: Context<unknown>,
  scope: StepScope,
  { breaker, why }: { readonly breaker: string; readonly why: string },
): Promise<void> {
  const before = await scope.table(BREAKERS).get(breaker);
  scope.log.warn(`${why}, so it is stopped`);
  await openBreaker(scope, breaker, { why, run: ctx.runId });
  if (before?.state === 'open' || ctx.operators.length === 0) return;
  // Drains that stop the update at the same moment send one mail.
  const id = `stop.${breaker.replaceAll(/\W+/g, '-')}.${before?.closedAt ?? before?.since ?? 0}`;
  const alarm = await readStopAlarm(ctx, scope, breaker, 'live migrations fail with it');
  scope.mail('stop', { ...alarm, id });
}

/** After a failure on a host with an update on trial, only a host without that update can show what is at fault. */
export async function readHostsOfSameTrial(
  scope: Pick<StepScope, 'table' | 'now'>,
  tried: readonly string[],
): Promise<string[]> {
  if (tried.length === 0) return [];
  const machines = await readMachines(scope);
  return tried.flatMap((name) => [...findHostsOfTrial(name, machines, scope.now().getTime()).keys()]);
}

/** A server has arrived, so the target works. */
export function recordArrival({ table }: Pick<StepScope, 'table'>, target: string): void {
  table(FAILED_ARRIVALS).delete(target);
}
