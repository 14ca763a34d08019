/**
 * Timers for any length of time. Node's own fire at once if they are set to 25 days or more, so use these wherever a
 * job or a setting gives the time.
 */

const LONGEST_DELAY_MS = 2 ** 31 - 1;

/** Cancels a timer. */
export type StopTimer = () => void;

/** Calls `onDue` after `ms`. With `ref: false`, the timer does not keep the process alive. */
export function startTimer(ms: number, onDue: () => void, { ref = true } = {}): StopTimer {
  let timer: NodeJS.Timeout;
  function wait(leftMs: number): void {
    timer =
      leftMs > LONGEST_DELAY_MS
        ? setTimeout(wait, LONGEST_DELAY_MS, leftMs - LONGEST_DELAY_MS)
        : setTimeout(onDue, leftMs);
    if (!ref) timer.unref();
  }
  wait(ms);
  return () => clearTimeout(timer);
}

/** Calls `onDue` every `ms`. */
export function startInterval(ms: number, onDue: () => void): StopTimer {
  let stop = startTimer(ms, function tick() {
    stop = startTimer(ms, tick);
    onDue();
  });
  return () => stop();
}

/** Resolves after `ms`; rejects with the reason of `signal` if that aborts first. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  const settled = Promise.withResolvers<void>();
  const abort = (): void => settled.reject(signal?.reason as Error);
  const stop = startTimer(ms, settled.resolve);
  signal?.addEventListener('abort', abort, { once: true });
  try {
    await settled.promise;
  } finally {
    stop();
    signal?.removeEventListener('abort', abort);
  }
}

/** A controller lives as long as its signal, and so does its timer. Otherwise each would take up memory for months. */
const controllers = new WeakMap<AbortSignal, AbortController>();
const unusedSignals = new FinalizationRegistry<StopTimer>((stop) => stop());

/** Like `AbortSignal.timeout`. Keep the signal in a variable for as long as you need it. */
export function timeoutSignal(ms: number): AbortSignal {
  if (ms <= LONGEST_DELAY_MS) return AbortSignal.timeout(Math.ceil(ms));
  const controller = new AbortController();
  controllers.set(controller.signal, controller);
  unusedSignals.register(controller.signal, abortAfter(ms, new WeakRef(controller)));
  return controller.signal;
}

function abortAfter(ms: number, controller: WeakRef<AbortController>): StopTimer {
  const abort = (): void =>
    controller.deref()?.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  return startTimer(ms, abort, { ref: false });
}
