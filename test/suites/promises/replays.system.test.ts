/** Plays the short stories that once broke a promise. */
import pMap from 'p-map';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { listReplays, readReplay } from './kept-replays.ts';
import type { Outcome } from './play.ts';
import { endPlayers, playApart } from './play-apart.ts';
import { PATTERN_NAMES } from './wording.ts';

const AT_ONCE = 2;
const outcomes = new Map<string, Promise<Outcome>>();

function playOnce(name: string): Promise<Outcome> {
  if (!outcomes.has(name)) outcomes.set(name, playApart({ story: readReplay(name) }));
  return outcomes.get(name)!;
}

// Vitest starts short files last. One story at a time would leave the second core idle until the suite ends.
beforeAll(() => vi.setConfig({ maxConcurrency: AT_ONCE }));
afterAll(endPlayers);

it.concurrent.for(listReplays())('keeps every promise in the story %s', async (name, test) => {
  const { breaches } = await playOnce(name);

  test.expect(breaches).toEqual([]);
});

// Each story has a time limit of its own.
it('has no pattern in wording.ts that matches nothing in any of these stories', { timeout: 0 }, async () => {
  const all = await pMap(listReplays(), playOnce, { concurrency: AT_ONCE });
  const matched = new Set(all.flatMap((outcome) => outcome.matched));

  expect(PATTERN_NAMES.filter((name) => !matched.has(name))).toEqual([]);
});
