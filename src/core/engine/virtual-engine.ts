/**
 * An engine that runs on simulated time: its clock jumps to the next event as soon as no work is in progress.
 * It executes every run itself, so no daemon may use the same Redis.
 */

import { setImmediate as turn } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { DAY_MS, HOUR_MS } from '../../common/time/duration.ts';
import { Engine, type EngineOptions, type Timings } from './engine.ts';
import { RedisDistrusted } from './errors.ts';
import type { Outcome } from './execution/execution.ts';
import { batchWrites } from './redis/batch-writes.ts';
import type { CallScript, ScriptName } from './redis/scripts.ts';
import { type VirtualClock, virtualClock } from './virtual-clock.ts';

/** The simulated world that the jobs act upon, on the same clock. */
interface SimulatedWorld {
  /** Number of callers that wait for an event there. */
  readonly waiting: number;
  /** How many of those are programs on its machines, and no runs. */
  readonly detached?: number | undefined;
  /** Time of the next event there; undefined if there is none. */
  readonly nextAt: number | undefined;
  /** Processes all events up to that time. */
  advance(to: number): void;
}

export interface VirtualTime {
  /** In ms since 1970. */
  readonly startAt: number;
  /** The simulated world whose time advances together with that of the engine. */
  readonly beside: SimulatedWorld;
}

/** Where to stop: a time, in ms since 1970, or the end of a run, whichever comes first. */
export interface Goal {
  readonly upTo?: number;
  readonly run?: string;
  /** Also stops when this holds and no run can continue without time passing. */
  readonly when?: () => boolean;
  /** Rejects with the signal's reason when it aborts. */
  readonly signal?: AbortSignal;
}

export interface VirtualEngine<Clients extends object> {
  readonly engine: Engine<Clients>;
  readonly clock: VirtualClock;
  /**
   * Executes due runs and advances time, including schedules, until the goal is reached or nothing more
   * happens by itself.
   */
  readonly play: (goal: Goal) => Promise<void>;
}

/** Number of idle turns of the event loop before time advances. */
const IDLE_TURNS = 4;
/** Scripts that never make another run due. */
const STEP_SCRIPTS: ReadonlySet<ScriptName> = new Set([
  'begin-step',
  'pass-point',
  'finish-step',
  'update-run-status',
  'renew-run',
]);
const ENDS: ReadonlySet<Outcome | 'refused'> = new Set(['succeeded', 'failed', 'cancelled']);
/**
 * Long timeouts, because no other process competes for the runs, and this one may compute for a long time
 * between two renewals or sleep with its machine. Nothing needs to be completed at the end, because no real
 * system is affected.
 */
const TIMINGS: Partial<Timings> = {
  leaseMs: DAY_MS,
  renewMs: 12_000,
  graceMs: HOUR_MS,
  drainMs: 0,
  declineMs: 0,
};

/** See `Engine.open`. The caller closes its `engine`. */
export async function openVirtualEngine<Clients extends object>(
  options: Omit<EngineOptions<Clients>, 'clock' | 'timings'>,
  { startAt, beside: world }: VirtualTime,
): Promise<VirtualEngine<Clients>> {
  const clock = virtualClock(startAt);
  const active = new Map<string, Promise<unknown>>();
  const ended = new Set<string>();
  /** A script has run that may have made another run due. */
  let mayNeedMail = true;
  /** The next scheduled instant. */
  let nextInstant = Number.POSITIVE_INFINITY;
  let failure: { readonly error: unknown } | undefined;

  const engine = await Engine.open<Clients>({
    ...options,
    clock,
    timings: TIMINGS,
    redis: { ...options.redis, connect: () => holdClock(options.redis.connect()) },
    around: (call) => trackDue(options.around?.(call) ?? call),
  });

  /** Stops the clock while commands of a connection are pending. */
  function holdClock(connection: Redis): Redis {
    const send = connection.sendCommand.bind(connection);
    connection.sendCommand = (...args) => {
      batchWrites(connection);
      const sent = send(...args);
      clock.standStill(Promise.resolve(sent));
      return sent;
    };
    return connection;
  }

  function trackDue(call: CallScript): CallScript {
    return (name, args, blob) => {
      if (!STEP_SCRIPTS.has(name)) mayNeedMail = true;
      return call(name, args, blob);
    };
  }

  /** Resolves when every active run waits for time or for the simulated world. */
  async function settle(signal: AbortSignal | undefined): Promise<void> {
    for (let idle = 0; idle < IDLE_TURNS;) {
      await turn();
      signal?.throwIfAborted();
      // A run is still working unless it is in a pause or is waiting for the simulated world.
      const isBusy = clock.busy > 0 || active.size > clock.pausing + world.waiting - (world.detached ?? 0);
      idle = isBusy ? 0 : idle + 1;
      // Without this, the loop would keep a core busy while Redis or a worker thread needs it.
      if (clock.busy > 0) await clock.settled();
    }
  }

  /** Starts all due runs; false if there are none. */
  async function startDue(): Promise<boolean> {
    if (!mayNeedMail) return false;
    mayNeedMail = false;
    const due = (await engine.control.due()).filter((id) => !active.has(id)).toSorted();
    for (const id of due) active.set(id, work(id));
    return due.length > 0;
  }

  async function work(id: string): Promise<void> {
    try {
      let outcome = await engine.work(id);
      // No other process would take over an abandoned run.
      while (outcome === 'lost') outcome = await engine.work(id);
      // A later run may depend on when the relay has accepted a mail. If time passed meanwhile, it would be sent again.
      const sending = engine.sendMails();
      clock.standStill(sending);
      await sending;
      if (ENDS.has(outcome)) ended.add(id);
    } catch (error) {
      // A daemon too outlives a loss of data, and sends its mails once an operator has accepted that.
      if (!(error instanceof RedisDistrusted)) failure ??= { error };
    } finally {
      active.delete(id);
    }
  }

  /** Advances to the next event or to `upTo`, whichever is first. Returns whether it has reached an event. */
  async function jump(upTo: number): Promise<boolean> {
    // Events that nobody waits for are processed the next time the world is read.
    const worldEventAt = world.waiting > 0 ? world.nextAt : undefined;
    const next = Math.min(nextInstant, clock.nextAt ?? Infinity, worldEventAt ?? Infinity);
    const at = Math.min(next, upTo);
    if (!Number.isFinite(at)) return false;
    world.advance(at);
    for (const run of clock.moveTo(at)) await engine.control.wake(run);
    if (nextInstant <= at) await tick();
    return next <= upTo;
  }

  /** Creates the scheduled runs that are due. */
  async function tick(): Promise<void> {
    const now = clock.now();
    if (!engine.isUnmigrated) await engine.cron.tick(now);
    const soonest = engine.cron.forecast(now, 1)[0];
    nextInstant = soonest === undefined ? Number.POSITIVE_INFINITY : Date.parse(soonest.at);
  }

  await tick();
  return {
    engine,
    clock,
    async play({ upTo = Number.POSITIVE_INFINITY, run, when, signal }) {
      for (;;) {
        await settle(signal);
        if (failure !== undefined) throw failure.error;
        if (await startDue()) continue;
        if (run !== undefined && ended.has(run) && !active.has(run)) return;
        if (when?.()) return;
        const hasReachedEvent = await jump(upTo);
        if (!hasReachedEvent) return;
      }
    },
  };
}
