/** Follows the phase and the progress of one live migration, in order to tell when it is stuck. */
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { MigrationProgress } from '../../../../openstack/fleet/cloud.ts';
import { DEFAULT_ABORT_LIMITS } from '../../../options/drain-options.ts';
import { type GuestMove, isOverTime, type MoveScope, timeLimitMs } from '../../steps/guest.ts';
import { amountSent, NO_REPORTS, type StallLimits, withProgressReport } from '../migration-progress.ts';
import { type MigrationPhase, whyStuck } from '../stuck-migration.ts';

export class MigrationTimer {
  readonly #move: GuestMove;
  readonly #scope: Pick<MoveScope, 'now'>;
  #phase: MigrationPhase = 'pending';
  #phaseSince: EpochMs;
  #progress = NO_REPORTS;

  constructor(move: GuestMove, scope: Pick<MoveScope, 'now'>) {
    this.#move = move;
    this.#scope = scope;
    this.#phaseSince = this.#now;
  }

  get phase(): MigrationPhase {
    return this.#phase;
  }

  get hasStarted(): boolean {
    return this.#phase !== 'pending' && this.#phase !== 'queued';
  }

  get amountSent(): ReturnType<typeof amountSent> {
    return amountSent(this.#progress);
  }

  /** The time limits count anew from here, even if the phase stays the same. */
  enter(phase: MigrationPhase): void {
    this.#phase = phase;
    this.#phaseSince = this.#now;
    if (phase === 'running' || phase === 'forced') this.#progress = NO_REPORTS;
  }

  /** No migration is running, and the time limits count anew. */
  restart(): void {
    this.enter('pending');
  }

  addReport(report: MigrationProgress | undefined): void {
    this.#progress = withProgressReport(this.#progress, report, this.#now);
  }

  whyStuck(): string | undefined {
    const { guest, settings } = this.#move;
    const queuedMs = this.hasStarted ? 0 : (guest.queuedMs ?? 0);
    const state = {
      now: this.#now,
      phase: this.#phase,
      phaseSince: this.#phaseSince,
      progress: this.#progress,
      limitWithoutProgressMs: timeLimitMs(guest, settings) + queuedMs,
      limitWithProgressMs: settings.migrateAtMostSeconds * 1000 + queuedMs,
    };
    return whyStuck(state, this.#stallLimits);
  }

  /**
   * While there is time, the default limits are waived for a migration that only needs a longer pause of its guest.
   * Limits that the site has changed are never waived.
   */
  get #stallLimits(): StallLimits {
    const { stalledAfterSeconds, mostRewrites } = this.#move.settings;
    const hasTime = !isOverTime(this.#move, this.#scope);
    const waived = {
      stall: hasTime && stalledAfterSeconds === DEFAULT_ABORT_LIMITS.stalledAfterSeconds,
      rewrites: hasTime && mostRewrites === DEFAULT_ABORT_LIMITS.mostRewrites,
    };
    return { stalledAfterMs: stalledAfterSeconds * 1000, mostRewrites, waived };
  }

  get #now(): EpochMs {
    return this.#scope.now().getTime();
  }
}
