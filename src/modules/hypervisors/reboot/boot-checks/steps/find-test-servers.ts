/** Asks the cloud what the test servers of a hypervisor can be made of. For use inside a step. */

import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import type { WatchedMachines } from '../../../tables/watched-machines.ts';
import { chooseTestServers, type TestServerChoice } from '../choose-test-servers.ts';

export async function findTestServers(
  cloud: Cloud,
  name: string,
  { canary, machines }: Pick<RebootSettings, 'canary'> & { readonly machines: WatchedMachines },
): Promise<TestServerChoice[]> {
  const { image, flavor } = canary || {};
  if (image !== undefined && flavor !== undefined) return [[{ image, imageName: image, flavor }]];
  const parts = await cloud.testServerParts();
  if (image === undefined && parts.images.length === 0) return [{ code: 'no-image' }];
  const booted = Object.values(machines).flatMap(({ boot }) => boot?.bootedImages ?? []);
  return chooseTestServers(parts, await cloud.trackedFleet(), name, { image, flavor, booted });
}
