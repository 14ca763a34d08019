/** The test of truth: reads the pages as people do, each evening and whenever the cloud has come to rest, and compares them with the world. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Agenda } from '../../promises/agenda.ts';
import { stamp } from '../../promises/checker/check.ts';
import type { Site } from '../../promises/site/site.ts';
import { activity } from './activity.ts';
import { type Look, type Rule, takeLook } from './look.ts';
import { owners } from './owners.ts';
import { past, stays } from './past.ts';
import { EVENING_HOUR, plan } from './plan.ts';
import { present } from './present.ts';
import { previews } from './previews.ts';
import { links, words } from './words.ts';

const RULES: Readonly<Record<string, Rule>> = {
  present,
  past,
  stays,
  plan,
  previews,
  activity,
  words,
  links,
  owners,
};
const REST_MS = 12 * MINUTE_MS;

/** Call it before the story begins. The function that it returns takes a last look, and says what was wrong at any look. */
export function watchTruth(site: Site, agenda: Agenda): () => Promise<string[]> {
  const { world, history } = site;
  const [looks, followed] = [[] as Look[], new Set<string>()];
  /** The first of all faults that differ only in their names and numbers. */
  const faults = new Map<string, string>();

  async function look(): Promise<void> {
    if (site.daemon === undefined) return;
    // The simulated daemon pauses for hours while nothing happens.
    await site.daemon.keepHouse();
    const taken = await takeLook(site, { earlier: [...looks], followed });
    looks.push(taken);
    for (const [name, rule] of Object.entries(RULES))
      for (const fault of rule(taken)) {
        const key = `${name} ${fault.replaceAll(/\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b|\d+/g, '#')}`;
        faults.getOrInsert(key, `${name}, seen on ${stamp(world.now)}: ${fault}`);
      }
  }

  const countChanges = (): number => world.log.length + history.all.length;
  const lastChange = (): number => Math.max(world.log.at(-1)?.at ?? 0, history.all.at(-1)?.from ?? 0);
  function awaitRest(seen: number): void {
    agenda.add({
      at: Infinity,
      isDue: () => countChanges() > seen && world.now >= lastChange() + REST_MS,
      take: () => look().then(() => awaitRest(countChanges())),
    });
  }
  function awaitEvening(at: number): void {
    agenda.add({ at, take: () => look().then(() => awaitEvening(at + DAY_MS)) });
  }
  awaitRest(0);
  awaitEvening(world.now - (world.now % DAY_MS) + EVENING_HOUR * HOUR_MS);

  return async () => {
    await look();
    for (const [subject, events] of looks.at(-1)?.histories ?? [])
      site.trace(
        [`history of ${subject}:`, ...events.map(({ at, text }) => `  ${stamp(at)}  ${text}`)].join('\n'),
      );
    return [...faults.values()];
  };
}
