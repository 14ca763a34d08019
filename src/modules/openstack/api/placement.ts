/** Placement client: capacity, usage and allocations of hypervisors. */

import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import type { Booking, Inventory, Occupancy, Resources } from '../fleet/cloud.ts';
import { dedicated, PCPU } from '../fleet/resources.ts';
import { unlessGone } from './error.ts';
import type { Session } from './session.ts';

export const Inventories = z.object({
  inventories: z.record(
    z.string(),
    z.object({ total: z.number(), reserved: z.number(), allocation_ratio: z.number() }),
  ),
});
const Usages = z.object({ usages: z.record(z.string(), z.number()) });
export const Traits = z.object({ traits: z.array(z.string()) });
const Providers = z.object({
  resource_providers: z.array(z.object({ uuid: z.string(), name: z.string() })),
});
export const Trees = z.object({
  resource_providers: z.array(
    z.object({ uuid: z.string(), name: z.string(), root_provider_uuid: z.string() }),
  ),
});
const Allocated = z.object({ resources: z.record(z.string(), z.number()) });
/** Keyed by consumer if read from a provider, and by provider if read from a consumer. */
export const Allocations = z.object({ allocations: z.record(z.string(), Allocated) });

export interface HypervisorResources {
  readonly capacity: Resources;
  readonly used: Resources;
  readonly traits: readonly string[];
  readonly deviceClasses?: readonly string[];
}

/** Capacity and usage of a hypervisor. All zero if Placement does not know it. */
export async function readResources(session: Session, provider: string): Promise<HypervisorResources> {
  const path = `/resource_providers/${provider}`;
  const get = <T>(what: string, schema: z.ZodType<T>) =>
    unlessGone(session({ service: 'placement', method: 'GET', path: `${path}/${what}` }, schema));
  const [stock, used, traits] = await Promise.all([
    get('inventories', Inventories),
    get('usages', Usages),
    readTraits(session, provider),
  ]);
  return {
    capacity: capacityOfInventories(stock?.inventories ?? {}),
    used: toResources((name) => used?.usages[name]),
    traits,
  };
}

/** None if Placement does not know the provider. */
export async function readTraits(session: Session, provider: string): Promise<string[]> {
  const path = `/resource_providers/${provider}/traits`;
  return (await unlessGone(session({ service: 'placement', method: 'GET', path }, Traits)))?.traits ?? [];
}

/** Total minus reserved memory in MiB. Undefined if Placement does not know it. */
export async function readUnreservedMemory(session: Session, provider: string): Promise<number | undefined> {
  const path = `/resource_providers/${provider}/inventories`;
  const stock = await unlessGone(session({ service: 'placement', method: 'GET', path }, Inventories));
  const memory = stock?.inventories['MEMORY_MB'];
  return memory && memory.total - memory.reserved;
}

export async function readInventory(session: Session, hypervisor: string): Promise<Inventory | undefined> {
  const provider = await findProvider(session, hypervisor);
  if (provider === undefined) return undefined;
  const path = `/resource_providers/${provider}/inventories`;
  const { inventories } = await session({ service: 'placement', method: 'GET', path }, Inventories);
  const amounts = Object.entries(inventories).map(
    ([name, { total, reserved }]) => [name, total - reserved] as const,
  );
  return { provider, unreserved: Object.fromEntries(amounts) };
}

export type Cpus = Pick<Resources, 'vcpus' | 'pcpus'>;

function cpusIn(resources: Readonly<Record<string, number>>): Cpus {
  return { vcpus: resources['VCPU'] ?? 0, ...dedicated(resources[PCPU]) };
}

/** The CPUs allocated on a provider, by consumer. */
export async function listAllocatedCpus(session: Session, provider: string): Promise<[string, Cpus][]> {
  const path = `/resource_providers/${provider}/allocations`;
  const answer = await unlessGone(session({ service: 'placement', method: 'GET', path }, Allocations));
  return Object.entries(answer?.allocations ?? {}).map(([consumer, { resources }]) => [
    consumer,
    cpusIn(resources),
  ]);
}

type Stocks = z.infer<typeof Inventories>['inventories'];

/** Allocatable capacity: (total - reserved) × allocation ratio, rounded down. */
export function capacityOfInventories(inventories: Stocks): Resources {
  return toResources((name) => capacityOfClass(inventories, name));
}

/** `amount` is asked for each of Placement's standard resource classes. */
export function toResources(amount: (resourceClass: string) => number | undefined): Resources {
  return {
    vcpus: amount('VCPU') ?? 0,
    ...dedicated(amount(PCPU)),
    ramMb: amount('MEMORY_MB') ?? 0,
    diskGb: amount('DISK_GB') ?? 0,
  };
}

/** Allocatable capacity of one resource class; 0 if the provider has none. */
export function capacityOfClass(inventories: Stocks, resourceClass: string): number {
  const stock = inventories[resourceClass];
  return stock === undefined ? 0 : Math.floor((stock.total - stock.reserved) * stock.allocation_ratio);
}

/** Uuid of the resource provider with the hypervisor's name. */
export async function findProvider(session: Session, name: string): Promise<string | undefined> {
  const { resource_providers: found } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers', query: { name } },
    Providers,
  );
  return found[0]?.uuid;
}

/** All allocations on the provider's tree, one row per consumer. */
export async function listAllocations(session: Session, provider: string): Promise<Occupancy['allocations']> {
  const { resource_providers: tree } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers', query: { in_tree: provider } },
    Providers,
  );
  const answers = await Promise.all(
    tree.map(({ uuid }) =>
      session(
        { service: 'placement', method: 'GET', path: `/resource_providers/${uuid}/allocations` },
        Allocations,
      ),
    ),
  );
  return byConsumer(answers.flatMap(({ allocations }) => Object.entries(allocations)));
}

/** Number of providers to query at once. */
const PARALLEL = 8;

/** All allocations of the cloud, one row per provider tree and consumer. A tree has the name of its root. */
export async function listBookings(session: Session): Promise<Booking[]> {
  const { resource_providers: all } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers' },
    Trees,
  );
  const booked = await mapWithLimit(all, PARALLEL, async ({ uuid, root_provider_uuid: root }) => {
    const path = `/resource_providers/${uuid}/allocations`;
    const answer = await unlessGone(session({ service: 'placement', method: 'GET', path }, Allocations));
    return { root, rows: Object.entries(answer?.allocations ?? {}) };
  });
  const nameOf = new Map(all.map(({ uuid, name }) => [uuid, name]));
  return [...Map.groupBy(booked, ({ root }) => root)].flatMap(([root, tree]) =>
    byConsumer(tree.flatMap(({ rows }) => rows)).map((row) => ({
      hypervisor: nameOf.get(root) ?? root,
      ...row,
    })),
  );
}

function byConsumer(booked: readonly (readonly [string, z.infer<typeof Allocated>])[]) {
  return [...Map.groupBy(booked, ([consumer]) => consumer)].map(([consumer, rows]) => ({
    consumer,
    resources: rows.map(([, { resources }]) => amounts(resources)).join(', '),
  }));
}

function amounts(resources: Readonly<Record<string, number>>): string {
  return Object.entries(resources)
    .map(([resourceClass, amount]) => `${amount} ${resourceClass}`)
    .join(', ');
}

const Provider = z.object({ name: z.string(), root_provider_uuid: z.string() });

/** Names of the hypervisors on which `consumer` has allocations. */
export async function listProvidersOf(session: Session, consumer: string): Promise<string[]> {
  const { allocations } = await readAllocationsOf(session, consumer);
  const names = await Promise.all(Object.keys(allocations).map((uuid) => rootName(session, uuid)));
  return [...new Set(names)].toSorted();
}

/** Whether the consumer gets this class from a provider below a root; undefined if it has no such allocation. */
export async function isOnChildProvider(
  session: Session,
  consumer: string,
  resourceClass: string,
): Promise<boolean | undefined> {
  const { allocations } = await readAllocationsOf(session, consumer);
  const [uuid] = Object.entries(allocations).find(([, { resources }]) => resourceClass in resources) ?? [];
  return uuid === undefined ? undefined : (await readProvider(session, uuid)).root_provider_uuid !== uuid;
}

async function rootName(session: Session, uuid: string): Promise<string> {
  const { name, root_provider_uuid: root } = await readProvider(session, uuid);
  return root === uuid ? name : rootName(session, root);
}

function readAllocationsOf(session: Session, consumer: string): Promise<z.infer<typeof Allocations>> {
  return session({ service: 'placement', method: 'GET', path: `/allocations/${consumer}` }, Allocations);
}

function readProvider(session: Session, uuid: string): Promise<z.infer<typeof Provider>> {
  return session({ service: 'placement', method: 'GET', path: `/resource_providers/${uuid}` }, Provider);
}
