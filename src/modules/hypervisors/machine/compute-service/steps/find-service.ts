/** Reads the compute service of a hypervisor that an operator may have retired meanwhile. For use inside a step. */

import { isRetryable } from '../../../../../common/errors.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';

export const REMOVED_FROM_NOVA = { code: 'removed', why: 'it has been removed from Nova' } as const;

/** Returns undefined if Nova no longer has the hypervisor. The whole list must show that, which fails if a cell is down. */
export async function findService(
  cloud: Cloud,
  name: string,
): Promise<Awaited<ReturnType<Cloud['service']>> | undefined> {
  try {
    return await cloud.service(name);
  } catch (error) {
    if (isRetryable(error) || (await cloud.hypervisors()).some((listed) => listed.name === name)) throw error;
    return undefined;
  }
}
