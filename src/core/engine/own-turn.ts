/** Shares the event loop among many pieces of heavy work, so that timers such as those of leases still fire. */
import { setImmediate as nextTurn } from 'node:timers/promises';

let lastTurn: Promise<void> = Promise.resolve();

/** Resolves for one caller in each turn of the event loop, in the order of their calls. */
export function waitForOwnTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => nextTurn());
  return lastTurn;
}
