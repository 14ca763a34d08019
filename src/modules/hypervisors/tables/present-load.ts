/** The load of a hypervisor now: what was last read from the cloud, and what Nightshift has moved since. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { HypervisorLoad, LoadChange } from './servers.ts';

export function presentLoad({ moved = [], ...load }: HypervisorLoad): HypervisorLoad {
  const adjust = (read: number, amountOf: (change: LoadChange) => number): number =>
    Math.max(
      0,
      moved.reduce((total, change) => total + (change.kind === 'arrived' ? 1 : -1) * amountOf(change), read),
    );
  const { vcpus, pcpus = 0, ramMb, diskGb } = load.used;
  return {
    ...load,
    servers: adjust(load.servers, () => 1),
    // The stored lists do not tell dedicated CPUs from shared ones.
    used: {
      vcpus: adjust(vcpus + pcpus, ({ size }) => size.vcpus),
      ramMb: adjust(ramMb, ({ size }) => size.ramMb),
      diskGb: adjust(diskGb, ({ size }) => size.diskGb),
    },
  };
}

/** A server that leaves again, or returns, cancels its earlier entry. */
export function withChange(load: HypervisorLoad, change: LoadChange): HypervisorLoad {
  const { moved = [] } = load;
  const others = moved.filter(({ id }) => id !== change.id);
  const isUndone = moved.some(({ id, kind }) => id === change.id && kind !== change.kind);
  return { ...load, moved: isUndone ? others : [...others, change] };
}

/** The changes that a reading of the cloud has missed, because they happened while it was under way. */
export function listMissedChanges(
  before: HypervisorLoad | undefined,
  { at, servers }: { readonly at: EpochMs; readonly servers: readonly { readonly id: string }[] },
): readonly LoadChange[] | undefined {
  const missed = before?.moved?.filter(
    (change) => change.at >= at && servers.some(({ id }) => id === change.id) === (change.kind === 'left'),
  );
  return missed?.length ? missed : undefined;
}
