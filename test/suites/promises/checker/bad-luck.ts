/** Promise 4 covers an update until it is proven. After that, a lone crash is put down to the hardware. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import type { Harm } from './harm.ts';
import { hasVersion } from './updates.ts';

const PROVEN_BY = 20;

export function isBadLuck(harm: Harm, all: readonly Harm[], log: readonly LoggedEvent[]): boolean {
  const dayBefore = harm.at - DAY_MS;
  const recent = all.filter(({ update, at }) => update === harm.update && dayBefore < at && at <= harm.at);
  if (harm.kind !== 'host crashed' || recent.length > 1) return false;
  const hasUpdate = new Map<string, boolean>();
  const withGuests = new Set<string>();
  for (const event of log.filter(({ at }) => at <= dayBefore)) {
    if (event.what === 'booted') hasUpdate.set(event.hypervisor, hasVersion(event, harm.update));
    if (event.what !== 'moved' && event.what !== 'guest started') continue;
    const host = event.what === 'moved' ? event.to : event.hypervisor;
    if (hasUpdate.get(host)) withGuests.add(host);
  }
  return withGuests.size >= PROVEN_BY;
}
