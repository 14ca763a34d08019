/** The demo's copies of the declarations of tables agree with the modules that own those tables. */
import { expect, expectTypeOf, it } from 'vitest';
import type { DeclaredTable } from '../../../src/core/engine/table-name.ts';
import { RELEASES } from '../../../src/modules/ai-factory/releases/release-record.ts';
import { PATCH_CASES, PATCH_RECEIPTS } from '../../../src/modules/patching/tables.ts';
import { OPTIONAL_TABLES } from '../../../src/simulation/demo/facts.ts';

type RowOf<Table> = Table extends DeclaredTable<infer Row> ? Row : unknown;

it('the demo reads the tables of optional modules under their real names, and expects only fields that they have', () => {
  const real = { releases: RELEASES, patchReceipts: PATCH_RECEIPTS, patchCases: PATCH_CASES };

  expect(OPTIONAL_TABLES).toEqual(real);
  expectTypeOf<RowOf<typeof real.patchCases>>().toExtend<RowOf<typeof OPTIONAL_TABLES.patchCases>>();
  expectTypeOf<RowOf<typeof real.releases>>().toExtend<RowOf<typeof OPTIONAL_TABLES.releases>>();
  expectTypeOf<RowOf<typeof real.patchReceipts>>().toExtend<RowOf<typeof OPTIONAL_TABLES.patchReceipts>>();
});
