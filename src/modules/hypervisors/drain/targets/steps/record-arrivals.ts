/** Remembers between runs which targets live migrations have failed to reach. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { defineConvertedTable } from '../../../../../core/engine/table-name.ts';
import type { Migration } from '../../../../openstack/fleet/cloud.ts';
import { readStoppedTargets } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { readUnrepaired } from '../../../tables/steps/read-unrepaired.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { readFailedDepartures } from '../../failed-migrations/steps/record-departures.ts';
import type { Guest } from '../../steps/guest.ts';
import type { AvoidedTargets } from '../avoided-targets.ts';
import {
  type FailedArrivals,
  failingTargetMail,
  hasFailedAfterStart,
  keepsFailing,
  withFailedArrival,
} from '../failing-targets.ts';
import { findTrialTargets } from '../trial-targets.ts';
import { bindLostFeatures } from './bind-lost-features.ts';
import { readConfirmedTies } from './confirm-host-types.ts';

/** By target hypervisor. */
const FAILED_ARRIVALS = defineConvertedTable<FailedArrivals>('failed-arrivals', { instants: { at: true } });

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
 * would fill them again.
 */
export async function readAvoidedTargets(
  scope: Pick<StepScope, 'table' | 'now'>,
  pending: readonly string[],
): Promise<AvoidedTargets> {
  const failedSources = Object.values(await readFailedDepartures(scope)).map(({ from }) => from);
  const lost = [...(await scope.table(LOST_SERVERS).all()).values()];
  const blamedTargets = lost
    .filter(({ isBlamed, work }) => isBlamed && work === 'moved')
    .map(({ hypervisor }) => hypervisor);
  const { awaitingGuests, beyondRing } = findTrialTargets(await readMachines(scope), scope.now().getTime());
  const lastChoices = [...(await readFailingTargets(scope)), ...blamedTargets, ...beyondRing];
  return {
    awaitingGuests,
    lastChoices,
    lateChoices: failedSources.filter((name) => pending.includes(name)),
    stoppedKernels: await readStoppedTargets(scope),
    unrepaired: await readUnrepaired(scope),
    ...(await readConfirmedTies(scope)),
  };
}

interface Attempts {
  readonly guest: Guest;
  readonly migrations: readonly Migration[];
  readonly hasLeft: boolean;
}

/** Records those of the guest's `migrations` that failed, and tells operators when a target begins to be avoided. */
export async function recordFailedArrivals(
  ctx: Context<unknown>,
  { guest: { id, name, failedTo = [] }, migrations, hasLeft }: Attempts,
  scope: Pick<StepScope, 'table' | 'now' | 'log' | 'mail'>,
): Promise<void> {
  const failures = migrations.filter(hasFailedAfterStart);
  if (failures.length === 0) return;
  const { hypervisors } = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  // If the server has failed to reach several targets, the cause is more likely the server or its source.
  const isTargetSuspect = new Set([...failedTo, ...failures.map(({ to }) => to)]).size === 1;
  const table = scope.table(FAILED_ARRIVALS);
  const now = scope.now().getTime();
  for (const { uuid, from, to } of failures) {
    const before = (await table.get(to)) ?? [];
    const [source, target] = [from, to].map((wanted) => hypervisors.find((host) => host.name === wanted));
    if (source === undefined || target === undefined) continue;
    const isExplained = await bindLostFeatures(ctx, scope, {
      source,
      target,
      hypervisors,
      failures: before.length + 1,
    });
    if (isExplained || !isTargetSuspect) continue;
    const after = withFailedArrival(before, {
      migration: uuid,
      server: { id, name },
      from,
      at: now,
      hasStayed: hasLeft ? undefined : true,
    });
    table.set(to, after);
    if (keepsFailing(before, now) || !keepsFailing(after, now)) continue;
    scope.log.warn(`live migrations to ${to} keep failing, so other targets are preferred from now on`);
    if (ctx.operators.length > 0) scope.mail(`failing ${to}`, failingTargetMail(ctx, to, after));
  }
}

/** A server has arrived, so the target works. */
export function recordArrival({ table }: Pick<StepScope, 'table'>, target: string): void {
  table(FAILED_ARRIVALS).delete(target);
}
