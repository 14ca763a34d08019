/** What Nova and Neutron show of the life inside a guest. A call that has timed out is not repeated. */
import { z } from 'zod';
import { sum } from '../../../common/totals.ts';
import type { GuestDiagnostics } from '../fleet/cloud.ts';
import type { Session } from './session.ts';

/** Later microversions leave out the statistics of the balloon. */
const DRIVER_FORMAT = { 'openstack-api-version': 'compute 2.47' };

/** Each driver has its own keys, and libvirt's begin with the names of the devices. */
const Diagnostics = z.looseObject({ 'memory-last_update': z.number().optional() });
const PortList = z.object({
  ports: z.array(z.object({ id: z.string(), status: z.string(), admin_state_up: z.boolean() })),
});

/** See `Cloud.diagnostics`. */
export async function readDiagnostics(session: Session, serverId: string): Promise<GuestDiagnostics> {
  const path = `/servers/${serverId}/diagnostics`;
  const call = { service: 'compute', method: 'GET', path, headers: DRIVER_FORMAT, once: true } as const;
  const answer = await session(call, Diagnostics);
  // libvirt gives -1 for a counter that it does not have.
  const countersOf = (suffix: string): number[] =>
    Object.entries(answer).flatMap(([key, count]) =>
      key.endsWith(suffix) && typeof count === 'number' && count >= 0 ? [count] : [],
    );
  const [counts, writes] = [countersOf('_tx_packets'), countersOf('_write')];
  return {
    heartbeatSeconds: answer['memory-last_update'],
    hasSentPackets: counts.length === 0 ? undefined : counts.some((count) => count > 0),
    writtenBytes: writes.length === 0 ? undefined : sum(writes),
  };
}

/** See `Cloud.inactivePorts`. */
export async function listInactivePorts(session: Session, serverId: string): Promise<string[] | undefined> {
  if (!(await session.hasNetwork())) return undefined;
  const query = { device_id: serverId };
  const { ports } = await session(
    { service: 'network', method: 'GET', path: '/ports', query, once: true },
    PortList,
  );
  const enabled = ports.filter((port) => port.admin_state_up);
  return enabled.length === 0
    ? undefined
    : enabled.filter(({ status }) => status !== 'ACTIVE').map(({ id }) => id);
}

const WithDomain = z.object({ server: z.object({ 'OS-EXT-SRV-ATTR:instance_name': z.string().optional() }) });

/** See `Cloud.domainName`. */
export async function readDomainName(session: Session, serverId: string): Promise<string | undefined> {
  const call = { service: 'compute', method: 'GET', path: `/servers/${serverId}`, once: true } as const;
  return (await session(call, WithDomain)).server['OS-EXT-SRV-ATTR:instance_name'];
}
