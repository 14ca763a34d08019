/**
 * Tables: state between runs, stored as hashes in Redis. Steps read them at any time; writes are committed
 * with the end of the step.
 */
import type { Redis } from 'ioredis';
import type { Json, TypedTable } from './job.ts';
import { asConverted, type ConvertedTable } from './table-name.ts';

/** One change; without a value it deletes the row. */
export interface TableWrite {
  readonly table: string;
  readonly key: string;
  readonly value?: string;
  /** The write is dropped if the stored row has a later `at`. */
  readonly at?: string;
}

/** A step's view of a table: the content of Redis, overlaid with the step's own pending writes. */
export function tableIn<Row extends Json>(
  redis: Redis,
  prefix: string,
  table: string | ConvertedTable<Row>,
  writes: TableWrite[],
): TypedTable<Row> {
  const { name, fromStored, toStored } = asConverted(table);
  const parse = (text: string): Row => fromStored(JSON.parse(text) as Json);
  const hash = `${prefix}:table:${name}`;
  const pending = (key: string): TableWrite | undefined =>
    writes.findLast((write) => write.table === name && write.key === key);
  return {
    async get(key) {
      const own = pending(key);
      const text = own === undefined ? await redis.hget(hash, key) : (own.value ?? null);
      return text === null ? undefined : parse(text);
    },
    async all(keep = (row: Row): Json => row) {
      const rows = new Map(Object.entries(await redis.hgetall(hash)));
      for (const write of writes.filter((candidate) => candidate.table === name)) {
        if (write.value === undefined) rows.delete(write.key);
        else rows.set(write.key, write.value);
      }
      const parsedRows = new Map<string, Row>();
      for (const [key, text] of rows) {
        parsedRows.set(key, keep(parse(text)) as Row);
        rows.delete(key);
      }
      return parsedRows;
    },
    set: (key, row) => void writes.push({ table: name, key, value: JSON.stringify(toStored(row)) }),
    setUnlessOlder(key, row) {
      const stored = toStored(row) as { readonly at: string };
      writes.push({ table: name, key, value: JSON.stringify(stored), at: stored.at });
    },
    delete: (key) => void writes.push({ table: name, key }),
  };
}
