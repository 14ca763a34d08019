/** Neutron API, limited to reading lists. */

import { createHash } from 'node:crypto';
import { isPortActive } from '../guest-life.ts';
import type { SimulatedHypervisor, SimulatedNetworkAgent } from '../state.ts';
import type { World } from '../world.ts';
import {
  dispatch,
  type Route,
  type ServiceHandler,
  type ServiceRequest,
  type ServiceResponse,
} from './http.ts';
import type { Keystone } from './keystone.ts';
import { isAlive, networkAgents, reportedAt } from './network-agents.ts';
import { defaultNetwork } from './network-resources.ts';

export function openNeutron(world: World, keystone: Keystone): ServiceHandler {
  const routes: readonly Route[] = [
    ['GET', /^\/?$/, ({ url }) => ({ status: 200, body: { versions: [version(url)] } })],
    ['GET', /^\/v2\.0\/agents(\.json)?$/, listAgents],
    ['GET', /^\/v2\.0\//, listResources],
  ];

  function listResources(ask: ServiceRequest): ServiceResponse {
    const { user } = keystone.check(ask);
    const { network, servers, rowsPerPage } = world.state;
    const path = ask.path.replace('/v2.0/', '');
    const device = ask.query.get('device_id');
    const host = ask.query.get('binding:host_id');
    const named = device === null ? Object.values(servers) : [servers[device] ?? []].flat();
    const guests = named.filter((guest) => host === null || guest.host === host);
    const lists = network ?? defaultNetwork(guests, (guest) => isPortActive(world, guest));
    if (!Object.hasOwn(lists, path)) return notHere(keystone, ask);
    const rows = lists[path]!.filter((row) => user.role === 'admin' || row.project_id === user.projectId)
      .filter((row) => device === null || row['device_id'] === device)
      .filter((row) => host === null || row['binding:host_id'] === host);
    const marker = ask.query.get('marker');
    const start = rows.findIndex(({ id }) => id === marker) + 1;
    if (marker !== null && start === 0) return notHere(keystone, ask);
    const limit = Math.min(Number(ask.query.get('limit') ?? rowsPerPage), rowsPerPage);
    const page = rows.slice(start, start + limit);
    const next = { rel: 'next', href: `${ask.url}${ask.path}?limit=${limit}&marker=${page.at(-1)?.id}` };
    const key = path.replace(/.*\//, '').replace('-', '_');
    return { status: 200, body: { [key]: page, [`${key}_links`]: page.length === limit ? [next] : [] } };
  }

  function listAgents(ask: ServiceRequest): ServiceResponse {
    const { user } = keystone.check(ask);
    const host = ask.query.get('host');
    const agents = Object.values(world.state.hypervisors)
      .filter((hypervisor) => host === null || hypervisor.host === host)
      .flatMap((each) => networkAgents(each).map((agent) => agentRow(world, each, agent)));
    // Neutron silently omits what the user may not see.
    return { status: 200, body: { agents: user.role === 'admin' ? agents : [] } };
  }

  return async (ask) => (await dispatch(routes, ask)) ?? notHere(keystone, ask);
}

function agentRow(world: World, hypervisor: SimulatedHypervisor, agent: SimulatedNetworkAgent) {
  const { binary, kind } = agent;
  const { host } = hypervisor;
  return {
    id: idOf(`${hypervisor.id} ${binary}`),
    agent_type: kind,
    binary,
    host,
    alive: isAlive(world, agent),
    admin_state_up: true,
    heartbeat_timestamp: neutronTime(reportedAt(world, agent)),
    availability_zone: world.zoneOf(host),
    topic: 'N/A',
    description: null,
    // The simulated L3 agents route only for the guests of their own host.
    configurations: kind === 'L3 agent' ? { agent_mode: 'dvr' } : {},
  };
}

/** Independent of the cloud's random numbers, so that additional agents do not change other ids. */
function idOf(text: string): string {
  const hex = createHash('sha256').update(text).digest('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** `2026-11-21 10:11:17`, in UTC without a suffix. */
function neutronTime(at: number): string {
  return new Date(at).toISOString().slice(0, 19).replace('T', ' ');
}

function version(url: string): object {
  return { id: 'v2.0', status: 'CURRENT', links: [{ rel: 'self', href: `${url}/v2.0/` }] };
}

function notHere(keystone: Keystone, ask: ServiceRequest): ServiceResponse {
  keystone.check(ask);
  const message = 'The resource could not be found.';
  return { status: 404, body: { NeutronError: { type: 'HTTPNotFound', message, detail: '' } } };
}
