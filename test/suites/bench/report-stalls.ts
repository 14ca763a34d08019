/** Loaded into a daemon. At each SIGUSR2, it prints the longest stall of the event loop since the signal before. */
import { isMainThread } from 'node:worker_threads';
import { watchLongestBlock } from '../../support/longest-block.ts';

if (isMainThread) {
  let endWatch = watchLongestBlock();
  let count = 0;
  process.on('SIGUSR2', () => {
    console.log(`stall ${++count}: ${Math.round(endWatch())} ms`);
    endWatch = watchLongestBlock();
  });
}
