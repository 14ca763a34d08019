/**
 * Compares the journal of a run with the steps that its job calls now. After a job has changed, no new step may make
 * a change until the replay has reached all recorded steps, because the new step may be a recorded step under a new name.
 */
import type { StepConflict } from '../errors.ts';
import type { Json, StepKeys, StepOptions } from '../job.ts';
import { asDecided, FAILED, type StepRecord } from './journal.ts';

type Journal = ReadonlyMap<string, StepRecord>;

export class ReplayCheck {
  readonly #journal: Journal;
  /** Journalled steps with an effect that the job has not called yet, oldest first. */
  readonly #unreached: Map<string, StepRecord>;
  readonly #held: (() => void)[] = [];
  #strict: boolean;

  constructor(
    journal: Journal,
    { changed, removedSteps = [] }: { changed: boolean; removedSteps: StepKeys | undefined },
  ) {
    const isRemoved = (key: string): boolean =>
      removedSteps.some((removed) =>
        typeof removed === 'string' ? removed === key : key.search(removed) >= 0,
      );
    const expected = [...journal].filter(
      ([key, { effect, again, optional }]) => effect !== 'read' && !again && !optional && !isRemoved(key),
    );
    this.#journal = journal;
    this.#unreached = new Map(expected.toSorted(([, a], [, b]) => a.n - b.n));
    this.#strict = changed;
  }

  /** Whether the job has changed, and nothing else explains why it would leave the journalled path. */
  get strict(): boolean {
    return this.#strict;
  }

  /** Number of steps that wait in `hold`. */
  get held(): number {
    return this.#held.length;
  }

  /** The first journalled effect that the job has not called and no person has looked at. */
  get forgotten(): string | undefined {
    return this.#unreached.entries().find(([, { reviewedAt }]) => reviewedAt === undefined)?.[0];
  }

  /** Records that the job calls this step. */
  reach(key: string): void {
    this.#unreached.delete(key);
    const n = this.#journal.get(key)?.n;
    if (!this.#strict || n === undefined) return;
    // A step that a person has looked at counts as removed once the replay is past it.
    for (const [other, record] of this.#unreached) {
      if (record.n >= n) break;
      if (record.reviewedAt !== undefined && n < record.reviewedAt) this.#unreached.delete(other);
    }
    if (this.#unreached.size === 0) this.release();
  }

  /** The journalled step that a new step might repeat; undefined if it may begin. */
  mightRepeat({ effect, added }: Pick<StepOptions<unknown>, 'effect' | 'added'>): string | undefined {
    return this.#strict && effect !== 'read' && !added ? this.#unreached.keys().next().value : undefined;
  }

  /** Waits until other branches of the job have reached all journalled effects, or until `release`. */
  hold(): Promise<void> {
    return new Promise((resolve) => this.#held.push(resolve));
  }

  release(): void {
    for (const resolve of this.#held.splice(0)) resolve();
  }

  /** The job was told of a cancellation, so it leaves the journalled path to clean up. */
  relax(): void {
    this.#strict = false;
    this.release();
  }
}

/** What an operator needs to know to decide whether the step happened. */
export function describeConflict({ key, earlier, machine }: StepConflict): string {
  if (machine !== undefined)
    return `the step started on ${machine} and may still be running, but no daemon is running there to monitor it. Start the daemon on ${machine} and resume the run. Or check the step on that machine, and answer yes if it succeeded or no to run it again`;
  const choice =
    key === earlier
      ? `the effect or the inputs of "${key}" have changed since it ran. Answer yes to keep its result, or no to run it again`
      : `the job has changed, and now calls "${key}" where this run called "${earlier}". Answer yes if that is the same step under a new name, or no to run the new step`;
  return `${choice}. Or correct the job and resume the run`;
}

/** The journal records, by key, that settle a conflict as a person decided. */
export function settleConflict(
  journal: Journal,
  { key, effect, inputs, earlier }: StepConflict,
  {
    happened,
    value,
    why,
    at,
  }: { happened: 'yes' | 'no' | 'failed'; value: Json | undefined; why: string; at: string },
): Record<string, StepRecord> {
  const old = asDecided(journal.get(earlier)!);
  const step = { effect, ...(inputs === undefined ? {} : { inputs }), why };
  if (happened === 'yes') {
    const { inputs: _, blob, ...kept } = old;
    const result = value === undefined ? blob && { blob } : { value };
    // The earlier record stays, so that the earlier version of the job does not repeat it either.
    return {
      [earlier]: { ...old, optional: true },
      [key]: { endedAt: at, ...kept, ...step, ...result, state: 'done' },
    };
  }
  const n = key === earlier ? old.n : Math.max(...journal.values().map((record) => record.n)) + 1;
  const failed: StepRecord = { ...step, n, state: 'failed', code: FAILED, tries: 0, startedAt: at };
  return {
    [earlier]: { reviewedAt: n, ...old },
    [key]: happened === 'no' ? { ...failed, again: true } : failed,
  };
}
