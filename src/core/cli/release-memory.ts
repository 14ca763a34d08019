/**
 * Returns the memory that loading the program needed. V8 grows its young generation to about 50 MiB during the start,
 * and an idle process never collects enough garbage to shrink it again.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Blocks for a moment, so call it before the process owns any run. */
export function releaseMemory(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  collect({ type: 'major', flavor: 'last-resort' });
}
