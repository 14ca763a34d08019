/** A daemon that can be killed in the middle of its work, as the one that leaves a stored sample is. */
import { setTimeout as pause, setImmediate as turn } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import type { Clients } from '../../src/context.ts';
import type { Clock } from '../../src/core/engine/clock.ts';
import { Engine } from '../../src/core/engine/engine.ts';
import type { Registry } from '../../src/core/engine/registry.ts';
import { eventually, type TestBed } from '../support/engine.ts';
import { optionsOf, PREFIX, type Site } from './installation.ts';

/** A step whose end is never journalled: the daemon is killed while it is on its way. */
export interface Unfinished {
  readonly run: string;
  readonly step: string;
}

export interface MortalEngine {
  readonly engine: Engine<Clients>;
  /** How many of the steps that are to stay unfinished were worked. */
  readonly reached: () => number;
  /** Nothing that it says reaches Redis any more. */
  readonly die: () => void;
}

const TIMINGS = { leaseMs: 1000, renewMs: 200, reconcileMs: 200 };
const STILL_MS = 2000;

/** Its time is that of the site and stands still, so steps that wait go on waiting until it is killed. */
export async function openMortalEngine(
  testBed: TestBed,
  site: Site,
  {
    jobs,
    unfinished = [],
    leaseMs = TIMINGS.leaseMs,
  }: { jobs: Registry<Clients>; unfinished?: readonly Unfinished[]; leaseMs?: number },
): Promise<MortalEngine> {
  const connections: Redis[] = [];
  let dead = false;
  const reached = new Set<Unfinished>();
  const isLost = (name: string, { run, key }: { run?: string; key?: string }): boolean => {
    const found = unfinished.find((one) => name === 'finish-step' && one.run === run && one.step === key);
    if (found !== undefined) reached.add(found);
    return dead || found !== undefined;
  };
  const shared = optionsOf(testBed, site, { jobs, mails: [], hold: (work) => work });
  const engine = await Engine.open<Clients>({
    ...shared,
    redis: {
      ...shared.redis,
      connect() {
        const connection = testBed.redis.connect();
        connections.push(connection);
        return connection;
      },
    },
    clock: standingClock(site),
    timings: { ...TIMINGS, leaseMs },
    around: (call) => async (name, args, blob) => {
      if (isLost(name, args)) return never();
      const answer = await call(name, args, blob);
      return dead ? never() : answer;
    },
  });
  return {
    engine,
    reached: () => reached.size,
    die() {
      dead = true;
      for (const connection of connections) connection.disconnect();
    },
  };
}

/** Has it work as a daemon until all runs wait or are in the middle of a step, then kills it. */
export async function workAndDie(
  { engine, die, reached }: MortalEngine,
  { redis, unfinished }: { readonly redis: Redis; readonly unfinished: number },
): Promise<void> {
  for (const { id, state } of await engine.runs.list({ limit: 1000 }))
    if (state === 'waiting') await engine.control.wake(id);
  await engine.start();
  await eventually('the steps that are to stay unfinished', async () => reached() === unfinished);
  let seen = '';
  for (;;) {
    await pause(STILL_MS);
    const [seq = ''] = await redis.hmget(`${PREFIX}:meta`, 'seq');
    if (seq === seen) break;
    seen = seq ?? '';
  }
  die();
}

function standingClock({ world }: Site): Clock {
  return {
    now: () => new Date(world.now),
    // Whoever looks again after a while does so when the daemon is dead.
    realMs: (ms) => ms + 60_000,
    timers: {
      // Long computations only let others have their turn.
      pause: (ms, signal) => (ms === 0 ? turn() : aborted(signal)),
      after: () => new AbortController().signal,
      chance: () => 0.5,
    },
  };
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true }),
  );
}

function never<T>(): Promise<T> {
  return new Promise<T>(() => {});
}
