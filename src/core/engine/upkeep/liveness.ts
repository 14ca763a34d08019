/** Notices when the periodic tasks of this daemon stop doing their work. */

export interface LivenessOptions {
  /** The reconciler counts as stuck if it has not finished for this long, in ms. */
  readonly reconcileWithinMs: number;
  /** The same for schedules; absent if there are none. */
  readonly tickWithinMs?: number;
  /** How long a run may wait for a worker while this process has a free one, in ms. */
  readonly dueMs: number;
}

/** How the periodic tasks of a daemon are doing. Each text says why one is not doing its work. */
export interface DaemonState {
  readonly isLeaving: boolean;
  readonly runsStuck?: string | undefined;
  readonly schedulesStuck?: string | undefined;
  readonly schedulesHeld?: string | undefined;
  /** A run that has been due for too long, although this process has a free worker. */
  readonly overdue?: { readonly run: string; readonly forMs: number } | undefined;
}

export class Liveness {
  readonly #options: LivenessOptions;
  #reconciledAt: number | undefined;
  #tickedAt: number | undefined;
  /** The run that has waited longest for a worker although this process had a free one. */
  #overdue: { readonly run: string; readonly forMs: number } | undefined;

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /** Records that the open runs were reconciled, with a trusted Redis. */
  reconciled(overdue: { run: string; forMs: number } | undefined): void {
    this.#reconciledAt = performance.now();
    this.#overdue = overdue;
  }

  /** Records that the schedules were checked. */
  ticked(): void {
    this.#tickedAt = performance.now();
  }

  get runsStuck(): string | undefined {
    const { reconcileWithinMs } = this.#options;
    if (!isOlderThan(this.#reconciledAt, reconcileWithinMs)) return undefined;
    return `the open runs have not been checked for ${reconcileWithinMs / 1000} s`;
  }

  get schedulesStuck(): string | undefined {
    const { tickWithinMs } = this.#options;
    if (tickWithinMs === undefined || !isOlderThan(this.#tickedAt, tickWithinMs)) return undefined;
    return `the schedules have not been checked for ${tickWithinMs / 1000} s`;
  }

  get overdue(): DaemonState['overdue'] {
    return this.#overdue !== undefined && this.#overdue.forMs > this.#options.dueMs
      ? this.#overdue
      : undefined;
  }
}

function isOlderThan(last: number | undefined, mostMs: number): boolean {
  return last === undefined || performance.now() - last > mostMs;
}
