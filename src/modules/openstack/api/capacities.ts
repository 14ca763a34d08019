/** Reads the capacity, usage and traits of many hypervisors from Placement with few calls. */

import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { STANDARD_DEVICES } from '../fleet/pinned.ts';
import { CUSTOM_CLASS } from './attachments.ts';
import { OpenStackError } from './error.ts';
import { type HypervisorResources, readResources, readUnreservedMemory, toResources } from './placement.ts';
import type { Session } from './session.ts';

/** Before this microversion, summaries have only the requested classes, and leave out providers with children. */
const WITH_WHOLE_SUMMARIES = '1.29';
/** Placement summarises only the providers that could take a request. Few hypervisors have run out of all of these. */
const CLASSES = ['MEMORY_MB', 'VCPU', 'DISK_GB'];
/** Number of hypervisors to look up at once, with three calls each. */
const PARALLEL = 8;

const Summaries = z.object({
  provider_summaries: z.record(
    z.string(),
    z.object({
      resources: z.record(z.string(), z.object({ capacity: z.number(), used: z.number() })),
      traits: z.array(z.string()),
      root_provider_uuid: z.string().optional(),
    }),
  ),
});

/** By the uuid of the provider. A hypervisor that no summary covers is looked up by itself. */
export async function readCapacities(
  session: Session,
  providers: readonly string[],
): Promise<ReadonlyMap<string, HypervisorResources>> {
  const found = new Map<string, HypervisorResources>();
  const missing = (): string[] => providers.filter((id) => !found.has(id));
  const classes = (await session.speaks('placement', WITH_WHOLE_SUMMARIES)) ? CLASSES : [];
  for (const resourceClass of classes) {
    if (missing().length === 0) break;
    for (const [id, summary] of await readSummaries(session, resourceClass)) found.set(id, summary);
  }
  await mapWithLimit(missing(), PARALLEL, async (id) => found.set(id, await readResources(session, id)));
  return found;
}

/** For each session, the physical memory of the hypervisors with each capacity. */
const memoryByCapacity = new WeakMap<Session, Map<string, number | undefined>>();

/**
 * The physical memory of the providers that overcommit it. Summaries lack it, and an inventory takes a call for each
 * provider. So one is read for all with exactly the same capacities, and a changed allocation ratio has it read again.
 */
export async function readPhysicalMemory(
  session: Session,
  providers: ReadonlyMap<string, HypervisorResources>,
): Promise<ReadonlyMap<string, { readonly physicalRamMb: number }>> {
  const known = memoryByCapacity.getOrInsertComputed(session, () => new Map());
  const alike = Map.groupBy(providers, ([, { capacity }]) => JSON.stringify(capacity));
  const found = new Map<string, { readonly physicalRamMb: number }>();
  await mapWithLimit([...alike], PARALLEL, async ([key, members]) => {
    const [sample, { capacity }] = members[0]!;
    // A provider that has just been deleted says nothing about the others, so they are asked about again.
    if (capacity.ramMb > 0 && known.get(key) === undefined)
      known.set(key, await readUnreservedMemory(session, sample));
    const physicalRamMb = known.get(key) ?? capacity.ramMb;
    if (physicalRamMb < capacity.ramMb) for (const [id] of members) found.set(id, { physicalRamMb });
  });
  return found;
}

/** The providers that have one unit of this class free. None if the policy forbids the call. */
async function readSummaries(
  session: Session,
  resourceClass: string,
): Promise<[string, HypervisorResources][]> {
  const query = { resources: `${resourceClass}:1` };
  try {
    const answer = await session(
      { service: 'placement', method: 'GET', path: '/allocation_candidates', query },
      Summaries,
    );
    const devices = findDeviceClasses(answer);
    return Object.entries(answer.provider_summaries).map(([id, { resources, traits }]) => [
      id,
      {
        capacity: toResources((name) => resources[name]?.capacity),
        used: toResources((name) => resources[name]?.used),
        traits,
        ...(devices.has(id) && { deviceClasses: devices.get(id) }),
      },
    ]);
  } catch (error) {
    if (error instanceof OpenStackError && !error.retryable) return [];
    throw error;
  }
}

/** By root provider. Nova puts devices below the root, whose own custom classes are things like licences. */
function findDeviceClasses(answer: z.infer<typeof Summaries>): ReadonlyMap<string, readonly string[]> {
  const isDevice = (name: string): boolean => STANDARD_DEVICES.has(name) || CUSTOM_CLASS.test(name);
  const found = new Map<string, readonly string[]>();
  for (const [id, { resources, root_provider_uuid: root = id }] of Object.entries(
    answer.provider_summaries,
  )) {
    const classes = root === id ? [] : Object.keys(resources).filter(isDevice);
    if (classes.length > 0) found.set(root, [...new Set([...(found.get(root) ?? []), ...classes])]);
  }
  return found;
}
