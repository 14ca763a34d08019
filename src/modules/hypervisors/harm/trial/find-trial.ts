/** What the rings of a site demand of an update before it counts as tried on a hypervisor. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import { sum } from '../../../../common/totals.ts';
import { isRingOfKinds, type Ring } from '../../options/start-limit-options.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import { isOwnReason } from '../../tables/disable-reason.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { Trial } from '../../tables/trial.ts';

export type KnownHosts = ReadonlyMap<string, Pick<SeenHypervisor, 'kind' | 'up' | 'disabled' | 'aggregates'>>;

type RingRules = Pick<StopRules, 'rings' | 'ringDays'>;

/** It is stored, so never change its form. */
export function fingerprintRings({ rings, ringDays }: RingRules): string {
  return JSON.stringify([rings, ringDays]);
}

/** Undefined at a site without rings. The rings after that of the kinds are no part of the trial. */
export function findTrial(
  hypervisor: string,
  { rings, ringDays }: RingRules,
  hosts: KnownHosts,
): Trial | undefined {
  const available = [...hosts]
    .filter(
      ([name, { up, disabled }]) =>
        name === hypervisor || (up && (disabled === undefined || isOwnReason(disabled))),
    )
    .map(([, host]) => host);
  const { kind, aggregates: own } = hosts.get(hypervisor) ?? {};
  const sizeOf = (ring: Ring): number => {
    if (ring === 'all') return available.length;
    if ('hypervisors' in ring) return ring.hypervisors;
    if ('aggregate' in ring)
      return available.filter(({ aggregates }) => aggregates.includes(ring.aggregate)).length;
    return Math.min(ring.perKind, available.filter((host) => host.kind === kind).length);
  };
  const [first = 'all'] = rings;
  if (first === 'all') return undefined;
  const isOutsideFirst = 'aggregate' in first && own?.includes(first.aggregate) === false;
  const sizeOfFirst = isOutsideFirst ? 0 : Math.max(1, sizeOf(first));
  const trial = {
    firstRing: isRingOfKinds(first) ? 'of its kind' : sizeOfFirst,
    guestsMs: ringDays * DAY_MS,
  } as const;
  const ofKinds = rings.find(isRingOfKinds);
  if (ofKinds !== undefined) return { ...trial, kind, hosts: sizeOf(ofKinds) };
  return { ...trial, hosts: sum([first, ...rings.slice(1, -1)].map(sizeOf)) };
}
