/** Finds the stale records that Nova and Placement have about a hypervisor. They are reported, but are not guests. */

import { formatCount } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Cloud, Server } from '../../../openstack/fleet/cloud.ts';
import {
  consumersToCheck,
  type StaleRecord,
  staleRecordsOf,
} from '../../../openstack/fleet/stale-records.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';

/** Notes each stale record with the command that removes it. Returns an obstacle only if they cannot be read. */
export async function checkStaleRecords(
  ctx: Context<unknown>,
  name: string,
): Promise<Reason<ObstacleCode> | undefined> {
  const label = `Check Placement records of ${name}`;
  const read = await tryStep(() =>
    ctx.step(recordsKey(name), { effect: 'read', label }, async (scope) =>
      toStored(await findStaleRecords(ctx, name, scope)),
    ),
  );
  if (!read.ok)
    return asReason(
      'records-unreadable',
      joinClauses('its records in Nova and Placement cannot be read', read.error.message),
    );
  noteStaleRecords(ctx, name, fromStored(read.value));
  return undefined;
}

/** The key of the step, and the subject of the note. Both are stored, so this wording stays. */
function recordsKey(hypervisor: string): string {
  return `books of ${hypervisor}`;
}

function toStored(records: readonly StaleRecord[]) {
  return { old: records };
}

function fromStored({ old }: ReturnType<typeof toStored>): readonly StaleRecord[] {
  return old;
}

/**
 * For use inside a step. Also stores the keys of the records, so that the later checks that the hypervisor is empty
 * do not take them for guests. Before the reset of a hung host, Nova's and Placement's records are all there is to check.
 */
export async function findStaleRecords(
  { cloud, acting }: Context<unknown>,
  name: string,
  { table }: Pick<StepScope, 'table'>,
): Promise<readonly StaleRecord[]> {
  const records = await readStaleRecords(cloud, name);
  const keys = records.map(({ key }) => key);
  if (acting) table(STALE_RECORDS).set(name, keys);
  return records;
}

export async function readStaleRecords(cloud: Cloud, name: string): Promise<readonly StaleRecord[]> {
  const firstReading = await cloud.occupancy(name);
  const servers = await readServers(cloud, consumersToCheck(firstReading));
  // If a migration has ended in the meantime, its allocation in the first reading would look as if it had leaked.
  const readingAfterServers = await cloud.occupancy(name);
  return staleRecordsOf(readingAfterServers, servers);
}

export function noteStaleRecords(ctx: Context<unknown>, name: string, records: readonly StaleRecord[]): void {
  if (records.length === 0) return;
  const why = joinClauses(
    `it has ${formatCount(records.length, 'stale record')}`,
    ...records.map((record) => record.why),
  );
  ctx.note({ subject: recordsKey(name), verdict: 'known', why });
}

async function readServers(cloud: Cloud, ids: readonly string[]): Promise<ReadonlyMap<string, Server>> {
  const servers = new Map<string, Server>();
  for (const id of ids) {
    const server = await cloud.server(id);
    if (server !== undefined) servers.set(id, server);
  }
  return servers;
}
