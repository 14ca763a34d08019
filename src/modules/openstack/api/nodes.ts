/** Puts together what Nova and Placement know about each hypervisor. */

import type { Hypervisor } from '../fleet/cloud.ts';
import { withCloudReservations } from '../fleet/host-types.ts';
import { readCapacities, readPhysicalMemory } from './capacities.ts';
import { listAggregates, type Memberships } from './groups.ts';
import { type KnownService, listNodes, type Node, needNode } from './hypervisors.ts';
import { type HypervisorResources, readTraits } from './placement.ts';
import type { Session } from './session.ts';

export interface Nodes {
  /** In the order of their names. */
  readonly hypervisors: readonly Hypervisor[];
  /** Nova's records by name, including those of bare-metal nodes. */
  readonly records: ReadonlyMap<string, Node>;
}

/** `services` come from `needServices`, which makes sure that no cell is silent. */
export async function readNodes(session: Session, services: readonly KnownService[]): Promise<Nodes> {
  const serviceOn = new Map(services.map((service) => [service.host, service]));
  const [nodes, aggregates] = await Promise.all([
    listNodes(session, [...serviceOn.keys()]),
    listAggregates(session),
  ]);
  const virtual = nodes.filter(({ isBareMetal }) => !isBareMetal);
  const capacities = await readCapacities(
    session,
    virtual.map(({ id }) => id),
  );
  const physicalMemory = await readPhysicalMemory(session, capacities);
  // Equal CPUs share one object, because each has about a hundred features.
  const cpus = new Map(virtual.map(({ cpuInfo }) => [JSON.stringify(cpuInfo), cpuInfo]));
  const hypervisors = virtual.map((node) =>
    toHypervisor(
      { ...node, cpuInfo: cpus.get(JSON.stringify(node.cpuInfo)) },
      {
        service: serviceOn.get(node.serviceHost),
        memberships: aggregates.get(node.serviceHost) ?? { aggregates: [] },
        stock: { ...capacities.get(node.id)!, ...physicalMemory.get(node.id) },
      },
    ),
  );
  return {
    hypervisors: withCloudReservations(hypervisors).toSorted((a, b) => BY_NAME.compare(a.name, b.name)),
    records: new Map(nodes.map((node) => [node.name, node])),
  };
}

export async function readCpuFeatures(session: Session, hypervisor: string): Promise<string[]> {
  const { id, cpuInfo } = await needNode(session, hypervisor);
  const traits = (await readTraits(session, id)).filter((trait) => trait.startsWith('HW_CPU_'));
  return [...(cpuInfo?.features ?? []), ...traits.toSorted()];
}

const BY_NAME = new Intl.Collator();

interface HypervisorDetails {
  readonly service: KnownService | undefined;
  readonly memberships: Memberships;
  readonly stock: HypervisorResources & Pick<Hypervisor, 'physicalRamMb'>;
}

function toHypervisor(
  { name, version, cpuInfo }: Node,
  { service, memberships, stock }: HypervisorDetails,
): Hypervisor {
  if (service === undefined) return { name, up: false, ...memberships, ...stock };
  return {
    name,
    up: service.state === 'up',
    ...(service.status === 'disabled' && { disabled: service.disabled_reason ?? '' }),
    ...(service.zone && { zone: service.zone }),
    version,
    ...(cpuInfo && { cpuInfo }),
    ...memberships,
    ...stock,
  };
}
