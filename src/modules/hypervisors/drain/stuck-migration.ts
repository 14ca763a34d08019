/** Policy for stuck live migrations: wait, retry on another target, force completion, or give up. */
import { formatDuration } from '../../../common/format.ts';
import {
  isAdvancing,
  needsOnlyLongerPause,
  type ProgressHistory,
  type StallLimits,
  whyNotConverging,
} from './migration-progress.ts';

/** Phase of a migration, and since when. */
export interface MigrationState {
  readonly nowMs: number;
  /** Start of the current phase, from which both time limits count. */
  readonly sinceMs: number;
  /**
   * `queued`: behind other migrations of the same drain. Anything else before it runs counts as `waits`. `post-copy`:
   * the guest already runs on its target, so the migration cannot be aborted, and Nova reports no progress.
   */
  readonly phase: 'queued' | 'waits' | 'runs' | 'forced' | 'post-copy';
  /** The progress that Nova has reported so far. */
  readonly progress: ProgressHistory;
  /** The time limit for a migration that is not seen to advance. */
  readonly withinMs: number;
  /** The time limit for a migration that advances. */
  readonly atMostMs: number;
}

type StuckMigrationAction = 'another target' | 'force-complete' | 'give up';

/** Returns why the migration counts as stuck, or undefined. Once it has been forced, only the time limits apply. */
export function whyStuck(state: MigrationState, limits: StallLimits): string | undefined {
  const { nowMs, sinceMs, phase, progress, withinMs, atMostMs } = state;
  const whyStalled = phase === 'runs' ? whyNotConverging(progress, nowMs, limits) : undefined;
  if (whyStalled !== undefined) return whyStalled;
  const limitMs = deservesMoreTime(state, limits) ? Math.max(withinMs, atMostMs) : withinMs;
  return nowMs - sinceMs >= limitMs ? `not moved within ${formatDuration(limitMs)}` : undefined;
}

function deservesMoreTime({ phase, progress, nowMs }: MigrationState, limits: StallLimits): boolean {
  if (phase === 'waits') return false;
  // Nova reports no progress in these phases, and the migration ahead of a queued one may use all of its own time.
  if (phase === 'queued' || phase === 'post-copy') return true;
  if (phase === 'runs' && needsOnlyLongerPause(progress, nowMs, limits)) return true;
  return isAdvancing(progress, nowMs, limits);
}

/**
 * Next action for a stuck migration. Another target is tried once, because the first may be at fault. Forcing pauses
 * the guest, so it comes last and only if the site allows it.
 */
export function nextActionForStuckMigration(situation: {
  readonly phase: MigrationState['phase'];
  /** Another target is available, and none has been tried before. */
  readonly elsewhere: boolean;
  readonly mayForce: boolean;
}): StuckMigrationAction {
  if (situation.phase !== 'runs') return 'give up';
  if (situation.elsewhere) return 'another target';
  return situation.mayForce ? 'force-complete' : 'give up';
}
