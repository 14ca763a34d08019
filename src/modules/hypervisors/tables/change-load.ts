/** How the stored load and list of a hypervisor follow the servers that come and go between two readings of the cloud. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { HypervisorLoad, LoadChange, StoredServer } from './servers.ts';

/** A step and the look at Nova may both report one change, which counts once. */
export function withChange(load: HypervisorLoad, change: LoadChange): HypervisorLoad {
  const { changes = [] } = load;
  const { id, kind, size } = change;
  if (changes.some((earlier) => earlier.id === id && earlier.kind === kind)) return load;
  const adjust = (amount: number, by: number): number =>
    Math.max(0, amount + (kind === 'arrived' ? by : -by));
  const { vcpus, pcpus = 0, ramMb, diskGb } = load.used;
  return {
    ...load,
    servers: adjust(load.servers, 1),
    // The stored lists do not tell dedicated CPUs from shared ones.
    used: {
      vcpus: adjust(vcpus + pcpus, size.vcpus),
      ramMb: adjust(ramMb, size.ramMb),
      diskGb: adjust(diskGb, size.diskGb),
    },
    changes: [...changes.filter((earlier) => earlier.id !== id), change],
  };
}

export interface Reading {
  /** When it began. It has missed whatever has happened while it was under way. */
  readonly at: EpochMs;
  readonly servers: readonly StoredServer[];
}

function listChangesSince(stored: HypervisorLoad | undefined, at: EpochMs): readonly LoadChange[] {
  return stored?.changes?.filter((change) => change.at >= at) ?? [];
}

/** The load that was read, with the changes that the reading has missed. */
export function mergeLoad(
  stored: HypervisorLoad | undefined,
  { at, servers }: Reading,
  { capacity, used }: Pick<HypervisorLoad, 'capacity' | 'used'>,
): HypervisorLoad {
  return listChangesSince(stored, at)
    .filter(({ id, kind }) => servers.some((server) => server.id === id) === (kind === 'left'))
    .reduce(withChange, { at, servers: servers.length, capacity, used });
}

/** The list that was read, except where the stored one or its load knows something newer. */
export function mergeList(
  stored: readonly StoredServer[],
  { at, servers }: Reading,
  load: HypervisorLoad | undefined,
): StoredServer[] {
  const newer = new Map(stored.filter(({ changedAt = 0 }) => changedAt >= at).map((one) => [one.id, one]));
  const left = new Set(listChangesSince(load, at).flatMap(({ id, kind }) => (kind === 'left' ? id : [])));
  const read = servers.filter(({ id }) => !left.has(id));
  return [
    ...read.map((server) => {
      const { status, changedAt } = newer.get(server.id) ?? server;
      return { ...server, status, changedAt };
    }),
    ...newer.values().filter(({ id }) => !read.some((server) => server.id === id)),
  ];
}
