/** A stop or a killed daemon at each request of a reboot: no act follows a stop, and none happens twice. */
import { it } from 'vitest';
import { expectSafeInterruptions, STORIES } from '../support/interrupted-reboot.ts';

it.for(STORIES)('a reboot with the servers $servers is safe after $interruption at each request', (story) =>
  expectSafeInterruptions(story, 'each request'),
);
