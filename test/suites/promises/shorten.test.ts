/** How a failing story is cut down to the events that matter. */
import { expect, it } from 'vitest';
import type { Order } from './play-apart.ts';
import { shorten } from './shorten.ts';
import { timeAt } from './site/start.ts';
import { drawStory } from './story.ts';

const KERNELS = Array.from(
  { length: 8 },
  (_, i) => ({ what: 'kernel', at: 24 * i, hours: 0, seed: i }) as const,
);
const STORY = { ...drawStory(1), events: KERNELS };

it.each([[[]], [[0]], [[1, 4]], [[0, 2, 5]]])(
  'keeps exactly the events %j that the failure needs',
  async (needed) => {
    const breach = { promise: 1, check: 'the check that failed', at: timeAt(STORY.events[5]!.at), fault: '' };
    const other = { ...breach, check: 'a check that fails in every story' };
    async function play({ story }: Order) {
      const fails = needed.every((position) => story.events.includes(STORY.events[position]!));
      return {
        breaches: fails ? [other, breach] : [other],
        cases: {},
        occurrences: [],
        matched: [],
        days: 0,
      };
    }

    expect(await shorten(STORY, breach, play)).toEqual(needed);
  },
);
