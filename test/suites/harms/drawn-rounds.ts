/**
 * Draws rounds for the real rings and rules, with the doubts of the reference site. It prints how many good updates are
 * stopped, what their readings cost, and how far bad ones get.
 *
 *   node test/suites/harms/drawn-rounds.ts [--hosts 12 | 100 | 700] [--good] [ROUNDS] [GUESTS…]
 */

import { parseArgs } from 'node:util';
import { formatCount } from '../../../src/common/format.ts';
import { randomFrom } from '../../../src/common/random.ts';
import { targetOfBreaker } from '../../../src/modules/hypervisors/names/breakers.ts';
import {
  nameHosts,
  playRound,
  type RoundResult,
  type Story,
} from '../../modules/hypervisors/support/ruled-round.ts';
import { newKernel } from '../../modules/hypervisors/support/updates.ts';

/** The guests of the kind `g` have GPUs. */
const FLEETS: Readonly<Record<string, Record<string, number>>> = {
  12: { a: 6, b: 4, g: 2 },
  100: { a: 40, b: 27, c: 20, g: 10, r: 3 },
  700: { a: 280, b: 189, c: 140, g: 70, r: 21 },
};
const MOST_STOPPED = 0.02;
const MOST_REQUESTS = 40_000;
/** With five guests on each host, a bad update may pass 25 hosts in this share of its rounds. */
const MOST_PAST_WAVE = 0.05;
/** Each week, one guest in 500 hangs by itself. */
const HANGS_A_DAY = 1 / 7 / 500;
const WATCHED_DAYS = 6;

interface Draw {
  readonly guestsOnEach: number;
  readonly stalePorts?: number;
  readonly harm?: NonNullable<ReturnType<NonNullable<Story['afterArrival']>>> & { readonly share: number };
}

const STALE = { fault: 'has a port down in Neutron' } as const;
const HARMS = {
  'all guests hang after 6 hours': { fault: 'hangs', afterHours: 6, share: 1 },
  'a third hang after 6 hours': { fault: 'hangs', afterHours: 6, share: 1 / 3 },
  'a third hang after 30 hours': { fault: 'hangs', afterHours: 30, share: 1 / 3 },
  'all lose their port': { ...STALE, share: 1 },
  'a third lose their port': { ...STALE, share: 1 / 3 },
} as const;

const { values, positionals } = parseArgs({
  options: { hosts: { type: 'string', default: '100' }, good: { type: 'boolean' } },
  allowPositionals: true,
});
const [rounds = 1000, ...sizes] = positionals.map(Number);
const fleet = FLEETS[values.hosts];
if (fleet === undefined) throw new Error(`--hosts must be one of ${Object.keys(FLEETS).join(', ')}.`);
const HOSTS = nameHosts(fleet);

function drawStory({ guestsOnEach, stalePorts = 1 / 200, harm }: Draw): Story {
  const random = randomFrom(1);
  return {
    daysAfterRound: WATCHED_DAYS,
    hosts: HOSTS,
    guestsOnEach,
    updateOf: () => newKernel(),
    restartsGuests: (host) => host.startsWith('g'),
    hasHeartbeat: () => random() >= 1 / 5,
    hangsByItself: () => (random() < HANGS_A_DAY ? 24 * random() : undefined),
    afterArrival(_, isUpdated) {
      if (isUpdated && harm && random() < harm.share) return harm;
      return random() < stalePorts ? STALE : undefined;
    },
  };
}

async function playAll(draw: Draw): Promise<RoundResult[]> {
  const story = drawStory(draw);
  const results: RoundResult[] = [];
  while (results.length < rounds) results.push(await playRound(story));
  return results;
}

async function countRequests(draw: Draw): Promise<number> {
  let requests = 0;
  await playRound({ ...drawStory(draw), countReadings: (guests) => void (requests += guests) });
  return requests;
}

function formatShare(results: readonly RoundResult[], counts: (result: RoundResult) => boolean): string {
  return `${((100 * results.filter(counts).length) / rounds).toFixed(1)} %`;
}

function hasStopped({ stops }: RoundResult): boolean {
  return stops.length > 0;
}

function describeStops(results: readonly RoundResult[]): string {
  const hasEnded = ({ stops }: RoundResult): boolean =>
    stops.some((name) => targetOfBreaker(name) === undefined);
  return `${formatShare(results, hasEnded)} stop, ${formatShare(results, (one) => hasStopped(one) && !hasEnded(one))} only bar a target`;
}

for (const guestsOnEach of sizes.length > 0 ? sizes : [1, 2, 5, 10]) {
  console.log(
    `${formatCount(guestsOnEach, 'guest')} on each of ${HOSTS.length} hosts, ${formatCount(rounds, 'round')} for each line`,
  );
  const good = await playAll({ guestsOnEach });
  console.log(
    `  good updates: ${describeStops(good)}, ${formatShare(good, ({ nights }) => nights > 3)} take over three nights`,
  );
  if (good.filter(hasStopped).length > MOST_STOPPED * rounds) process.exitCode = 1;
  const requests = await countRequests({ guestsOnEach });
  console.log(`  the readings of one good update cost Nova ${requests} requests`);
  if (requests > MOST_REQUESTS) process.exitCode = 1;
  if (values.good) continue;
  console.log(
    `  with one stale port in 30: ${describeStops(await playAll({ guestsOnEach, stalePorts: 1 / 30 }))}`,
  );
  for (const [name, harm] of Object.entries(HARMS)) {
    const bad = await playAll({ guestsOnEach, harm });
    const shares = [2, 3, 10, 25].map(
      (hosts) => `${formatShare(bad, ({ reached }) => reached.length > hosts)} pass ${hosts}`,
    );
    console.log(`  ${name}: ${formatShare(bad, hasStopped)} stop, ${shares.join(', ')} hosts`);
    const pastWave = bad.filter(({ reached }) => reached.length > 25).length;
    const hasGoal = guestsOnEach === 5 && name === 'a third hang after 6 hours';
    if (hasGoal && pastWave > MOST_PAST_WAVE * rounds) process.exitCode = 1;
  }
}
