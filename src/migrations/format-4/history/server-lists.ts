/** Release 0.12.0 noted its moves beside the lists of servers, and each view applied them. They go into the lists now. */

import type { Json } from '../../../core/engine/job.ts';
import { withChange } from '../../../modules/hypervisors/tables/change-load.ts';
import {
  HYPERVISOR_LOADS,
  type LoadChange,
  type StoredServer,
} from '../../../modules/hypervisors/tables/servers.ts';
import { readStoredRows, type StoredData } from '../../stored-data.ts';

type OldChange = Omit<LoadChange, 'at'> & { readonly at: string; readonly listedOn: string };
type OldLoad = { readonly moved?: readonly OldChange[] } & Readonly<Record<string, Json>>;

export async function applyMovesToLists(data: StoredData): Promise<void> {
  const { redis, prefix } = data;
  const lists = await readStoredRows<StoredServer[]>(data, 'hypervisor-servers');
  const servers = new Map([...lists.values()].flat().map((server) => [server.id, server]));
  // Together, because a list that has lost a server no longer describes it for the list that gains it.
  const writes = redis.multi();
  for (const [name, { moved = [], ...load }] of await readStoredRows<OldLoad>(data, HYPERVISOR_LOADS.name)) {
    if (moved.length === 0) continue;
    const changes = moved.map(({ id, at, kind, size }) => ({ id, at: Date.parse(at), kind, size }));
    const stayed = (lists.get(name) ?? []).filter(({ id }) => !changes.some((change) => change.id === id));
    const arrived = changes.flatMap(({ id, kind }) => (kind === 'arrived' && servers.get(id)) || []);
    const present = changes.reduce(withChange, HYPERVISOR_LOADS.fromStored(load));
    writes.hset(`${prefix}:table:hypervisor-servers`, name, JSON.stringify([...stayed, ...arrived]));
    writes.hset(
      `${prefix}:table:${HYPERVISOR_LOADS.name}`,
      name,
      JSON.stringify(HYPERVISOR_LOADS.toStored(present)),
    );
  }
  await writes.del(`${prefix}:table:hypervisor-last-moves`).exec();
}
