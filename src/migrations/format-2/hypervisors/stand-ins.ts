/**
 * Releases up to 0.10.0 stored nothing about a change without a version, and took it for the kernel that its machine was
 * running anyway. This puts the machines that wait for such a change into a batch.
 */

import { nameBatch } from '../../../modules/hypervisors/names/stand-ins.ts';
import { nightOf } from '../../../modules/hypervisors/tables/nights.ts';
import { rewriteRows, type StoredData } from '../../stored-data.ts';

type OldAnswer = {
  readonly need?: string;
  readonly running?: string;
  readonly next?: string;
  readonly kernelAfterUpdate?: string;
  readonly firmware?: true;
  readonly brings?: { readonly previousKernel: string; readonly added: string[]; readonly kept: string[] };
};

export async function migrateStandIns(data: StoredData): Promise<void> {
  const night = nightOf(data.now);
  for (const table of ['hypervisors', 'controllers'])
    await rewriteRows<{ readonly answer?: OldAnswer }>(data, table, (row) =>
      row.answer ? { ...row, answer: withStandIn(row.answer, night) } : row,
    );
}

export function withStandIn(answer: OldAnswer, night: string): OldAnswer {
  const { need, running = '', next, kernelAfterUpdate = next, firmware, brings } = answer;
  if (need !== 'yes' || brings !== undefined || kernelAfterUpdate !== running) return answer;
  const added = [nameBatch(firmware ? 'firmware' : 'changes', night)];
  return { ...answer, brings: { previousKernel: running, added, kept: [] } };
}
