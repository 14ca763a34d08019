/** Remembers between runs which servers a drain could not live-migrate. */

import { compareText } from '../../../../common/text/compare-text.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { defineTable } from '../../../../core/engine/table-name.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { isSourceClaimRefused } from '../../../openstack/fleet/above-capacity.ts';
import type { Obstacle } from '../../names/obstacle.ts';
import {
  type Departure,
  type FailedDeparture,
  type FailedDepartures,
  hasSourceWorked,
  isRecent,
  sourceBlockedUntil,
  whyStubborn,
  withFailedDeparture,
} from '../failed-departures.ts';
import { type Guest, type GuestMove, migrationsSince } from './guest.ts';

/** By server id. */
const FAILED_DEPARTURES = defineTable<FailedDeparture>('failed-departures');

/** By hypervisor. */
const LAST_DEPARTURES = defineTable<Departure>('last-departures');

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function readFailedDepartures({ table, now }: Scope): Promise<FailedDepartures> {
  const rows = await table(FAILED_DEPARTURES).all();
  return Object.fromEntries([...rows].filter(([, failed]) => isRecent(failed, now())));
}

export function readLastDeparture({ table }: Scope, hypervisor: string): Promise<Departure | undefined> {
  return table(LAST_DEPARTURES).get(hypervisor);
}

/** A server has left, so the source works. */
export function recordDeparture({ runId }: Context<unknown>, { table, now }: Scope, from: string): void {
  table(LAST_DEPARTURES).set(from, { run: runId, at: now().toISOString() });
}

/** Records the failure. Returns the obstacle, which also says so if the server counts as stubborn from now on. */
export async function recordFailedDeparture(
  ctx: Context<unknown>,
  { guest, from, key }: GuestMove,
  { why, code }: Obstacle,
): Promise<Obstacle> {
  const stubborn = await tryStep(() =>
    ctx.step(`remember the server after ${key}`, { effect: 'read' }, async (scope) => {
      const isSourceAtFault = isSourceClaimRefused(await ctx.cloud.whyMigrationFailed(guest.id));
      const failed = withFailedDeparture(await readFailedDepartures(scope), guest.id, {
        from,
        at: scope.now().toISOString(),
        why,
        departure: await readLastDeparture(scope, from),
        runs: code === 'migration-failed' ? [ctx.runId] : [],
        drains: isSourceAtFault ? [] : [ctx.runId],
        ...(isSourceAtFault && { isSourceAtFault }),
        targets: (await migrationsSince(ctx, guest)).flatMap(({ to }) => to ?? []),
      });
      scope.table(FAILED_DEPARTURES).set(guest.id, failed);
      return sourceBlockedUntil(failed) === undefined ? (whyStubborn(failed) ?? null) : 'source';
    }),
  );
  if (!stubborn.ok || stubborn.value === null) return { why, code };
  // Without a code, the campaign does not try again tonight.
  if (stubborn.value === 'source') return { why };
  const consequence = `this is not the first failed drain of ${from}, so campaigns now treat ${guest.name} as a server that cannot be moved`;
  return { why: joinClauses(why, consequence), code: stubborn.value };
}

/**
 * The running guests of a hypervisor, each with the targets that it did not reach in earlier drains if it is to be
 * migrated again. As long as the hypervisor may be the cause, the guest that is most likely to leave is marked as a trial.
 * Deletes the records of servers that no longer run there, and those that are too old.
 */
export async function withFailedTargets(
  { table, now }: Scope,
  hypervisor: string,
  guests: readonly Guest[],
): Promise<Guest[]> {
  const rows = table(FAILED_DEPARTURES);
  const failures = new Map<string, FailedDeparture>();
  for (const [id, failed] of await rows.all()) {
    const isHere = guests.some((guest) => guest.id === id);
    if (!isRecent(failed, now()) || isHere !== (failed.from === hypervisor)) rows.delete(id);
    else if (isHere) failures.set(id, failed);
  }
  if (failures.size === 0) return [...guests];
  const hasWorked = hasSourceWorked(
    [...failures.values()],
    await readLastDeparture({ table, now }, hypervisor),
  );
  const failedAt = ({ id }: Guest) => failures.get(id)?.at ?? '';
  const [trial] = guests
    .filter(({ by }) => by === 'live' && !hasWorked)
    .toSorted((a, b) => compareText(failedAt(a), failedAt(b)) || a.ramMb - b.ramMb);
  return guests.map((guest) => {
    const failedTo = guest.by === 'stop' ? undefined : failures.get(guest.id)?.targets;
    return { ...guest, ...(failedTo && { failedTo }), ...(guest === trial && { isTrial: true }) };
  });
}
