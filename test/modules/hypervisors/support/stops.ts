/** Applies `decideStops` to a few records, as the steps that recorded them would have. */
import type { Breakers } from '../../../../src/core/breakers/breakers.ts';
import { open } from '../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import {
  decideStops,
  type StopFacts,
} from '../../../../src/modules/hypervisors/harm/breakers/decide-stops.ts';
import { parseStopRules } from '../../../../src/modules/hypervisors/options/stop-rules.ts';
import type { RebootRecords } from '../../../../src/modules/hypervisors/tables/reboots.ts';

/** Returns the breakers that are open afterwards. `rule` has options of the campaign. */
export function openBreakers(
  stored: Breakers,
  records: RebootRecords,
  {
    rule,
    hosts = new Map(),
    ...facts
  }: { rule: Record<string, unknown>; hosts?: StopFacts['hosts'] } & Pick<StopFacts, 'now'>,
): Breakers {
  const breakers = { ...stored };
  const reboots = Object.entries(records).map(([name, record]) => ({ ...record, name }));
  const rules = parseStopRules(rule, hosts.size);
  for (const { name } of reboots)
    for (const { breaker, ...opening } of decideStops(name, { ...facts, rules, hosts, reboots, breakers }))
      breakers[breaker] = open(breakers[breaker], opening);
  return Object.fromEntries(Object.entries(breakers).filter(([, { state }]) => state === 'open'));
}
