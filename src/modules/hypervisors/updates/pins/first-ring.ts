/** Which kernels have passed their first ring, so that a hypervisor on a rejected kernel may get one without going back. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import type { Ring } from '../../options/start-limit-options.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import { nightOf } from '../../tables/nights.ts';

/** A hypervisor that has passed its checks after its latest reboot. */
interface PassedHost extends Pick<SeenHypervisor, 'kind' | 'aggregates'> {
  readonly kernel: string;
  readonly at: EpochMs;
}

/**
 * A pass counts from the night in which its `ringDays` end, and never in its own. The answer thus stays the same between a
 * plan and its runs, so a host that was planned without a ring never gets the correction. The planner applies the rings.
 */
export function listPastFirstRing(
  passes: readonly PassedHost[],
  { rings: [first = 'all'], ringDays }: Pick<StopRules, 'rings' | 'ringDays'>,
  { kind, now, zone }: Pick<PassedHost, 'kind'> & Present,
): string[] {
  const waitMs = Math.max(1, Math.ceil(ringDays)) * DAY_MS;
  const settled = passes.filter(({ at }) => nightOf(at + waitMs, zone) <= nightOf(now, zone));
  return [...Map.groupBy(settled, ({ kernel }) => kernel)].flatMap(([kernel, hosts]) =>
    fillsRing(hosts, first, kind) ? kernel : [],
  );
}

function fillsRing(hosts: readonly PassedHost[], ring: Ring, kind: string | undefined): boolean {
  if (ring === 'all') return true;
  if ('hypervisors' in ring) return hosts.length >= ring.hypervisors;
  if ('aggregate' in ring) return hosts.some(({ aggregates }) => aggregates.includes(ring.aggregate));
  return hosts.filter((host) => host.kind === kind).length >= ring.perKind;
}
