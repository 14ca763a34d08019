/** Promise 4 covers an update until it is proven. After that, one crash a day is put down to the hardware, and one more for each 250 hosts that run it. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import type { Harm } from './harm.ts';
import { hasVersion } from './updates.ts';

const PROVEN_BY = 20;
const HOSTS_FOR_ONE_MORE = 250;

export function isBadLuck(harm: Harm, all: readonly Harm[], log: readonly LoggedEvent[]): boolean {
  const dayBefore = harm.at - DAY_MS;
  const recent = all.filter(({ update, at }) => update === harm.update && dayBefore < at && at <= harm.at);
  const boots = log.filter((event) => event.what === 'booted').filter(({ at }) => at <= harm.at);
  const latestBoots = [...new Map(boots.map((boot) => [boot.hypervisor, boot])).values()];
  const running = latestBoots.filter((boot) => hasVersion(boot, harm.update)).length;
  if (harm.kind !== 'host crashed' || recent.length > 1 + Math.floor(running / HOSTS_FOR_ONE_MORE))
    return false;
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
