/** Batches of hypervisors that are rebooted in parallel: several empty ones at a time, all others alone. */
import {
  type FailureDomain,
  type FailureDomainKind,
  isOfKind,
} from '../../../openstack/fleet/failure-domains.ts';
import type { ParallelEmpty } from '../../options/reboot-options.ts';
import { hasFailedDrain } from '../reboot-plan.ts';

interface QueuedHypervisor {
  readonly name: string;
  /** Number of guests that must move first. */
  readonly guests: number;
  readonly domains: readonly FailureDomain[];
  /** Set if its drain has failed; it then keeps its place behind all others. */
  readonly givenBackAt?: string;
  readonly leadsNight?: true;
}

/**
 * A batch starts when the previous batch has finished. Each takes empty hypervisors in order, within the limits. Those
 * that do not fit go into a later batch. They must not use up the night of a hypervisor that owners expect.
 */
export function batchesOf<T extends QueuedHypervisor>(
  order: readonly T[],
  limits: ParallelEmpty,
): readonly T[][] {
  const batches: T[][] = [];
  const allEmpty = order.filter((queued) => queued.guests === 0 && !hasFailedDrain(queued));
  let remaining = allEmpty;
  while (remaining.length > 0) {
    const batch = fillBatch(remaining, limits);
    batches.push(batch);
    remaining = remaining.filter((candidate) => !batch.includes(candidate));
  }
  const { leading = [], others = [] } = Object.groupBy(
    order.filter((candidate) => !allEmpty.includes(candidate)),
    (candidate) => (candidate.leadsNight && !hasFailedDrain(candidate) ? 'leading' : 'others'),
  );
  return [...leading.map((one) => [one]), ...batches, ...others.map((one) => [one])];
}

function fillBatch<T extends QueuedHypervisor>(
  queue: readonly T[],
  { atOnce, perZone, perRack }: ParallelEmpty,
): T[] {
  const counts = new Map<FailureDomain, number>();
  const limitByKind: Readonly<Record<FailureDomainKind, number>> = {
    zone: perZone,
    rack: perRack,
    aggregate: Number.POSITIVE_INFINITY,
  };
  const fits = (domain: FailureDomain): boolean => {
    const kind = (['zone', 'rack', 'aggregate'] as const).find((kind) => isOfKind(domain, kind))!;
    return (counts.get(domain) ?? 0) < limitByKind[kind];
  };
  const batch: T[] = [];
  for (const candidate of queue) {
    // The first always goes, regardless of the limits.
    if (batch.length >= atOnce || (batch.length > 0 && !candidate.domains.every(fits))) continue;
    batch.push(candidate);
    for (const domain of candidate.domains) counts.set(domain, (counts.get(domain) ?? 0) + 1);
  }
  return batch;
}
