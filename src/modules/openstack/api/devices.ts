/** Devices in Placement: capacity, traits and allocations of each class, by provider. */
import type { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import type { DeviceStock } from '../fleet/cloud.ts';
import { unlessGone } from './error.ts';
import { Allocations, capacityOfClass, Inventories, Traits, Trees } from './placement.ts';
import type { Session } from './session.ts';

/** Resource classes of devices: those of Nova, and custom ones of sites and drivers. */
const DEVICE = /^(VGPU|PGPU|PCI_DEVICE|FPGA|SRIOV_NET_VF|CUSTOM_.+)$/;

/** Number of providers to query at once. */
const PARALLEL = 8;

/** Devices of all providers. Skips providers that disappear in the meantime. */
export async function listDevices(session: Session): Promise<DeviceStock[]> {
  const { resource_providers: all } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers' },
    Trees,
  );
  const nameOf = new Map(all.map(({ uuid, name }) => [uuid, name]));
  const rows = await mapWithLimit(all, PARALLEL, async ({ uuid, root_provider_uuid: root }) => {
    const path = `/resource_providers/${uuid}`;
    const ask = <T>(what: string, schema: z.ZodType<T>) =>
      unlessGone(session({ service: 'placement', method: 'GET', path: `${path}/${what}` }, schema));
    const { inventories = {} } = (await ask('inventories', Inventories)) ?? {};
    const classes = Object.keys(inventories).filter((name) => DEVICE.test(name));
    if (classes.length === 0) return [];
    const [booked, known] = await Promise.all([ask('allocations', Allocations), ask('traits', Traits)]);
    const holders = Object.entries(booked?.allocations ?? {});
    return classes.map((resourceClass) => ({
      hypervisor: nameOf.get(root) ?? root,
      provider: uuid,
      resourceClass,
      capacity: capacityOfClass(inventories, resourceClass),
      bookedBy: Object.fromEntries(
        holders.flatMap(([consumer, { resources }]) =>
          resources[resourceClass] === undefined ? [] : [[consumer, resources[resourceClass]]],
        ),
      ),
      traits: root === uuid ? [] : (known?.traits ?? []),
    }));
  });
  return rows.flat();
}
