/** Aborts the live migration of a server. The migration may still complete meanwhile. */

import { isRetryable, PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import type { Migration } from '../../../../openstack/fleet/cloud.ts';
import type { GuestMove, MigrationOutcome, MoveScope } from '../../steps/guest.ts';
import { notSettledError, readMoveStatus, type Settling } from './move-status.ts';

export const ABORT_MS = 3 * 60_000;
/** Aborts are repeated after this many checks, because Nova silently loses those that come too early. */
const CHECKS_PER_ABORT = 5;
export type AbortResult =
  /** The server is still on its source. `migration` is undefined if none was running. */
  | { readonly kind: 'stayed'; readonly migration: Migration | undefined }
  /** The migration has completed meanwhile, or the server was deleted or stopped. */
  | { readonly kind: 'over'; readonly value: MigrationOutcome };

/** Returns once no migration of the guest is running. Throws a permanent error if Nova does not abort it in time. */
export async function abortMigration(
  ctx: Context<unknown>,
  move: GuestMove,
  { signal, timers, log }: MoveScope,
): Promise<AbortResult> {
  const { guest, from, settings } = move;
  let checks = 0;
  let aborted: Migration | undefined;
  let settling: Settling | undefined;
  const tryToAbort = async (): Promise<AbortResult | undefined> => {
    const status = await readMoveStatus(ctx, move);
    if (status.kind === 'over') return status;
    // The abort has come too late, and the server is about to count as moved.
    settling = status.kind === 'settling' ? status : undefined;
    if (settling !== undefined) return undefined;
    if (status.kind !== 'running') return { kind: 'stayed', migration: aborted };
    aborted = status.migration;
    if (checks === 0) log.info(`Aborting the migration of ${guest.name}.`, { server: guest.name });
    if (checks % CHECKS_PER_ABORT === 0)
      await ctx.cloud.abortMigration(guest.id, status.migration.id).catch(ignoreRetryable);
    checks += 1;
    return undefined;
  };

  const ended = await poll(tryToAbort, { everyMs: settings.pollMs, withinMs: ABORT_MS, signal, timers });
  if (ended !== undefined) return ended;
  if (settling !== undefined) throw notSettledError(move, settling);
  throw new PermanentError(
    `the migration of ${guest.name} off ${from} did not finish and could not be aborted`,
  );
}

/** A migration is briefly in a state in which Nova refuses to abort it. */
function ignoreRetryable(error: unknown): void {
  if (!isRetryable(error)) throw error;
}
