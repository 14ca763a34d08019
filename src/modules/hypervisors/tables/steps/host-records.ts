/** Adds and deletes the records of a hypervisor, inside a step. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';
import { type HostRecord, hostRecordKey, hostRecordTable } from '../host-records.ts';

type Scope = Pick<StepScope, 'table'>;

export function addHostRecord({ table }: Scope, hypervisor: string, record: HostRecord): void {
  table(hostRecordTable(hypervisor)).set(hostRecordKey(record), record);
}

export async function deleteHostRecords(
  { table }: Scope,
  hypervisor: string,
  before: EpochMs,
): Promise<void> {
  const records = table(hostRecordTable(hypervisor));
  for (const [key, { at }] of await records.all()) if (at < before) records.delete(key);
}
