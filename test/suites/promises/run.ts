/**
 * Plays seeded sites, and reports each promise that Nightshift breaks.
 *
 *   npm run test:promises -- [--seed N] [--count N] [--parallel N] [--quick]
 *   npm run test:promises -- --seed N --events 1,4 [--keep NAME]
 *   npm run test:promises -- --replay NAME
 *   npm run test:promises -- --mutants [WORD]
 */
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import pMap from 'p-map';
import { messageOf } from '../../../src/common/errors.ts';
import { catchMutants } from './catch-mutants.ts';
import { stamp } from './checker/check.ts';
import { type Breach, PROMISES } from './checker/index.ts';
import { keepReplay, readReplay } from './kept-replays.ts';
import type { Outcome } from './play.ts';
import { endPlayers, playApart } from './play-apart.ts';
import { openResults, traceFile } from './results.ts';
import { shorten, withEvents } from './shorten.ts';
import { drawStory, type Story } from './story.ts';
import { summarize } from './summary.ts';

const OPTIONS = {
  seed: { type: 'string', default: String(randomInt(1e9)) },
  count: { type: 'string' },
  parallel: { type: 'string', default: String(availableParallelism()) },
  quick: { type: 'boolean', default: false },
  events: { type: 'string' },
  keep: { type: 'string' },
  replay: { type: 'string' },
  mutants: { type: 'boolean', default: false },
} as const;
const USUAL_COUNT = 30;

async function main(): Promise<boolean> {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  const { seed, count, parallel, quick, events, keep, replay, mutants } = values;
  if (mutants) return catchMutants(positionals.join(' '), wholeNumber('--parallel', parallel, 1));
  if (positionals.length > 0)
    throw new Error(`"${positionals[0]}" is no option. To choose a seed, use --seed.`);
  if (replay !== undefined) return playOne(readReplay(replay));
  const first = wholeNumber('--seed', seed);
  if (events === undefined && keep === undefined) {
    const length = count === undefined ? USUAL_COUNT : wholeNumber('--count', count, 1);
    const seeds = Array.from({ length }, (_, i) => first + i);
    return search(seeds, { concurrency: wholeNumber('--parallel', parallel, 1), quick });
  }
  const positions = events
    ?.split(',')
    .filter(Boolean)
    .map((word) => wholeNumber('--events', word));
  const { length } = drawStory(first).events;
  if (positions?.some((position) => position >= length))
    throw new Error(`The seed ${first} has the events 0 to ${length - 1}, so --events cannot be ${events}.`);
  const story = positions === undefined ? drawStory(first) : withEvents(drawStory(first), positions);
  if (keep !== undefined) console.log(`The story is kept in ${keepReplay(keep, story)}.`);
  return playOne(story);
}

async function playOne(story: Story): Promise<boolean> {
  const traceTo = traceFile('replay');
  console.log(`${traceTo} will have every event, mail and command.\n${JSON.stringify(story.layout)}`);
  for (const { what, at, hours, afterDrains, isMeeting } of story.events)
    console.log(
      `  day ${(at / 24).toFixed(1)}: ${what}${isMeeting ? ' on a held host' : ''}${afterDrains ? ` at drain ${afterDrains}` : ''}${hours > 0 ? `, for ${hours.toFixed(1)} h` : ''}`,
    );
  const { breaches } = await playApart({ story, traceTo });
  console.log(breaches.length === 0 ? 'Every promise was kept.' : breaches.map(describe).join('\n'));
  return breaches.length === 0;
}

async function search(
  seeds: readonly number[],
  { concurrency, quick }: { concurrency: number; quick: boolean },
) {
  const again = `npm run test:promises -- --seed ${seeds[0]} --count ${seeds.length}`;
  console.log(`If this is interrupted, continue it with: ${again}\n`);
  const results = openResults();
  const outcomes = new Map<number, Outcome>();
  let done = 0;

  async function playSeed(seed: number): Promise<void> {
    const report = (text: string): void => console.log(`${++done} of ${seeds.length}: seed ${seed} ${text}`);
    try {
      const outcome =
        results.get(seed) ?? (await playApart({ story: drawStory(seed), traceTo: traceFile(seed) }));
      results.add(seed, outcome);
      outcomes.set(seed, outcome);
      const { breaches } = outcome;
      report(breaches.length === 0 ? 'keeps every promise.' : `fails.\n${breaches.map(describe).join('\n')}`);
    } catch (error) {
      report(`could not be played. ${messageOf(error)}`);
    }
  }

  async function printReplay([seed, { breaches }]: [number, Outcome]): Promise<void> {
    const story = drawStory(seed);
    const positions = quick ? [...story.events.keys()] : await shorten(story, breaches[0]!);
    const names = positions.map((position) => story.events[position]!.what).join(', ');
    const command = `npm run test:promises -- --seed ${seed} --events ${positions.join() || ','}`;
    console.error(`\n${describe(breaches[0]!)}\n  Events: ${names}\n  Replay: ${command}`);
  }

  await pMap(seeds, playSeed, { concurrency });
  console.log(['', ...summarize([...outcomes.values()])].join('\n'));
  const failures = [...outcomes].filter(([, { breaches }]) => breaches.length > 0);
  if (failures.length > 0 && !quick)
    console.log('\nLooking for the fewest events that still fail; --quick skips that.');
  await pMap(failures, printReplay, { concurrency });
  const passed = outcomes.size - failures.length;
  console.log(`\npromises: ${passed} passed, ${seeds.length - passed} failed`);
  return passed === seeds.length;
}

function describe({ promise, at, fault }: Breach): string {
  return `  Promise ${promise}, "${PROMISES[promise - 1]!.title}", is broken on ${stamp(at)}: ${fault}.`;
}

function wholeNumber(flag: string, text: string, least = 0): number {
  if (!/^\d+$/.test(text) || Number(text) < least)
    throw new Error(`${flag} takes a whole number from ${least}, and not "${text}".`);
  return Number(text);
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 1;
} finally {
  await endPlayers();
}
