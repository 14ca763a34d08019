/** Health of the cloud, as reported by Nova and Neutron: servers in ERROR, and services and agents that are down. */
import { z } from 'zod';
import type { CloudHealth, Server } from '../fleet/cloud.ts';
import { formatOnHost, type HostAgent, hostIn, listAgents } from './agents.ts';
import { silentCell, silentHosts } from './hypervisors.ts';
import { listErrorServers, readServerRow, toServer } from './servers.ts';
import type { Session } from './session.ts';
import { withoutTestServers } from './test-servers.ts';

/** For services in a silent cell, Nova returns only the host. */
const Service = z.discriminatedUnion('status', [
  z.object({ status: z.literal('UNKNOWN'), host: z.string() }),
  z.object({
    status: z.enum(['enabled', 'disabled']),
    host: z.string(),
    binary: z.string(),
    state: z.enum(['up', 'down']),
  }),
]);

const ServiceList = z.object({ services: z.array(Service) });

/** Throws a retryable OpenStackError while a cell is silent. */
export async function readCloudHealth(session: Session): Promise<CloudHealth> {
  // Before the list of servers, which hangs in 2026.1 while a cell is silent.
  const services = await readServices(session);
  const [errors, agents] = await Promise.all([listErrorServers(session), listAgents(session)]);
  return {
    errors: errorsAmong(await withoutTestServers(session, errors)),
    down: downAmong(services, agents),
  };
}

/** See `Cloud.remainingFaults`. */
export async function readRemainingFaults(session: Session, faults: CloudHealth): Promise<CloudHealth> {
  const servers: Server[] = [];
  for (const { id } of faults.errors) {
    const row = await readServerRow(session, id);
    if (row !== undefined) servers.push(toServer(row));
  }
  const down: string[] = [];
  for (const host of new Set(faults.down.map(hostIn)))
    down.push(...downAmong(await readServices(session, { host }), await listAgents(session, { host })));
  return { errors: errorsAmong(servers), down: faults.down.filter((one) => down.includes(one)) };
}

/** Nova's services of all kinds. */
async function readServices(session: Session, query?: { readonly host: string }) {
  const { services } = await session(
    { service: 'compute', method: 'GET', path: '/os-services', everyCell: true, ...(query && { query }) },
    ServiceList,
  );
  const silent = silentHosts(services);
  if (silent.length > 0) throw silentCell(silent);
  return services.filter((service) => service.status !== 'UNKNOWN');
}

function errorsAmong(servers: readonly Server[]): CloudHealth['errors'] {
  return servers
    .filter(({ status, hypervisor }) => status === 'ERROR' && hypervisor !== '')
    .map(({ id, name, hypervisor }) => ({ id, name, hypervisor }));
}

function downAmong(
  services: Awaited<ReturnType<typeof readServices>>,
  agents: readonly HostAgent[],
): CloudHealth['down'] {
  // Neutron's agents are not disabled with a host, so ignore those on hosts whose compute service is disabled.
  const out = new Set(services.filter(({ status }) => status === 'disabled').map(({ host }) => host));
  const down = [
    ...services.filter(({ status, state }) => status === 'enabled' && state === 'down').map(formatOnHost),
    ...agents.filter(({ alive, enabled, host }) => enabled && !alive && !out.has(host)).map(formatOnHost),
  ];
  return down.toSorted((a, b) => a.localeCompare(b));
}
