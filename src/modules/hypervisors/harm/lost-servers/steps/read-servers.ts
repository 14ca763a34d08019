/** Reads all servers from Nova for an inspection, with their times parsed. */

import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { Cloud, TrackedServer } from '../../../../openstack/fleet/cloud.ts';

export type InspectedServer = Omit<TrackedServer, 'createdAt' | 'updatedAt'> & {
  readonly createdAt: EpochMs;
  readonly updatedAt?: EpochMs | undefined;
};

export async function readServersToInspect(cloud: Cloud): Promise<readonly InspectedServer[]> {
  return parseInstants(await cloud.trackedServers(), { createdAt: true, updatedAt: true });
}
