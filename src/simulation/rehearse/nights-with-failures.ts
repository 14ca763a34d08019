/** How failed reboots prolong a campaign: a night ends when more hypervisors have failed than `maxFailed` allows. */
import { randomFrom } from '../../common/random.ts';
import { spreadOf } from './forecast.ts';

const SAMPLES = 200;

interface Failures {
  readonly maxFailed: number;
  /** A failure stops counting once so many later reboots have passed. Default: never. */
  readonly outweighingPasses?: number;
  readonly failureRate: number;
}

/**
 * The number of nights that nine campaigns in ten do not exceed. `perNight`: the reboots of each night if none fails.
 * The last night is only partly used, so it and any further nights can do as much as the busiest one.
 */
export function nightsWithFailures(
  perNight: readonly number[],
  { maxFailed, outweighingPasses = Infinity, failureRate }: Failures,
): number {
  const random = randomFrom(1);
  const total = perNight.reduce((sum, count) => sum + count, 0);
  const busiest = Math.max(0, ...perNight);
  const play = (): number => {
    let nights = 0;
    for (let left = total; left > 0; nights += 1) {
      let room = nights < perNight.length - 1 ? perNight[nights]! : busiest;
      // For each failure that counts, the passes since.
      let counted: number[] = [];
      for (; room > 0 && left > 0 && counted.length <= maxFailed; room -= 1, left -= 1)
        counted =
          random() < failureRate
            ? [...counted, 0]
            : counted.map((passes) => passes + 1).filter((passes) => passes < outweighingPasses);
    }
    return nights;
  };
  return Math.max(perNight.length, spreadOf(Array.from({ length: SAMPLES }, play)).p90);
}
