/** Placement's `GET /allocation_candidates`, for the unnumbered request group. */
import { PCPU } from '../../../modules/openstack/fleet/resources.ts';
import { childrenOf } from '../child-providers.ts';
import { capacityOf } from '../scheduler.ts';
import type { ChildProvider, SimulatedHypervisor } from '../state.ts';
import type { World } from '../world.ts';

interface Provider {
  readonly id: string;
  readonly traits: readonly string[];
  /** The largest allocation that it would accept now, by resource class. */
  readonly most: Readonly<Record<string, number | undefined>>;
}

const FIELDS = { VCPU: 'vcpus', [PCPU]: 'pcpus', MEMORY_MB: 'ramMb', DISK_GB: 'diskGb' } as const;

/**
 * The body of the response; undefined if the query is invalid. It has one candidate for each hypervisor, where Placement
 * lists every combination of providers.
 */
export function allocationCandidates(world: World, query: URLSearchParams): object | undefined {
  const parts = (query.get('resources') ?? '').split(',').map((part) => part.split(':'));
  const amounts = parts.map(([name = '', amount]) => [name, Number(amount)] as const);
  const traits = query.get('required')?.split(',') ?? [];
  if (!amounts.every(([, amount]) => amount > 0) || traits.includes('')) return undefined;
  const required = traits.filter((trait) => !trait.startsWith('!'));

  const summaries: Record<string, object> = {};
  const requests = Object.values(world.state.hypervisors).flatMap((hypervisor) => {
    const children = childrenOf(world, hypervisor);
    const tree = [asRoot(world, hypervisor), ...children.map(asChild)];
    const allowed = tree.filter((one) => !one.traits.some((trait) => traits.includes(`!${trait}`)));
    const chosen = amounts.map(([name, amount]) => allowed.find(({ most }) => amount <= (most[name] ?? 0)));
    if (!chosen.every((one) => one !== undefined)) return [];
    // Only the traits of providers that supply resources count.
    if (!required.every((trait) => chosen.some((one) => one.traits.includes(trait)))) return [];
    summaries[hypervisor.id] = summarise(world, hypervisor, tree[0]!);
    for (const child of children)
      summaries[child.id] = {
        resources: resourcesOf(child),
        traits: child.traits,
        root_provider_uuid: hypervisor.id,
      };
    const shares = [...Map.groupBy(amounts, (_, index) => chosen[index]!.id)];
    const allocations = shares.map(([id, share]) => [id, { resources: Object.fromEntries(share) }] as const);
    return [{ allocations: Object.fromEntries(allocations) }];
  });
  return { allocation_requests: requests, provider_summaries: summaries };
}

function summarise(world: World, hypervisor: SimulatedHypervisor, { traits }: Provider): object {
  const [capacity, used] = [capacityOf(hypervisor), world.used(hypervisor.host)];
  const resources: Record<string, object> = {};
  for (const [name, field] of Object.entries(FIELDS))
    if (hypervisor.stock[field]) resources[name] = { capacity: capacity[field], used: used[field] ?? 0 };
  return { resources, traits, root_provider_uuid: hypervisor.id };
}

function asRoot(world: World, hypervisor: SimulatedHypervisor): Provider {
  const { id, host, stock, traits, disabled } = hypervisor;
  const [capacity, used] = [capacityOf(hypervisor), world.used(host)];
  const most = Object.entries(FIELDS).map(
    ([name, field]) =>
      [name, Math.min(stock[field] ?? 0, (capacity[field] ?? 0) - (used[field] ?? 0))] as const,
  );
  return {
    id,
    traits: disabled ? [...traits, 'COMPUTE_STATUS_DISABLED'] : traits,
    most: Object.fromEntries(most),
  };
}

function asChild(child: ChildProvider): Provider {
  const most = Object.entries(resourcesOf(child)).map(
    ([name, { capacity, used }]) => [name, capacity - used] as const,
  );
  return { id: child.id, traits: child.traits, most: Object.fromEntries(most) };
}

function resourcesOf({ inventories, allocations }: ChildProvider) {
  const amounts = Object.entries(inventories).map(([name, { total, reserved, allocation_ratio: ratio }]) => {
    const used = Object.values(allocations).reduce((sum, resources) => sum + (resources[name] ?? 0), 0);
    return [name, { capacity: Math.floor((total - reserved) * ratio), used }] as const;
  });
  return Object.fromEntries(amounts);
}
