/** Checks that a drain has harmed none of its servers, before their hypervisor is enabled again. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../../common/format.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import type { Cloud, Server } from '../../../../openstack/fleet/cloud.ts';
import { isFinal } from '../../../../openstack/fleet/is-final.ts';
import type { MovedServer } from '../../../names/moved-server.ts';
import { SERVERS_DOWN } from '../../../names/reason.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';

export interface MovedServers {
  readonly moved: readonly MovedServer[];
  readonly pollMs: number;
}

interface Fault {
  readonly text: string;
  readonly isCertain: boolean;
  /** The daemon is watching the server, and will notice its repair. */
  readonly isLostAndDown: boolean;
}

/** How long to wait for migrations that are still running after the drain. */
export const SETTLE_MS = 15 * 60_000;

/** Waits for running migrations. Then fails, naming every server that was harmed, unless its target is to blame. */
export async function assertServersUnharmed(
  ctx: Context<unknown>,
  { moved, pollMs }: MovedServers,
  scope: StepScope,
): Promise<void> {
  const { signal, timers } = scope;
  for (const { id, name } of moved) {
    const polling = { everyMs: pollMs, withinMs: SETTLE_MS, signal, timers };
    const hasSettled = await pollUntil(async () => !(await isMoving(ctx.cloud, id)), polling);
    if (!hasSettled) throw new PermanentError(`the migration of ${name} did not finish in time`);
  }
  const found = await Promise.all(moved.map((server) => findFault(ctx, scope, server)));
  const faults = found.filter((fault) => fault !== undefined);
  if (faults.length > 0) {
    const count = formatCount(faults.length, 'server');
    const verb = faults.every(({ isCertain }) => isCertain) ? 'left' : 'may have left';
    throw new PermanentError(
      `the drain ${verb} ${count} broken: ${formatList(faults.map(({ text }) => text))}`,
      faults.every(({ isLostAndDown }) => isLostAndDown) ? { code: SERVERS_DOWN } : {},
    );
  }
}

/** Uses the name from before the drain, because Nova does not know the name of a server whose cell is down. */
async function findFault(
  { cloud, runId }: Context<unknown>,
  { resumed, retriedFor, table }: StepScope,
  { id, name, by, lost, wasInError }: MovedServer,
): Promise<Fault | undefined> {
  const server = await cloud.server(id);
  const recordedLoss = await table(LOST_SERVERS).get(id);
  // A server that arrived and then died on its target says nothing against the hypervisor that it has left.
  const isLostOnTarget = recordedLoss?.work === 'moved' && recordedLoss.hypervisor === server?.hypervisor;
  const hasOtherCause = wasInError || isLostOnTarget;
  const ownLoss = recordedLoss?.run === runId && recordedLoss.isBlamed ? recordedLoss : undefined;
  const isLostAndDown = ownLoss !== undefined && (server?.status === 'ERROR' || server?.status === 'SHUTOFF');
  if (server !== undefined && isHarmed(server, by) && !hasOtherCause)
    return { text: `${name} is in ${server.status}`, isCertain: server.status !== 'UNKNOWN', isLostAndDown };
  const wasLostDuringMigration = lost !== undefined;
  // An operator who resumes the run has dealt with the lost server. The daemon needs to have seen its repair.
  const isDealtWith = resumed || (retriedFor !== undefined && ownLoss?.fate === 'settled');
  return wasLostDuringMigration && !isDealtWith
    ? { text: `${name} went down`, isCertain: true, isLostAndDown }
    : undefined;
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
