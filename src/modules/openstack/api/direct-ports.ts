/** Finds the servers with a port that Nova unplugs from the guest for the whole of a live migration, such as an SR-IOV port. */
import { z } from 'zod';
import { eachPage } from './pages.ts';
import type { Session } from './session.ts';

/** The guest drives these devices itself. A port of the type `macvtap` uses SR-IOV too, but moves with its guest. */
const UNPLUGGED_VNICS: ReadonlySet<string> = new Set([
  'direct',
  'direct-physical',
  'accelerator-direct',
  'accelerator-direct-physical',
  'remote-managed',
  'vdpa',
]);

const Port = z.object({ device_id: z.string(), 'binding:vnic_type': z.string().default('normal') });

/** Neutron cannot filter by the type of a port, so an empty filter reads all ports of the cloud. */
type PortFilter = Readonly<Partial<Record<'device_id' | 'binding:host_id', string>>>;

/** Returns their ids. With `once`, a call that fails is not repeated. */
export async function listServersWithDirectPorts(
  session: Session,
  filter: PortFilter,
  { once = false } = {},
): Promise<string[]> {
  if (!(await session.hasNetwork())) return [];
  const query = { ...filter, limit: '1000' };
  const call = { service: 'network', method: 'GET', path: '/ports', query, ...(once && { once }) } as const;
  const ids: string[] = [];
  for await (const ports of eachPage(session, call, { key: 'ports', row: Port }))
    ids.push(
      ...ports.flatMap((port) => (UNPLUGGED_VNICS.has(port['binding:vnic_type']) ? port.device_id : [])),
    );
  return ids;
}
