/** Finds the fewest events of a story that still break a promise. */
import type { Breach } from './checker/index.ts';
import { playApart } from './play-apart.ts';
import { timeAt } from './site/start.ts';
import type { Story } from './story.ts';

/** Returns the positions of those events. It tries the story without each event, the latest first. */
export async function shorten(story: Story, breach: Breach, play = playApart): Promise<number[]> {
  async function stillFails(positions: readonly number[]): Promise<boolean> {
    const { breaches } = await play({
      story: withEvents(story, positions),
      untilBroken: breach.promise,
    });
    return breaches.some(({ check }) => check === breach.check);
  }

  let kept = [...story.events.keys()];
  const earlier = kept.filter((position) => timeAt(story.events[position]!.at) <= breach.at);
  if (earlier.length < kept.length && (await stillFails(earlier))) kept = earlier;
  for (const position of kept.toReversed()) {
    const fewer = kept.filter((other) => other !== position);
    if (await stillFails(fewer)) kept = fewer;
  }
  return kept;
}

export function withEvents(story: Story, positions: readonly number[]): Story {
  return { ...story, events: story.events.filter((_, position) => positions.includes(position)) };
}
