/** What a step of a migration works on: Redis and the state directory, while no daemon is using them. */

import type { Json } from '../core/engine/job.ts';
import type { DataStep, StoredPlaces } from '../core/engine/redis/migration.ts';
import type { MigrationSettings } from '../core/installation/migration-steps.ts';

export interface StoredData extends StoredPlaces {
  readonly config: MigrationSettings;
}

/** Its folder says which format it produces. */
export type MigrationStep = Omit<DataStep<StoredData>, 'toFormat'>;

const ROWS_AT_ONCE = 1000;

/** The rows of a table, as they are stored. */
export async function readStoredRows<Row>(
  { redis, prefix }: StoredData,
  table: string,
): Promise<Map<string, Row>> {
  const rows = Object.entries(await redis.hgetall(`${prefix}:table:${table}`));
  return new Map(rows.map(([key, text]) => [key, JSON.parse(text) as Row]));
}

/** Replaces each row of a table, and deletes it if `convert` returns nothing. `convert` also gets converted rows. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller says what is stored
export async function rewriteRows<Row>(
  { redis, prefix }: StoredData,
  table: string,
  convert: (row: Row, key: string) => Json | undefined,
): Promise<void> {
  const hash = `${prefix}:table:${table}`;
  for await (const page of redis.hscanStream(hash, { count: ROWS_AT_ONCE }) as AsyncIterable<string[]>) {
    const changed = new Map<string, string>();
    const deleted: string[] = [];
    for (let i = 0; i < page.length; i += 2) {
      const [key, stored] = [page[i]!, page[i + 1]!];
      const row = convert(JSON.parse(stored) as Row, key);
      const text = JSON.stringify(row);
      if (row === undefined) deleted.push(key);
      else if (text !== stored) changed.set(key, text);
    }
    if (changed.size > 0) await redis.hset(hash, changed);
    if (deleted.length > 0) await redis.hdel(hash, ...deleted);
  }
}

/** Records that a report's due dates until now are reconstructed. A repeated step keeps the first time. */
export async function markReconstructed({ redis, prefix, now }: StoredData, report: string): Promise<void> {
  await redis.hsetnx(`${prefix}:table:reconstructed`, report, JSON.stringify({ until: now.getTime() }));
}
