/** Finds the servers that are still off after somebody's orderly reboot of their hypervisor. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { INTERRUPTED_SERVERS, type InterruptedServer } from '../../../tables/watched-servers.ts';

/** Nova marks the servers as stopped when its compute service is back. A later stop has another cause. */
const MARKED_WITHIN_MS = HOUR_MS;

/** Forgets those that need no mail. A server about which Nova does not answer is left for the next morning. */
export async function readLeftOff(
  { cloud }: Context<unknown>,
  { table, now, signal }: StepScope,
): Promise<InterruptedServer[]> {
  const leftOff: InterruptedServer[] = [];
  try {
    for (const server of (await table(INTERRUPTED_SERVERS).all()).values()) {
      if (await isStillOff(cloud, server)) leftOff.push(server);
      else if (now().getTime() - server.noticedAt > MARKED_WITHIN_MS)
        table(INTERRUPTED_SERVERS).delete(server.id);
    }
  } catch {
    signal.throwIfAborted();
  }
  return leftOff;
}

async function isStillOff(cloud: Cloud, { id, noticedAt }: InterruptedServer): Promise<boolean> {
  if ((await cloud.server(id))?.status !== 'SHUTOFF') return false;
  const actions = parseInstants(await cloud.actions(id), { at: true });
  const { byNova = false, at = noticedAt } = actions.find(({ action }) => action === 'stop') ?? {};
  return byNova && at - noticedAt < MARKED_WITHIN_MS;
}
