/**
 * Loaded into a daemon. At each SIGUSR2, it prints the longest stall of the event loop since the signal before. The watch
 * costs CPU time, so it begins only with the first signal.
 */
import { isMainThread } from 'node:worker_threads';
import { watchLongestBlock } from '../../support/longest-block.ts';

if (isMainThread) {
  let endWatch = (): number => 0;
  let count = 0;
  process.on('SIGUSR2', () => {
    console.log(`stall ${++count}: ${Math.round(endWatch())} ms`);
    endWatch = watchLongestBlock();
  });
}
