/** Dates what the plans of releases up to 0.4.0 have found in the way of each hypervisor. */

import type { Reason } from '../../../modules/hypervisors/names/reason.ts';
import { needsPlan } from '../../../modules/hypervisors/obstacles/kinds/index.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

type StoredPlan = {
  readonly at?: string;
  readonly bootId: string;
  readonly reasons?: readonly Reason[];
  /** The plan skipped the hypervisor while it was disabled, which says nothing about it once it is enabled. */
  readonly whileDisabled?: true;
};

type LastSeen = {
  readonly at: string;
  readonly disabled?: string;
  readonly answer?: { readonly need: string; readonly bootId?: string };
};

/** Such a row applies as long as the host is in the same boot. Reasons that follow from observations are dropped. */
export async function convertPlans(data: StoredData): Promise<void> {
  const lastSeen = await readStoredRows<LastSeen>(data, 'hypervisors');
  await rewriteRows<StoredPlan>(data, 'plan-obstacles', ({ whileDisabled, ...row }, name) => {
    if (row.at !== undefined) return row;
    const { at, answer, disabled } = lastSeen.get(name) ?? {};
    const isSameBoot = answer?.need === 'yes' && answer.bootId === row.bootId;
    if (!isSameBoot || (whileDisabled && disabled === undefined)) return undefined;
    return { ...row, at, reasons: row.reasons?.filter(needsPlan) };
  });
}
