/** Neutron's routers and the agents that host them. */

import { z } from 'zod';
import { agentsOn, type Router, type RoutingAgent } from '../fleet/host-services.ts';
import { assertSeesAllProjects } from './agents.ts';
import { OpenStackError, unlessGone } from './error.ts';
import { hypervisorsByHost, knownHostOf } from './hypervisors.ts';
import { readPages } from './pages.ts';
import type { ServiceCall, Session } from './session.ts';

const GATEWAY = 'OVN Controller Gateway agent';
const CHASSIS = 'OVN Controller agent';

const AgentRow = z.object({
  id: z.string(),
  agent_type: z.string(),
  host: z.string(),
  alive: z.boolean(),
  admin_state_up: z.boolean(),
  availability_zone: z.string().nullish(),
  configurations: z
    .object({
      agent_mode: z.string().nullish(),
      'bridge-mappings': z.string().nullish(),
      routers: z.int().nullish(),
    })
    .default({}),
});
const RouterRow = z.object({
  id: z.string(),
  name: z.string().nullish(),
  admin_state_up: z.boolean(),
  external_gateway_info: z.object({}).nullish(),
  availability_zone_hints: z.array(z.string()).nullish(),
  // An agent that reports no zone appears here as null.
  availability_zones: z.array(z.string().nullable()).nullish(),
});
const IdRow = z.object({ id: z.string() });

export async function listRoutingAgents(session: Session): Promise<RoutingAgent[]> {
  if (!(await session.hasNetwork())) return [];
  const rows = await readPages(session, get('/agents'), { key: 'agents', row: AgentRow });
  // Neutron answers with an empty list, not with an error, if the user may not see its agents.
  if (rows.length === 0 && (await session.isRestricted()))
    throw new OpenStackError('Neutron lists no agents for this user; install config/policy/neutron.yaml', {
      retryable: false,
    });
  const agents = withImplicitGateways(rows).flatMap(toRoutingAgent);
  const hypervisors = await hypervisorsByHost(
    session,
    agents.map(({ host }) => host),
  );
  return agents.map((agent) => ({ ...agent, host: hypervisors.get(agent.host) ?? agent.host }));
}

/** An empty answer may only mean that Neutron has another name for the host, so the complete list decides then. */
export async function listRoutingAgentsOn(session: Session, name: string): Promise<RoutingAgent[]> {
  if (!(await session.hasNetwork())) return [];
  const call = { ...get('/agents'), query: { host: knownHostOf(session, name) ?? name } };
  const rows = await readPages(session, call, { key: 'agents', row: AgentRow });
  if (rows.length === 0) return agentsOn(await listRoutingAgents(session), name);
  return rows.flatMap(toRoutingAgent).map((agent) => ({ ...agent, host: name }));
}

/** Up to 2023.2, Neutron puts routers on any chassis with a bridge mapping if no chassis is marked as a gateway. */
function withImplicitGateways(rows: readonly z.output<typeof AgentRow>[]): typeof rows {
  if (rows.some((row) => row.agent_type === GATEWAY)) return rows;
  return rows.map((row) => {
    const mayCarryRouters = row.agent_type === CHASSIS && Boolean(row.configurations['bridge-mappings']);
    return mayCarryRouters ? { ...row, agent_type: GATEWAY } : row;
  });
}

function toRoutingAgent(row: z.output<typeof AgentRow>): RoutingAgent[] {
  const { id, host, configurations } = row;
  const kind = classifyAgent(row);
  if (kind === undefined) return [];
  const mappings = (configurations['bridge-mappings'] ?? '').split(',');
  const physicalNetworks = mappings.flatMap((mapping) => mapping.split(':')[0]?.trim() || []);
  const zones = (row.availability_zone ?? '').split(',').flatMap((zone) => zone.trim() || []);
  const isWorking = row.alive && row.admin_state_up;
  return [
    { id, kind, host, isWorking, zones, physicalNetworks, routersSetUp: configurations.routers ?? undefined },
  ];
}

/** An L3 agent in a `dvr` mode routes only for the guests of its own host. In any other mode, it may carry routers. */
function classifyAgent({
  agent_type: type,
  configurations,
}: z.output<typeof AgentRow>): RoutingAgent['kind'] | undefined {
  if (type === GATEWAY) return 'gateway';
  const mode = configurations.agent_mode;
  if (type !== 'L3 agent' || mode === 'dvr' || mode === 'dvr_no_external') return undefined;
  return mode === 'dvr_snat' ? mode : 'legacy';
}

export async function listRoutersOn(session: Session, agentId: string): Promise<Router[]> {
  return (await listEnabledRouters(session, `/agents/${agentId}/l3-routers`)).map(toRouter);
}

export async function listExternalRouters(session: Session): Promise<Router[]> {
  const rows = await listEnabledRouters(session, '/routers');
  return rows.filter((row) => row.external_gateway_info).map(toRouter);
}

/** Neutron lists no agents for a deleted router instead of failing, so such a router is looked up. */
export async function listAgentsOfRouter(session: Session, routerId: string): Promise<string[] | undefined> {
  const call = get(`/routers/${routerId}/l3-agents`);
  const agents = await unlessGone(readPages(session, call, { key: 'agents', row: IdRow }));
  if (agents !== undefined && agents.length > 0) return agents.map(({ id }) => id);
  const router = await unlessGone(session(get(`/routers/${routerId}`), z.object({})));
  return router === undefined ? undefined : [];
}

export async function addRouter(session: Session, routerId: string, agentId: string): Promise<void> {
  const path = `/agents/${agentId}/l3-routers`;
  await session({ service: 'network', method: 'POST', path, body: { router_id: routerId } }, z.unknown());
}

export async function removeRouter(session: Session, routerId: string, agentId: string): Promise<void> {
  const path = `/agents/${agentId}/l3-routers/${routerId}`;
  try {
    await unlessGone(session({ service: 'network', method: 'DELETE', path }, z.unknown()));
  } catch (error) {
    // Older releases answer with a conflict if the agent does not host the router.
    const isConflict = error instanceof OpenStackError && error.status === 409;
    if (!isConflict) throw error;
    const isStillHosted = (await listAgentsOfRouter(session, routerId))?.includes(agentId);
    if (isStillHosted) throw error;
  }
}

async function listEnabledRouters(session: Session, path: string): Promise<z.output<typeof RouterRow>[]> {
  await assertSeesAllProjects(session, 'routers');
  const rows = await readPages(session, get(path), { key: 'routers', row: RouterRow });
  return rows.filter((row) => row.admin_state_up);
}

/** With OVN, `availability_zones` also shows the hints that a router has from Neutron's `default_availability_zones`. */
function toRouter(row: z.output<typeof RouterRow>): Router {
  const hints = row.availability_zone_hints ?? [];
  return {
    id: row.id,
    name: row.name || row.id,
    zones: hints.length > 0 ? hints : (row.availability_zones ?? []).filter((zone) => zone !== null),
  };
}

function get(path: string): ServiceCall {
  return { service: 'network', method: 'GET', path };
}
