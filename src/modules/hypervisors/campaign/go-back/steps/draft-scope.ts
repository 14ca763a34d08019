/** Lets a step work out what a decision would lead to, with the code that would carry it out. */

import type { StepScope, TypedTable } from '../../../../../core/engine/job.ts';
import type { Json } from '../../../../../core/engine/runs/records.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';

/** The same scope, but what is written to its tables is seen only through it, and is never stored. */
export function asDraft(scope: StepScope): StepScope {
  const drafts = new Map<unknown, TypedTable<Json>>();
  const table = (declared: DeclaredTable<Json>): TypedTable<Json> =>
    drafts.getOrInsertComputed(declared, () => draftOf(scope.table(declared)));
  return { ...scope, table: table as StepScope['table'] };
}

function draftOf(stored: TypedTable<Json>): TypedTable<Json> {
  const changes = new Map<string, Json | undefined>();
  const get = async (key: string) => (changes.has(key) ? changes.get(key) : stored.get(key));
  const set = (key: string, row?: Json): void => void changes.set(key, row);
  return {
    get,
    set,
    setUnlessOlder: set,
    delete: set,
    update: async (key, change) => set(key, change(await get(key))),
    async all(keep = (row: Json) => row) {
      const rows = new Map(await stored.all(keep));
      for (const [key, row] of changes)
        if (row === undefined) rows.delete(key);
        else rows.set(key, keep(row));
      return rows;
    },
  };
}
