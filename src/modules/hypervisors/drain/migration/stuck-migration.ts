/** Policy for stuck live migrations: wait, retry on another target, force completion, or give up. */

import { formatDuration } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  isAdvancing,
  needsOnlyLongerPause,
  type ProgressHistory,
  type StallLimits,
  whyNotConverging,
} from './migration-progress.ts';

export type MigrationPhase =
  /** Nova keeps it behind other migrations of the same drain. */
  | 'queued'
  /** It is not running yet, for any other reason. */
  | 'pending'
  | 'running'
  /** Nightshift has told Nova to complete it by pausing the guest. */
  | 'forced'
  /** The guest already runs on its target, so the migration cannot be aborted, and Nova reports no progress. */
  | 'post-copy';

export interface MigrationState {
  readonly now: EpochMs;
  readonly phase: MigrationPhase;
  /** Both time limits count from here. */
  readonly phaseSince: EpochMs;
  readonly progress: ProgressHistory;
  readonly limitWithoutProgressMs: number;
  readonly limitWithProgressMs: number;
}

type StuckMigrationAction = 'another target' | 'force-complete' | 'give up';

/** Returns why the migration counts as stuck, or undefined. Once it has been forced, only the time limits apply. */
export function whyStuck(state: MigrationState, limits: StallLimits): string | undefined {
  const { now, phaseSince, phase, progress, limitWithoutProgressMs, limitWithProgressMs } = state;
  const whyStalled = phase === 'running' ? whyNotConverging(progress, now, limits) : undefined;
  if (whyStalled !== undefined) return whyStalled;
  const limitMs = deservesMoreTime(state, limits)
    ? Math.max(limitWithoutProgressMs, limitWithProgressMs)
    : limitWithoutProgressMs;
  return now - phaseSince >= limitMs ? `not moved within ${formatDuration(limitMs)}` : undefined;
}

function deservesMoreTime({ phase, progress, now }: MigrationState, limits: StallLimits): boolean {
  if (phase === 'pending') return false;
  // Nova reports no progress in these phases, and the migration ahead of a queued one may use all of its own time.
  if (phase === 'queued' || phase === 'post-copy') return true;
  if (phase === 'running' && needsOnlyLongerPause(progress, now, limits)) return true;
  return isAdvancing(progress, now, limits);
}

/**
 * Next action for a stuck migration. Another target is tried once, because the first may be at fault. Forcing pauses
 * the guest, so it comes last and only if the site allows it.
 */
export function nextActionForStuckMigration(situation: {
  readonly phase: MigrationPhase;
  /** False once another target has been tried. */
  readonly hasAnotherTarget: boolean;
  readonly mayForce: boolean;
}): StuckMigrationAction {
  if (situation.phase !== 'running') return 'give up';
  if (situation.hasAnotherTarget) return 'another target';
  return situation.mayForce ? 'force-complete' : 'give up';
}
