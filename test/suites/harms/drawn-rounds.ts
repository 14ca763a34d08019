/**
 * Draws rounds of 100 hosts for the real rings and rules, with the doubts of the reference site. It prints how many good
 * updates are stopped, and how far bad ones get. Usage: node test/suites/harms/drawn-rounds.ts [ROUNDS] [GUESTS…]
 */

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
const HOSTS = nameHosts({ a: 40, b: 27, c: 20, g: 10, r: 3 });
const MOST_STOPPED = 0.02;

interface Draw {
  readonly guestsOnEach: number;
  readonly stalePorts?: number;
  readonly harm?: NonNullable<ReturnType<NonNullable<Story['afterArrival']>>> & { readonly share: number };
}

const STALE = { fault: 'has a port down in Neutron' } as const;
const HARMS = {
  'all guests hang late': { fault: 'hangs', isLate: true, share: 1 },
  'a third hang late': { fault: 'hangs', isLate: true, share: 1 / 3 },
  'all lose their port': { ...STALE, share: 1 },
  'a third lose their port': { ...STALE, share: 1 / 3 },
} as const;

const [rounds = 1000, ...sizes] = process.argv.slice(2).map(Number);

async function playAll({ guestsOnEach, stalePorts = 1 / 200, harm }: Draw): Promise<RoundResult[]> {
  const random = randomFrom(1);
  const story: Story = {
    hosts: HOSTS,
    guestsOnEach,
    updateOf: () => newKernel(),
    restartsGuests: (host) => host.startsWith('g'),
    hasHeartbeat: () => random() >= 1 / 5,
    hangsByItself: () => random() < 1 / 7 / (HOSTS.length * guestsOnEach),
    afterArrival(_, isUpdated) {
      if (isUpdated && harm && random() < harm.share) return harm;
      return random() < stalePorts ? STALE : undefined;
    },
  };
  const results: RoundResult[] = [];
  while (results.length < rounds) results.push(await playRound(story));
  return results;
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
    `${formatCount(guestsOnEach, 'guest')} on each host, ${formatCount(rounds, 'round')} for each line`,
  );
  const good = await playAll({ guestsOnEach });
  console.log(
    `  good updates: ${describeStops(good)}, ${formatShare(good, ({ nights }) => nights > 3)} take over three nights`,
  );
  if (good.filter(hasStopped).length > MOST_STOPPED * rounds) process.exitCode = 1;
  console.log(
    `  with one stale port in 30: ${describeStops(await playAll({ guestsOnEach, stalePorts: 1 / 30 }))}`,
  );
  for (const [name, harm] of Object.entries(HARMS)) {
    const bad = await playAll({ guestsOnEach, harm });
    const shares = [2, 3, 10].map(
      (hosts) => `${formatShare(bad, ({ reached }) => reached.length > hosts)} pass ${hosts}`,
    );
    console.log(`  ${name}: ${shares.join(', ')} hosts`);
  }
}
