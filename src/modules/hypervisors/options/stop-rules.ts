/** The options of a campaign that say how many failures stop its work. */
import { z } from 'zod';
import { campaignSettings } from './campaign-options.ts';

const StopRulesSchema = z
  .object(campaignSettings)
  .pick({ maxFailed: true, breaker: true, rings: true, ringDays: true });
export type StopRules = z.output<typeof StopRulesSchema>;

/** `written` are the options as the site has written them, without their defaults. */
export function parseStopRules(written: Readonly<Record<string, unknown>>): StopRules {
  return StopRulesSchema.parse(written);
}
