/**
 * Keeps the tables that are read outside steps in memory, each with the version that it had in Redis. Every read
 * compares that version, so the answer is never stale. An unchanged table is the same object as before, which lets
 * `memoizeLatest` keep whatever is derived from it.
 */
import type { Redis } from 'ioredis';
import { memoizeWeakly } from '../../common/memoize.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import type { Json } from './job.ts';
import { batchWrites } from './redis/batch-writes.ts';
import { DATA_FORMAT } from './redis/data-format.ts';
import { asConverted, type ConvertedTable } from './table-name.ts';
import { tableIn } from './tables.ts';

/** A table that nobody has read for this long is dropped. */
const KEPT_MS = HOUR_MS;

interface KeptTable {
  readonly version: string;
  readonly rows: Promise<ReadonlyMap<string, Json>>;
  readonly readAt: number;
}

/** The table that was read longest ago comes first. */
const keptOn = memoizeWeakly<Redis, Map<string, KeptTable>>(() => new Map());

/** All readers on one connection share the rows, and must not change them. */
export async function readKeptTable<Row extends Json>(
  redis: Redis,
  prefix: string,
  table: string | ConvertedTable<Row>,
): Promise<ReadonlyMap<string, Row>> {
  const { name, splitting } = asConverted(table);
  // It is read before the rows, so that a write in between causes another read, and is never missed.
  const version = await readVersion(redis, prefix, name);
  const readRows = () => tableIn(redis, prefix, table, []).all();
  if (version === undefined || splitting?.subject !== undefined) return readRows();
  const kept = keptOn(redis);
  const key = `${prefix} ${typeof table === 'string' ? 'stored' : 'converted'} ${name}`;
  const known = kept.get(key);
  const rows = known?.version === version ? known.rows : readRows();
  const readAt = performance.now();
  kept.delete(key);
  kept.set(key, { version, rows, readAt });
  for (const [other, { readAt: otherAt }] of kept) {
    if (readAt - otherAt < KEPT_MS) break;
    kept.delete(other);
  }
  try {
    return (await rows) as ReadonlyMap<string, Row>;
  } catch (error) {
    kept.delete(key);
    throw error;
  }
}

/**
 * The scripts give a table a new version when they write to it (`write_row` in the prelude). The length shows rows that
 * were added or deleted by hand. Unmigrated data has no version, because earlier releases and migrations write directly.
 */
async function readVersion(redis: Redis, prefix: string, table: string): Promise<string | undefined> {
  // A page asks for dozens of tables at once.
  batchWrites(redis);
  const [[epoch, format, migrating, written], length] = await Promise.all([
    redis.hmget(`${prefix}:meta`, 'epoch', 'format', 'migrating', `table:${table}`),
    redis.hlen(`${prefix}:table:${table}`),
  ]);
  return Number(format) === DATA_FORMAT && migrating === null ? [epoch, written, length].join() : undefined;
}
