/** Finds targets for cold migrations of servers with devices, from Placement's current inventory. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Cloud, DeviceStock, Server } from '../../../../openstack/fleet/cloud.ts';
import {
  type ColdTargets,
  type DrainPolicy,
  needsDeviceElsewhere,
} from '../../../obstacles/servers/drain-policy.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import type { TargetSettings } from '../../migrate-settings.ts';
import { findColdTargets } from '../free-devices.ts';
import { readPreferences } from './migration-target.ts';

/** Returns the targets by server ID, or undefined if none of the servers needs a device on another hypervisor. */
export async function readColdTargets(
  { cloud }: Pick<Context<unknown>, 'cloud'>,
  scope: Pick<StepScope, 'table' | 'now'>,
  { name, servers }: { readonly name: string; readonly servers: readonly Server[] },
  settings: TargetSettings,
): Promise<ColdTargets | undefined> {
  const needingDevice = servers.filter((server) => needsDeviceElsewhere(server, settings));
  if (needingDevice.length === 0) return undefined;
  const devices = await cloud.devices();
  const fleet = await withRememberedKinds(scope, await cloud.trackedFleet());
  const from = fleet.hypervisors.find((hypervisor) => hypervisor.name === name);
  const preferences = await readPreferences(scope, { settings });
  return from && findColdTargets({ fleet, devices, from, reach: settings, preferences }, needingDevice);
}

/** Returns all devices of the cloud, or undefined if none of the servers needs a device on another hypervisor. */
export async function readDevicesIfNeeded(
  cloud: Cloud,
  servers: readonly Server[],
  policy: DrainPolicy,
): Promise<readonly DeviceStock[] | undefined> {
  return servers.some((server) => needsDeviceElsewhere(server, policy)) ? cloud.devices() : undefined;
}
