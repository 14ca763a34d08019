/** Plays the short stories that once broke a promise. */
import { expect, it } from 'vitest';
import { listReplays, readReplay } from './kept-replays.ts';
import { playApart } from './play-apart.ts';

it.each(listReplays())('keeps every promise in the story %s', async (name) => {
  const { breaches } = await playApart({ story: readReplay(name) });

  expect(breaches).toEqual([]);
});
