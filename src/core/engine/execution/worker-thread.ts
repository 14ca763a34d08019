/** Worker threads for long computations, so that the main thread can keep renewing leases. */
import { getCompileCacheDir } from 'node:module';
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import type { Piscina } from 'piscina';
import type { Clock } from '../clock.ts';

/**
 * Calls the pure function `fn`, which `module` exports under its own name, in another thread and returns its
 * result. Arguments and result are cloned. If `signal` aborts, the thread is ended and the call rejects with
 * `AbortError`.
 */
export type Compute = <In extends readonly unknown[], Out>(
  module: string,
  fn: (...args: In) => Out | Promise<Out>,
  ...args: In
) => Promise<Out>;

const KEPT_IDLE_MS = 10_000;
/** A simulation reaches its next night within moments, and a new thread would load and compile the planners again. */
const KEPT_IN_SIMULATION_MS = 300_000;
/** Node itself does not strip types below node_modules, in any thread. */
const STRIP_TYPES = new URL('../../../strip-types.js', import.meta.url).href;

/** Each kind of work has its own threads, so that slow work of one kind does not make the others wait. */
type Pool = 'steps' | 'simulated steps' | 'patterns' | 'feeds';

/** Created on first use. Each leaves one core for the main thread. */
const pools = new Map<Pool, Promise<Piscina>>();

/** Creates a `Compute` that `signal` can cancel. A simulated clock stands still during each call. */
export function openComputeThread(signal: AbortSignal, clock?: Clock): Compute {
  const pool = clock?.standStill === undefined ? 'steps' : 'simulated steps';
  return (module, { name }, ...args) => {
    const work = threadsOf(pool).then((threads) => threads.run({ module, name, args }, { signal }));
    clock?.standStill?.(work);
    return work;
  };
}

/** For work that ends by itself within seconds, and so needs no signal. */
export function computeAside(pool: 'patterns' | 'feeds'): Compute {
  return async (module, { name }, ...args) => (await threadsOf(pool)).run({ module, name, args });
}

function threadsOf(pool: Pool): Promise<Piscina> {
  return pools.getOrInsertComputed(pool, () => openThreads(pool));
}

async function openThreads(pool: Pool): Promise<Piscina> {
  const { Piscina } = await import('piscina');
  const cache = getCompileCacheDir();
  return new Piscina({
    filename: new URL('./worker-thread-entry.ts', import.meta.url).href,
    minThreads: 0,
    maxThreads: Math.max(1, availableParallelism() - 1),
    idleTimeout: pool === 'simulated steps' ? KEPT_IN_SIMULATION_MS : KEPT_IDLE_MS,
    // The flags of the process are left out, because a thread refuses some, such as --max-old-space-size.
    execArgv: ['--import', STRIP_TYPES],
    // A thread does not inherit the compile cache, and would strip the types of the planners each time.
    env: { ...process.env, ...(cache !== undefined && { NODE_COMPILE_CACHE: dirname(cache) }) },
  });
}
