/** Waits for a promise with a timeout. The timeout uses real time, even in a simulation. */
import { setImmediate as turn } from 'node:timers/promises';
import { startTimer } from './timer.ts';

/** The result of the promise, or `whenLate` if it takes longer than `ms`. The work behind the promise is not stopped. */
export async function within<T, Late = undefined>(
  ms: number,
  promise: Promise<T> | T,
  whenLate?: Late,
): Promise<T | Late> {
  const late = Promise.withResolvers<Late>();
  // One more turn of the event loop, because the answer may have arrived while this process was busy.
  const stop = startTimer(ms, () => late.resolve(turn(whenLate as Late)));
  try {
    return await Promise.race([promise, late.promise]);
  } finally {
    stop();
  }
}
