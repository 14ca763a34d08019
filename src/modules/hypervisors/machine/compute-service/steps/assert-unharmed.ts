/** Checks that a drain has harmed none of its servers, before their hypervisor is enabled again. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../../common/format.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import type { Cloud, Server } from '../../../../openstack/fleet/cloud.ts';
import { isFinal } from '../../../../openstack/fleet/is-final.ts';
import type { MovedServer } from '../../../names/moved-server.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';

export interface MovedServers {
  readonly moved: readonly MovedServer[];
  readonly pollMs: number;
}

/** How long to wait for migrations that are still running after the drain. */
export const SETTLE_MS = 15 * 60_000;

/** Waits for running migrations. Then fails, naming every server that was harmed, unless its target is to blame. */
export async function assertServersUnharmed(
  { cloud }: Context<unknown>,
  { moved, pollMs }: MovedServers,
  scope: StepScope,
): Promise<void> {
  const { signal, timers } = scope;
  for (const { id, name } of moved) {
    const polling = { everyMs: pollMs, withinMs: SETTLE_MS, signal, timers };
    const hasSettled = await pollUntil(async () => !(await isMoving(cloud, id)), polling);
    if (!hasSettled) throw new PermanentError(`the migration of ${name} did not finish in time`);
  }
  const found = await Promise.all(moved.map((server) => findFault(cloud, scope, server)));
  const faults = found.filter((fault) => fault !== undefined);
  if (faults.length > 0) {
    const count = formatCount(faults.length, 'server');
    const verb = faults.every(({ isCertain }) => isCertain) ? 'left' : 'may have left';
    throw new PermanentError(
      `the drain ${verb} ${count} broken: ${formatList(faults.map(({ text }) => text))}`,
    );
  }
}

/** Uses the name from before the drain, because Nova does not know the name of a server whose cell is down. */
async function findFault(
  cloud: Cloud,
  { resumed, table }: StepScope,
  { id, name, by, lost, wasInError }: MovedServer,
): Promise<{ readonly text: string; readonly isCertain: boolean } | undefined> {
  const server = await cloud.server(id);
  const recordedLoss = await table(LOST_SERVERS).get(id);
  // A server that arrived and then died on its target says nothing against the hypervisor that it has left.
  const isLostOnTarget = recordedLoss?.work === 'moved' && recordedLoss.hypervisor === server?.hypervisor;
  const hasOtherCause = wasInError || isLostOnTarget;
  if (server !== undefined && isHarmed(server, by) && !hasOtherCause)
    return { text: `${name} is in ${server.status}`, isCertain: server.status !== 'UNKNOWN' };
  const wasLostDuringMigration = lost !== undefined;
  // An operator who resumes the run has dealt with the lost server.
  return wasLostDuringMigration && !resumed ? { text: `${name} was lost`, isCertain: true } : undefined;
}

async function isMoving(cloud: Cloud, id: string): Promise<boolean> {
  const [latest] = await cloud.migrations(id);
  if (latest?.kind === 'live-migration' && !isFinal(latest)) return true;
  return (await cloud.server(id))?.task === 'migrating';
}

function isHarmed({ status }: Server, by: MovedServer['by']): boolean {
  if (by === 'cold' && (status === 'RESIZE' || status === 'VERIFY_RESIZE')) return true;
  return status === 'ERROR' || status === 'UNKNOWN';
}
