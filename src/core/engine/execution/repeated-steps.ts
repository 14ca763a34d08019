/**
 * Decides which finished steps a resumed run repeats because it has done new work before them. A run that has cleaned up
 * after its failure must clean up again, but only on the hosts that it has worked on since.
 */
import type { StepOptions } from '../job.ts';
import type { StepRecord } from './journal.ts';

type Step = Pick<StepOptions<never>, 'target' | 'cleanup'>;

/** Work is a step that may make a change. It is dated by `StepRecord.resumes`, so every replay comes to the same decisions. */
export class RepeatedSteps {
  readonly #latestByHost = new Map<string, number>();
  #latestOfAll = 0;
  #latestSharedChange = 0;

  /** Call it for each step that has ended or was replayed. */
  passed({ target, cleanup }: Step, record: StepRecord | undefined): void {
    const resumes = record?.resumes;
    if (resumes === undefined || cleanup || record?.effect === 'read') return;
    this.#latestOfAll = Math.max(this.#latestOfAll, resumes);
    if (target === undefined) this.#latestSharedChange = Math.max(this.#latestSharedChange, resumes);
    else this.#latestByHost.set(target, Math.max(this.#latestOn(target), resumes));
  }

  /** The record with which the step continues. */
  reopen({ target, cleanup }: Step, record: StepRecord | undefined): StepRecord | undefined {
    if (record === undefined || record.state === 'unknown') return record;
    const { resumes = 0, effect, isAfterFailure } = record;
    const isOutdated = resumes < this.#latestOn(target);
    // A step that was under way begins afresh too, because what it has done came before the new work.
    if (cleanup) return isOutdated ? { ...record, state: 'failed', again: true } : record;
    if (!isAfterFailure || effect === 'once') return record;
    if (!isOutdated && resumes >= this.#latestSharedChange) return record;
    return effect === 'verify' ? { ...record, state: 'begun' } : { ...record, again: true };
  }

  #latestOn(host: string | undefined): number {
    return host === undefined ? this.#latestOfAll : (this.#latestByHost.get(host) ?? 0);
  }
}
