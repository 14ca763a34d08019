/** Remembers between runs which servers a drain could not live-migrate. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { defineConvertedTable } from '../../../../../core/engine/table-name.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { isSourceClaimRefused } from '../../../../openstack/fleet/above-capacity.ts';
import { BROKEN_MIGRATION } from '../../../harm/breakers/causes.ts';
import { isMigrationBroken } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { isMigrationFailure, type ObstacleCode, type RepeatedFailureCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import {
  type FailedDeparture,
  type FailedDepartures,
  type UnreachableService,
} from '../../../tables/failed-departures.ts';
import { readMigrationsOfDrain } from '../../migration/steps/move-status.ts';
import type { Guest, GuestMove } from '../../steps/guest.ts';
import {
  findRepeatedFailure,
  findServiceOutage,
  isRecent,
  outageObstacle,
  withFailedDeparture,
} from '../failed-departures.ts';

/** By server id. */
export const FAILED_DEPARTURES = defineConvertedTable<FailedDeparture>('failed-departures', {
  instants: { at: true, firstAt: true },
});

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function readFailedDepartures({ table, now }: Scope): Promise<FailedDepartures> {
  const rows = await table(FAILED_DEPARTURES).all();
  return Object.fromEntries([...rows].filter(([, failed]) => isRecent(failed, now().getTime())));
}

/** What is known about the cause of a failed migration. Journals store these values. */
type Cause =
  | RepeatedFailureCode
  | UnreachableService
  | typeof BROKEN_MIGRATION
  | typeof NO_KNOWN_CAUSE
  | typeof SOURCE_IN_EARLIER_RELEASES;

const NO_KNOWN_CAUSE = null;
const SOURCE_IN_EARLIER_RELEASES = 'source';

/** Returns the obstacle for a guest that did not leave. A failed migration counts against it, unless all migrations fail. */
export async function recordFailedDeparture(
  ctx: Context<unknown>,
  { guest, from, key }: GuestMove,
  { why, code }: { readonly why: string; readonly code: string | undefined },
): Promise<Reason<ObstacleCode>> {
  if (!isMigrationFailure(code)) {
    const outage = findServiceOutage(why);
    return outage === undefined ? asReason('drain-stopped', why) : outageObstacle(why, outage);
  }
  const label = `Record why ${guest.name} could not be migrated`;
  const recorded = await tryStep(() =>
    ctx.step<Cause>(`remember the server after ${key}`, { effect: 'read', label }, async (scope) => {
      if (await isMigrationBroken(scope)) return BROKEN_MIGRATION;
      const message = await ctx.cloud.whyMigrationFailed(guest.id);
      const failed = withFailedDeparture(await readFailedDepartures(scope), guest.id, {
        from,
        at: scope.now().getTime(),
        message,
        isSourceAtFault: isSourceClaimRefused(message) || undefined,
        outage: findServiceOutage(message),
        targets: (await readMigrationsOfDrain(ctx, guest)).flatMap(({ to }) => to ?? []),
      });
      scope.table(FAILED_DEPARTURES).set(guest.id, failed);
      return failed.outage ?? findRepeatedFailure(failed) ?? NO_KNOWN_CAUSE;
    }),
  );
  return toObstacle(recorded.ok ? recorded.value : NO_KNOWN_CAUSE, guest, { why, code });
}

function toObstacle(
  cause: Cause,
  guest: Guest,
  { why, code }: { readonly why: string; readonly code: ObstacleCode },
): Reason<ObstacleCode> {
  if (cause === NO_KNOWN_CAUSE) return asReason(code, why);
  if (cause === BROKEN_MIGRATION || cause === SOURCE_IN_EARLIER_RELEASES)
    return asReason('drain-stopped', why);
  if (cause === 'Cinder' || cause === 'Neutron') return outageObstacle(why, cause);
  const consequence = `it has failed on an earlier night too, so campaigns now treat ${guest.name} as a server that cannot be moved, and try it once a night`;
  return asReason(cause, joinClauses(why, consequence));
}

/**
 * The running guests of a hypervisor, each with the targets that it did not reach in earlier drains if it is to be
 * migrated again. Deletes the records of servers that no longer run there, and those that are too old.
 */
export async function withFailedTargets(
  { table, now }: Scope,
  hypervisor: string,
  guests: readonly Guest[],
): Promise<Guest[]> {
  const rows = table(FAILED_DEPARTURES);
  const targets = new Map<string, readonly string[]>();
  for (const [id, failed] of await rows.all()) {
    const isHere = guests.some((guest) => guest.id === id);
    const hasFailedHere = failed.from === hypervisor;
    const hasLeftSince = hasFailedHere && !isHere;
    const hasArrivedSince = isHere && !hasFailedHere;
    if (hasLeftSince || hasArrivedSince || !isRecent(failed, now().getTime())) rows.delete(id);
    else targets.set(id, failed.targets);
  }
  return guests.map((guest) => (guest.by === 'stop' ? guest : { ...guest, failedTo: targets.get(guest.id) }));
}
