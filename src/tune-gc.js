/**
 * Tunes V8's garbage collector: half the memory for a tenth more CPU time. By default, V8 lets the heap grow to four times
 * the live data before it collects. Evaluating the patches of 100,000 servers needs 180 MB, but the process takes 1.1 GB;
 * with this setting it takes 0.6 GB. A heap limit would also help, but would end the process on a larger cloud.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** This is more long-lived data than the program itself needs. */
const LARGE_HEAP_BYTES = 64 * 1024 ** 2;
const CHECK_EVERY_MS = 250;

let isTuned = false;

/**
 * Applies to the whole process. Call it after the program has loaded: once a flag has changed, V8 rejects the compile
 * cache, and Node overwrites the entries with code that the next process rejects in turn.
 */
export function tuneGc() {
  // Heap growth until the next collection, in percent of the live data. V8 reads this flag each time.
  setFlagsFromString('--heap-growing-percent=50');
  isTuned = true;
}

/** Waits until the process holds much data, which most commands never do. */
export function tuneGcWhenHeapIsLarge() {
  if (isTuned) return;
  const oldSpace = getHeapSpaceStatistics().find((space) => space.space_name === 'old_space');
  if (oldSpace && oldSpace.space_used_size < LARGE_HEAP_BYTES)
    setTimeout(tuneGcWhenHeapIsLarge, CHECK_EVERY_MS).unref();
  else tuneGc();
}
