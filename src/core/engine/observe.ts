/** Stores what the daemon sees between runs. The rows change together, as those of a step do, and the audit log gets no entry. */

import type { Redis } from 'ioredis';
import type { Clock } from './clock.ts';
import { commitWrites } from './execution/commit-writes.ts';
import type { Json, OpenTable, StepScope } from './job.ts';
import type { CallScript } from './redis/scripts.ts';
import type { ConvertedTable } from './table-name.ts';
import { type TableWrite, tableIn } from './tables.ts';

export type Observation = Pick<StepScope, 'table' | 'now'>;

export async function observe(
  { redis, prefix, clock, call }: { redis: Redis; prefix: string; clock: Clock; call: CallScript },
  write: (scope: Observation) => Promise<void>,
): Promise<void> {
  const writes: TableWrite[] = [];
  const table = ((name: string | ConvertedTable<Json>) => tableIn(redis, prefix, name, writes)) as OpenTable;
  await write({ table, now: () => clock.now() });
  if (writes.length > 0)
    await commitWrites(redis, writes, (latest) => call('write-rows', { writes: latest }));
}
