/** The options of a campaign that say how many failures stop its work. */
import { z } from 'zod';
import { campaignSettings } from './campaign-options.ts';

const StopOptionsSchema = z
  .object(campaignSettings)
  .pick({ maxFailed: true, breaker: true, rings: true, ringDays: true });
type StopOptions = z.output<typeof StopOptionsSchema>;

export type StopRules = StopOptions & {
  readonly maxFailed: number;
  readonly breaker: { readonly failures: number; readonly percent: number };
  /** What the default limits put down to chance. A limit that the site has written puts nothing down to it. */
  readonly chance: {
    /** A failure stops counting for `maxFailed` once so many later reboots have passed. */
    readonly outweighingPasses: number;
    /** `breaker.percent` tolerates at least so many. */
    readonly failuresOfKind: number;
  };
};

/** A limit that the site has not written grows with the number of its hypervisors. */
export function parseStopRules(options: Readonly<Record<string, unknown>>, hypervisors: number): StopRules {
  const { maxFailed, breaker, ...rollout } = StopOptionsSchema.parse(options);
  const eachNight = Math.max(2, Math.floor(hypervisors / 100));
  return {
    ...rollout,
    maxFailed: maxFailed ?? eachNight,
    breaker: { ...breaker, failures: breaker.failures ?? 4 * eachNight, percent: breaker.percent ?? 5 },
    chance: {
      outweighingPasses: maxFailed === undefined ? 20 : Infinity,
      failuresOfKind: breaker.percent === undefined ? 2 : 0,
    },
  };
}
