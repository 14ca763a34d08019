/** The scope of a step whose tables are in memory. Rows are kept in their stored form, as Redis keeps them. */
import type { StepScope } from '../../../../src/core/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { asConverted, type ConvertedTable } from '../../../../src/core/engine/table-name.ts';

type AnyTable = string | { readonly name: string };

/** A row as Redis has it. It needs only the fields that the test is about. */
export type StoredRow = readonly [table: AnyTable, key: string, value: Json];

/** A later row replaces an earlier one with the same key. */
export function memoryScope(now: string, rows: readonly StoredRow[]) {
  const tables = new Map<string, Map<string, Json>>();
  const rowsOf = (declared: AnyTable): Map<string, Json> => {
    const name = typeof declared === 'string' ? declared : declared.name;
    return tables.get(name) ?? tables.set(name, new Map()).get(name)!;
  };
  for (const [declared, key, value] of rows) rowsOf(declared).set(key, value);

  const table = (declared: string | ConvertedTable<Json>) => {
    const { fromStored, toStored } = asConverted(declared);
    const stored = rowsOf(declared);
    const set = (key: string, row: Json) => void stored.set(key, JSON.parse(JSON.stringify(toStored(row))));
    return {
      get: async (key: string) => (stored.has(key) ? fromStored(stored.get(key)!) : undefined),
      all: async (keep = (row: Json) => row) =>
        new Map(stored.entries().map(([key, row]) => [key, keep(fromStored(row))])),
      set,
      setUnlessOlder: set,
      async update(key: string, change: (row: Json | undefined) => Json | undefined) {
        const row = change(stored.has(key) ? fromStored(stored.get(key)!) : undefined);
        if (row === undefined) stored.delete(key);
        else set(key, row);
      },
      delete: (key: string) => void stored.delete(key),
    };
  };
  const scope = { table, now: () => new Date(now) } as unknown as StepScope;
  return { scope, stored: (declared: AnyTable) => Object.fromEntries(rowsOf(declared)) };
}
