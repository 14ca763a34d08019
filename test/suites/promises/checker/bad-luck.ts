/** Promise 4 covers a kernel until it is proven. After that, a lone crash is put down to the hardware. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import type { Harm } from './harm.ts';

const PROVEN_BY = 20;

export function isBadLuck(harm: Harm, all: readonly Harm[], log: readonly LoggedEvent[]): boolean {
  const dayBefore = harm.at - DAY_MS;
  const recent = all.filter(({ kernel, at }) => kernel === harm.kernel && dayBefore < at && at <= harm.at);
  if (harm.kind !== 'host crashed' || recent.length > 1) return false;
  const kernels = new Map<string, string>();
  const withGuests = new Set<string>();
  for (const event of log.filter(({ at }) => at <= dayBefore)) {
    if (event.what === 'booted') kernels.set(event.hypervisor, event.kernel);
    if (event.what !== 'moved' && event.what !== 'guest started') continue;
    const host = event.what === 'moved' ? event.to : event.hypervisor;
    if (kernels.get(host) === harm.kernel) withGuests.add(host);
  }
  return withGuests.size >= PROVEN_BY;
}
