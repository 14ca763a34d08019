/**
 * Nova's hypervisors and their compute services.
 *
 * A cell is called silent while it does not respond to Nova, whose lists then hang or are incomplete. Functions named
 * `need…` throw instead of returning a missing or incomplete result.
 */
import { z } from 'zod';
import type { ComputeService, CpuInfo, ServiceState } from '../fleet/cloud.ts';
import { OpenStackError, unlessGone } from './error.ts';
import { readPages } from './pages.ts';
import type { ServiceCall, Session } from './session.ts';
import { utc } from './time.ts';

/** A hypervisor with its names and ids. */
export interface Node {
  /** Hypervisor hostname. */
  readonly name: string;
  /** Its uuid, which is also that of its resource provider in Placement. */
  readonly id: string;
  /** Host name of its compute service. */
  readonly serviceHost: string;
  /** A physical machine managed by Ironic, which Nova lists among its hypervisors. */
  readonly isBareMetal: boolean;
  readonly version?: number;
  readonly cpuInfo?: CpuInfo;
  /** The IP address that its compute service reports. */
  readonly address: string | undefined;
}

/** Each driver decides what `cpu_info` holds. This is libvirt's form, and any other counts as unknown. */
const Cpu = z.object({
  vendor: z.string().optional().catch(undefined),
  model: z.string().min(1),
  features: z
    .array(z.string())
    .catch([])
    .transform((features) => features.toSorted()),
});

const Row = z
  .object({
    id: z.string(),
    hypervisor_hostname: z.string(),
    hypervisor_type: z.string().nullish(),
    hypervisor_version: z.number().nullish(),
    cpu_info: Cpu.optional().catch(undefined),
    host_ip: z.string().nullish(),
    service: z.object({ host: z.string() }),
  })
  .transform(
    ({ id, hypervisor_hostname, hypervisor_type, hypervisor_version, cpu_info, host_ip, service }): Node => ({
      name: hypervisor_hostname,
      id,
      serviceHost: service.host,
      isBareMetal: hypervisor_type === 'ironic',
      version: hypervisor_version ?? undefined,
      cpuInfo: cpu_info,
      address: host_ip ?? undefined,
    }),
  );

/** For each session, the service hosts of the hypervisors that Nova has listed, by name. */
const serviceHosts = new WeakMap<Session, Map<string, string>>();

/** For each session, the names of the nodes that Nova has listed, by id. Nova does not let a node change its name. */
const nodeNames = new WeakMap<Session, Map<string, string>>();

function rememberNodes(session: Session, nodes: Iterable<Node>): void {
  const names = nodeNames.getOrInsertComputed(session, () => new Map());
  const hosts = serviceHosts.getOrInsertComputed(session, () => new Map());
  for (const { id, name, serviceHost, isBareMetal } of nodes) {
    names.set(id, name);
    if (!isBareMetal) hosts.set(name, serviceHost);
  }
}

export function knownNodeNames(session: Session): ReadonlyMap<string, string> {
  return nodeNames.get(session) ?? new Map();
}

const details: ServiceCall = {
  service: 'compute',
  method: 'GET',
  path: '/os-hypervisors/detail',
  everyCell: true,
};

/**
 * All nodes. Hangs while a cell is silent: call `needServices` first, and pass the hosts of all compute services.
 *
 * Nova drops nodes without a service from a page, and then omits the link to the next one because the page is not full.
 * So this reads on while hosts are missing. A page may even be dropped entirely, so it finally searches for them.
 */
export async function listNodes(session: Session, hosts: readonly string[]): Promise<Node[]> {
  const nodes = new Map<string, Node>();
  const missingHosts = new Set(hosts);
  /** Returns the last new node. */
  const add = (found: readonly Node[]): Node | undefined => {
    const fresh = found.filter(({ id }) => !nodes.has(id));
    for (const node of fresh) {
      nodes.set(node.id, node);
      missingHosts.delete(node.serviceHost);
    }
    return fresh.at(-1);
  };
  const list = { key: 'hypervisors', row: Row } as const;

  let last = add(await readPages(session, details, list));
  while (last !== undefined && missingHosts.size > 0)
    last = add(await readPages(session, { ...details, query: { marker: last.id } }, list));
  // Either name may have a domain that the other lacks.
  for (const host of missingHosts) add(await searchNodes(session, /[\w-]+/.exec(host)?.[0] ?? host));
  rememberNodes(session, nodes.values());
  return [...nodes.values()];
}

/** Throws like `needServices`. */
export async function listAllNodes(session: Session): Promise<Node[]> {
  return listNodes(
    session,
    (await needServices(session)).map(({ host }) => host),
  );
}

const NodeList = z.object({ hypervisors: z.array(Row) });

/** Nodes whose name contains `part`. Nova does not page this list. */
export async function searchNodes(session: Session, part: string): Promise<Node[]> {
  const call = { ...details, query: { hypervisor_hostname_pattern: part } };
  const answer = await unlessGone(session(call, NodeList));
  const nodes = answer?.hypervisors ?? [];
  rememberNodes(session, nodes);
  return nodes;
}

/** Not cached. Throws a permanent OpenStackError if the hypervisor does not exist. Needs a cloud without silent cells. */
export async function needNode(session: Session, name: string): Promise<Node> {
  const node = (await searchNodes(session, name)).find((found) => found.name === name);
  if (node?.isBareMetal)
    throw new OpenStackError(`${name} is a bare-metal node, not a hypervisor; manage it with Ironic`, {
      retryable: false,
    });
  if (node !== undefined) return node;
  const advice = 'Run `openstack hypervisor list` to see the names';
  throw new OpenStackError(`Nova has no hypervisor ${name}. ${advice}`, { retryable: false });
}

/** Not cached. Throws like `needNode`, and a retryable OpenStackError while a cell is silent. */
export async function needService(session: Session, name: string): Promise<ServiceOfNode> {
  const alone = await readAlone(session, name);
  if (alone !== undefined) return { ...alone.service, nodeId: alone.node.id };
  const services = await needServices(session);
  const { serviceHost, id: nodeId } = await needNode(session, name);
  const found = services.find(({ host }) => host === serviceHost);
  if (found !== undefined) return { ...found, nodeId };
  const what = `Nova has no compute service on ${serviceHost}, the host of hypervisor ${name}`;
  throw new OpenStackError(what, { retryable: false });
}

/** Nova asks every cell even for one service, and waits a minute for a silent one without reporting it. */
const SUSPICIOUS_MS = 10_000;

/**
 * Reads a hypervisor that Nova has listed before, without the list of all services. It succeeds only while every cell
 * responds. Undefined if anything is unusual, because only that list can explain it.
 */
export async function readAlone(
  session: Session,
  name: string,
): Promise<{ readonly service: KnownService; readonly node: Node } | undefined> {
  const host = knownHostOf(session, name);
  if (host === undefined) return undefined;
  const askedAt = Date.now();
  const [service] = await listServices(session, { host });
  const mayHaveSilentCell = Date.now() - askedAt > SUSPICIOUS_MS;
  if (service === undefined || service.status === 'UNKNOWN' || mayHaveSilentCell) return undefined;
  // This fails while any cell is down.
  const node = await needNode(session, name).catch(() => undefined);
  return node?.serviceHost === service.host ? { service, node } : undefined;
}

/** Throws like `needServices`, but lists the services only if a question about one hypervisor shows that something is wrong. */
export async function assertCellsRespond(session: Session, hypervisor: string | undefined): Promise<void> {
  const looksNormal = hypervisor !== undefined && (await readAlone(session, hypervisor)) !== undefined;
  if (!looksNormal) await needServices(session);
}

/** The host of the compute service of a hypervisor that Nova has listed before. */
export function knownHostOf(session: Session, name: string): string | undefined {
  return serviceHosts.get(session)?.get(name);
}

/** The host by which Nova's actions name a hypervisor. Asks only about a new name, because Nova checks the host itself. */
export async function serviceHostOf(session: Session, name: string): Promise<string> {
  return knownHostOf(session, name) ?? (await needService(session, name)).host;
}

/** Before 2.75 Nova leaves the list out when it is empty. */
const Servers = z.array(z.object({ uuid: z.string() })).default([]);
const NodeWithServers = z.object({ hypervisor: z.object({ servers: Servers }) });

/**
 * Ids of the servers on a hypervisor. Reads its cell directly, so that this fails if the cell is silent, whereas the list
 * of servers would be empty.
 */
export async function listServerIdsOn(session: Session, { id }: Node): Promise<string[]> {
  const { hypervisor } = await session(
    { service: 'compute', method: 'GET', path: `/os-hypervisors/${id}`, query: { with_servers: 'true' } },
    NodeWithServers,
  );
  return hypervisor.servers.map((server) => server.uuid);
}

/** For services in a silent cell, Nova returns only the host. */
const NovaService = z.discriminatedUnion('status', [
  z.object({ status: z.literal('UNKNOWN'), host: z.string() }),
  z.object({
    status: z.enum(['enabled', 'disabled']),
    host: z.string(),
    id: z.string(),
    state: z.enum(['up', 'down']),
    zone: z.string().nullish(),
    disabled_reason: z.string().nullish(),
    forced_down: z.boolean().default(false),
    updated_at: z.string().nullish(),
  }),
]);
type NovaService = z.infer<typeof NovaService>;
export type KnownService = Exclude<NovaService, { status: 'UNKNOWN' }>;
type ServiceOfNode = KnownService & { readonly nodeId: string };

const ServiceList = z.object({ services: z.array(NovaService) });

/** The compute services of all hypervisors, or of one host. */
export async function listServices(
  session: Session,
  filter?: { readonly host: string },
): Promise<NovaService[]> {
  const query = { binary: 'nova-compute', ...filter };
  const { services } = await session(
    { service: 'compute', method: 'GET', path: '/os-services', query, everyCell: true },
    ServiceList,
  );
  return services;
}

/**
 * The compute services of all hypervisors. Throws a retryable OpenStackError while a cell is silent. Call this before
 * listing hypervisors: that call has no timeout in Nova and does not report silent cells.
 */
export async function needServices(session: Session): Promise<KnownService[]> {
  const services = await listServices(session);
  const silent = silentHosts(services);
  if (silent.length > 0) throw silentCell(silent);
  return services.filter((service) => service.status !== 'UNKNOWN');
}

/** By the name of the hypervisor. Throws like `needServices`. */
export async function readDisableReasons(session: Session): Promise<Map<string, string>> {
  const disabled = (await needServices(session)).filter(({ status }) => status === 'disabled');
  const reasons = new Map(disabled.map(({ host, disabled_reason }) => [host, disabled_reason ?? '']));
  const nodes = reasons.size === 0 ? [] : await listNodes(session, [...reasons.keys()]);
  return new Map(
    nodes
      .filter(({ serviceHost, isBareMetal }) => reasons.has(serviceHost) && !isBareMetal)
      .map(({ name, serviceHost }) => [name, reasons.get(serviceHost)!]),
  );
}

/** Searching for more hypervisors than this one by one costs more than listing all. */
const MOST_SEARCHES = 5;

/** By the name of the hypervisor. Throws like `needServices`. */
export async function readServiceStates(
  session: Session,
  names: readonly string[],
  { withDown = false }: { readonly withDown?: boolean } = {},
): Promise<Map<string, ServiceState>> {
  const services = new Map((await needServices(session)).map((service) => [service.host, service]));
  const unknown = names.filter((name) => knownHostOf(session, name) === undefined);
  if (unknown.length > MOST_SEARCHES) await listNodes(session, [...services.keys()]);
  else for (const name of unknown) await searchNodes(session, name);
  const down = withDown ? await nameDownHypervisors(session, [...services.values()]) : [];
  return new Map(
    [...names, ...down].flatMap((name) => {
      const service = services.get(knownHostOf(session, name) ?? '');
      return service === undefined ? [] : [[name, toServiceState(service)]];
    }),
  );
}

/** For each session, the ids of the services that were down when their hypervisors were looked up. */
const lookedUpServices = new WeakMap<Session, Set<string>>();

/** A service without a hypervisor, such as that of Ironic, is looked up only once. */
async function nameDownHypervisors(session: Session, services: readonly KnownService[]): Promise<string[]> {
  const down = services.filter(({ state }) => state === 'down');
  const lookedUp = lookedUpServices.getOrInsertComputed(session, () => new Set());
  const knownHosts = new Set(serviceHosts.get(session)?.values());
  const unnamed = down.filter(({ id, host }) => !knownHosts.has(host) && !lookedUp.has(id));
  if (unnamed.length > 0)
    await listNodes(
      session,
      unnamed.map(({ host }) => host),
    );
  for (const { id } of unnamed) lookedUp.add(id);
  const downHosts = new Set(down.map(({ host }) => host));
  return [...(serviceHosts.get(session) ?? [])].flatMap(([name, host]) => (downHosts.has(host) ? name : []));
}

/** Hosts in cells that do not respond to Nova. */
export function silentHosts(services: readonly Pick<NovaService, 'status' | 'host'>[]): string[] {
  return services.filter((service) => service.status === 'UNKNOWN').map((service) => service.host);
}

export function silentCell(hosts: readonly string[]): OpenStackError {
  const some = hosts.toSorted().slice(0, 5).join(', ') + (hosts.length > 5 ? ' …' : '');
  return new OpenStackError(
    `Nova gets no response from a cell with ${hosts.length} hosts (${some}), so Nova's lists are incomplete; check the database of that cell`,
    { retryable: true, silentHosts: hosts },
  );
}

export function toComputeService(service: ServiceOfNode): ComputeService {
  const { id, nodeId: hypervisorId, forced_down: forcedDown } = service;
  return { id, hypervisorId, forcedDown, ...toServiceState(service) };
}

function toServiceState(service: KnownService): ServiceState {
  return {
    up: service.state === 'up',
    ...(service.status === 'disabled' && { disabled: service.disabled_reason ?? '' }),
    // A service without any heartbeat counts as the oldest.
    heardAt: service.updated_at ? utc(service.updated_at) : new Date(0).toISOString(),
  };
}

/** Enables the service, or disables it with a reason. Idempotent. */
export async function setService(
  session: Session,
  serviceId: string,
  disabledReason?: string,
): Promise<void> {
  const body =
    disabledReason === undefined
      ? { status: 'enabled' }
      : { status: 'disabled', disabled_reason: disabledReason };
  await session({ service: 'compute', method: 'PUT', path: `/os-services/${serviceId}`, body }, z.unknown());
}

/** The names of the hypervisors on these hosts. Neutron and Masakari know a hypervisor by the host of its compute service. */
export async function hypervisorsByHost(
  session: Session,
  hosts: readonly string[],
): Promise<Map<string, string>> {
  if (hosts.length === 0) return new Map();
  const computeHosts = (await needServices(session)).map(({ host }) => host);
  const nodes = await listNodes(
    session,
    computeHosts.filter((host) => hosts.includes(host)),
  );
  return new Map(
    nodes.flatMap(({ serviceHost, name, isBareMetal }) => (isBareMetal ? [] : [[serviceHost, name]])),
  );
}
