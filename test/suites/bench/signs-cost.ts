/** Benchmark of what the signs of life cost: the same round with them, and with `monitor: false`. */
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { countLoad, type LoadedNight } from '../../support/campaigns/cloud-load.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const SIZE = sized({ full: { hypervisors: 20, serversEach: 10 }, tiny: { hypervisors: 2, serversEach: 1 } });
const MOST_PERCENT_LONGER = 10;
const MOST_REQUESTS = 8;

export async function measureSigns(): Promise<Figure[]> {
  const [without, withSigns] = [await playRound({ monitor: false }), await playRound({})];
  const percent = 100 * (withSigns.minutes / without.minutes - 1);
  const requests = (withSigns.requests - without.requests) / withSigns.moves;
  return [
    {
      what: `signs of life lengthen a round of ${SIZE.hypervisors} hypervisors by`,
      figure: `${percent.toFixed(1)} %`,
      bar: `≤ ${MOST_PERCENT_LONGER} %`,
      met: percent <= MOST_PERCENT_LONGER,
      how: `${withSigns.minutes.toFixed(0)} minutes instead of ${without.minutes.toFixed(0)}, without rings`,
    },
    {
      what: 'signs of life add to each move',
      figure: `${requests.toFixed(1)} requests`,
      bar: `≤ ${MOST_REQUESTS}`,
      met: requests <= MOST_REQUESTS,
      how: `${withSigns.requests} requests for ${withSigns.moves} moves, instead of ${without.requests} for ${without.moves}`,
    },
  ];
}

async function playRound(options: LoadedNight['options']) {
  const { rebooted, requests, log } = await countLoad({
    ...SIZE,
    options: { ...options, limit: SIZE.hypervisors, rings: [] },
  });
  if (rebooted < SIZE.hypervisors) throw new Error(`The round has ended after ${rebooted} hypervisors.`);
  const began = log.find(({ what }) => what === 'cordoned')!.at;
  const ended = log.findLast(({ what }) => what === 'uncordoned')!.at;
  const moves = log.filter(({ what }) => what === 'moved').length;
  return { requests, moves, minutes: (ended - began) / MINUTE_MS };
}
