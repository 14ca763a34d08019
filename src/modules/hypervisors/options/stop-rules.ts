/** The options of a campaign that say how many failures stop its work. */
import { z } from 'zod';
import { isMapping } from '../../../common/is-mapping.ts';
import { campaignSettings } from './campaign-options.ts';

const StopRulesSchema = z
  .object(campaignSettings)
  .pick({ maxFailed: true, breaker: true, rings: true, ringDays: true });
export type StopRules = z.output<typeof StopRulesSchema>;

type Written = Readonly<Record<string, unknown>>;

/** `written` are the options without their defaults, because a limit that the site has written stays firm. */
export function parseStopRules(written: Written, hypervisors: number): StopRules {
  const rules = StopRulesSchema.parse(written);
  if (rules.breaker.percent === undefined) return rules;
  const eachNight = Math.max(2, Math.floor(hypervisors / 100));
  const fixed = listFixedLimits(written);
  return {
    ...rules,
    maxFailed: fixed.includes('maxFailed') ? rules.maxFailed : eachNight,
    breaker: fixed.includes('breaker.failures')
      ? rules.breaker
      : { ...rules.breaker, failures: 4 * eachNight },
  };
}

/** The limits that would grow with the fleet if the site had not written them. */
export function listFixedLimits({ maxFailed, breaker }: Written): string[] {
  const limits = Object.entries({ maxFailed, 'breaker.failures': isMapping(breaker) ? breaker.failures : undefined });
  return limits.flatMap(([name, value]) => (value === undefined ? [] : name));
}
