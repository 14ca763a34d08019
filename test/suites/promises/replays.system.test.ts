/** Plays the short stories that once broke a promise. */
import { beforeAll, it, vi } from 'vitest';
import { listReplays, readReplay } from './kept-replays.ts';
import { playApart } from './play-apart.ts';

// Vitest starts short files last. One story at a time would leave the second core idle until the suite ends.
beforeAll(() => vi.setConfig({ maxConcurrency: 2 }));

it.concurrent.for(listReplays())('keeps every promise in the story %s', async (name, { expect }) => {
  const { breaches } = await playApart({ story: readReplay(name) });

  expect(breaches).toEqual([]);
});
