/** Simulated death of a daemon at chosen boundaries of the journal. A killed run writes nothing more. */
import { FenceLost } from '../../core/engine/errors.ts';
import type { CallScript } from '../../core/engine/redis/scripts.ts';

export interface Boundary {
  readonly run: string;
  readonly step: string | undefined;
  /** Completes "killed …". */
  readonly moment: string;
}

/** The same in every simulation of a test. */
export function boundaryId({ run, step, moment }: Boundary): string {
  return JSON.stringify([run, step, moment]);
}

export class KillSwitch {
  /** The boundaries that were reached, in order. One that is reached again, as by a retry, counts once. */
  readonly reached = new Map<string, Boundary>();
  readonly killedAt: Boundary[] = [];
  readonly #targets: ReadonlySet<string>;
  readonly #kill: () => void;
  /** Run and fence of each execution that began after the last kill. */
  readonly #living = new Set<string>();

  constructor(targets: readonly Boundary[], kill: () => void) {
    this.#targets = new Set(targets.map(boundaryId));
    this.#kill = kill;
  }

  reach(boundary: Boundary): void {
    const id = boundaryId(boundary);
    if (this.reached.has(id)) return;
    this.reached.set(id, boundary);
    if (!this.#targets.has(id)) return;
    this.killedAt.push(boundary);
    this.#living.clear();
    this.#kill();
  }

  /** For `EngineOptions.around`. */
  around(call: CallScript): CallScript {
    return async (script, args, blob) => {
      const { run = '', fence, key: step } = args as { run?: string; fence?: string; key?: string };
      const pass = (moment: string): void => {
        const isLiving = (): boolean => this.#living.has(`${run} ${fence}`);
        if (isLiving()) this.reach({ run, step, moment });
        if (!isLiving()) throw new FenceLost('the drill killed this run');
      };
      if (script === 'finish-step') pass('before the end of the step was journalled');
      if (script === 'park-run') pass('before the wait was recorded');
      if (script === 'end-run') pass('before the end of the run was recorded');
      const result = await call(script, args, blob);
      if (script === 'acquire-run') this.#living.add(`${run} ${String(result.rest[0])}`);
      if (script === 'begin-step') pass('after the start of the step was journalled');
      if (script === 'pass-point') pass('after its point of no return was journalled');
      if (script === 'finish-step') pass('after the end of the step was journalled');
      return result;
    };
  }
}
