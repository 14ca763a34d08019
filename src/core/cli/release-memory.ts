/**
 * Returns the memory that loading the program needed, and limits V8's young generation from then on. It would grow to
 * 128 MiB in each thread, and an idle process never collects enough garbage to shrink it again. At its smallest, though,
 * a third of the time of a large run is spent collecting. V8 reads its own limit only at the start of the process.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { tuneGc } from '../../tune-gc.js';

/** The young generation has two halves of this size. */
const SEMI_SPACE_MIB = 8;

/** Blocks for a moment, so call it before the process owns any run. */
export function releaseMemory(): void {
  tuneGc();
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  collect({ type: 'major', flavor: 'last-resort' });
  // For the threads that start later. They plan, and end soon after that.
  setFlagsFromString(`--min-semi-space-size=${2 * SEMI_SPACE_MIB}`);
  let mayGrow = true;
  new PerformanceObserver(() => {
    if (mayGrow === hasRoomToGrow()) return;
    mayGrow = !mayGrow;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }).observe({ entryTypes: ['gc'] });
}

/** One half is used or available, less the headers of its pages. */
function hasRoomToGrow(): boolean {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  const mib = ((young?.space_used_size ?? 0) + (young?.space_available_size ?? 0)) / 1024 ** 2;
  return Math.round(mib) < SEMI_SPACE_MIB;
}
