/** The one answer to whether a hypervisor may be erased. For use inside a step, and for the daemon's watches. */

import type { Json } from '../../../../core/engine/job.ts';
import { ORPHANS } from '../../../../core/engine/runs/orphan.ts';
import type { DeclaredTable } from '../../../../core/engine/table-name.ts';
import { erasureInFile } from '../disable-reason.ts';
import { ERASURES, type Erasure } from '../erasures.ts';
import { listOrphanedChanges } from '../hand-back.ts';

interface Rows {
  readonly table: <Row extends Json>(
    table: DeclaredTable<Row>,
  ) => { all(): Promise<ReadonlyMap<string, Row>> };
}

/** Redis may have lost a row, or have an older one, so the hand-back files of lost runs count too. */
export async function readErasures({ table }: Rows): Promise<Map<string, Erasure>> {
  const [rows, orphans] = await Promise.all([table(ERASURES).all(), table(ORPHANS).all()]);
  const erasures = new Map(rows);
  for (const orphan of listOrphanedChanges(orphans.values())) {
    const [filed, row] = [erasureInFile(orphan), rows.get(orphan.hypervisor)];
    const isBare = filed?.command === undefined;
    if (filed && (row === undefined || (isBare ? row.run !== filed.run : row.since < filed.since)))
      erasures.set(orphan.hypervisor, filed);
  }
  return erasures;
}

/** Ask `isUnsettled` or `mayBeErased` about the answer. */
export async function readErasure(rows: Rows, name: string): Promise<Erasure | undefined> {
  return (await readErasures(rows)).get(name);
}
