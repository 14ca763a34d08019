/** Record of what a simulated run does to the outside world, each effect with the step that caused it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { z } from 'zod';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import type { Clients } from '../../core/context.ts';
import type { Effect, Job } from '../../core/engine/job.ts';

export interface RecordedEffect {
  /** What tests match, such as `hv01: systemctl restart nova-compute`. */
  readonly text: string;
  readonly run: string;
  /** Undefined if the job acted outside a step. */
  readonly step: string | undefined;
  /** Whether it does no harm to repeat it. */
  readonly repeatable: boolean;
}

/** The part of a job that is making a call. */
interface Caller {
  readonly run: string;
  /** Aborts when the run is killed. */
  readonly signal: AbortSignal;
  readonly step?: string;
  /** See `StepDisplay.name`. */
  readonly name?: string;
  readonly effect?: Effect;
}

interface Stub {
  readonly after?: string | undefined;
  readonly times?: number | undefined;
}

const callers = new AsyncLocalStorage<Caller>();

/** The same job, with its calls attributed to its steps. */
export function traced(job: Job<z.ZodType, Clients>): Job<z.ZodType, Clients> {
  return {
    ...job,
    run(ctx) {
      const caller = { run: ctx.runId, signal: ctx.signal };
      const within = <T>(step: string, effect: Effect, act: () => T, name?: string): T =>
        callers.run({ ...caller, step, name, effect }, act);
      return callers.run(caller, () =>
        job.run({
          ...ctx,
          // `verify` is expected to read; only the function of the step has the declared effect.
          step(key, options, fn) {
            const act: typeof fn = (scope) => within(key, options.effect, () => fn(scope), options.name);
            return within(key, 'read', () => ctx.step(key, options, act), options.name);
          },
          waitUntil: (key, wait, look) => within(key, 'read', () => ctx.waitUntil(key, wait, look)),
        }),
      );
    },
  };
}

/** Throws if the calling run was killed: its `catch` and `finally` blocks must not reach anything. */
export function currentCaller(): Caller {
  const caller = callers.getStore();
  if (caller === undefined) throw new Error('a simulated client was called outside a run');
  caller.signal.throwIfAborted();
  return caller;
}

export class Recorder {
  readonly effects: RecordedEffect[] = [];
  /** Calls that neither the simulation nor a stub knows, and that were answered with an empty success. */
  readonly assumed = new Set<string>();
  /** Those among them that a simulated hypervisor tried to run, but does not know. */
  readonly unsimulated = new Set<string>();
  readonly #uses = new Map<Stub, number>();
  readonly #onEffect: (effect: RecordedEffect) => void;

  /** `onEffect` is called before the job learns of the effect. */
  constructor(onEffect: (effect: RecordedEffect) => void) {
    this.#onEffect = onEffect;
  }

  record(text: string, { repeatable }: { readonly repeatable: boolean }): void {
    const { run = '', step } = callers.getStore() ?? {};
    const effect = { text, run, step, repeatable };
    this.effects.push(effect);
    this.#onEffect(effect);
  }

  wasUsed(stub: Stub): boolean {
    return this.#uses.has(stub);
  }

  /** The first stub whose conditions hold. `$host` in them stands for `host`. */
  choose<S extends Stub>(stubs: readonly S[], host = ''): S | undefined {
    const hasHappened = (pattern: string): boolean =>
      this.effects.some(({ text }) => matchesWildcard(text, pattern.replaceAll('$host', host)));
    const usesOf = (stub: Stub): number => this.#uses.get(stub) ?? 0;
    const chosen = stubs.find(
      (stub) =>
        usesOf(stub) < (stub.times ?? Infinity) && (stub.after === undefined || hasHappened(stub.after)),
    );
    if (chosen !== undefined) this.#uses.set(chosen, usesOf(chosen) + 1);
    return chosen;
  }
}
