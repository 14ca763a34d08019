/** What a step of a migration works on: Redis and the state directory, while no daemon is using them. */

import type { Redis } from 'ioredis';
import type { Config } from '../core/config/read-config.ts';
import type { Json } from '../core/engine/job.ts';

export interface StoredData {
  readonly redis: Redis;
  /** Every key begins with it, followed by a colon. */
  readonly prefix: string;
  readonly stateDir: string;
  /** The site's present settings. */
  readonly config: Pick<Config, 'jobs' | 'mail' | 'timezone'>;
  readonly now: Date;
}

/** The process can be killed at any point, so a step must give the same result when it is repeated, also in part. */
export interface MigrationStep {
  /** What people read while it runs, such as "Convert the notices to owners". */
  readonly label: string;
  readonly run: (data: StoredData) => Promise<void>;
}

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
