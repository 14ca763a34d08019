/** Stores the records that have ended. For use inside a step. */

import type { CheckScope } from '../../../names/check-scope.ts';
import {
  type EndedRecord,
  endedRecordsTable,
  recordEnd,
  recordKey,
} from '../../../tables/security-updates.ts';

export function storeEndedRecords({ table }: Pick<CheckScope, 'table'>, ended: readonly EndedRecord[]): void {
  for (const record of ended) table(endedRecordsTable(recordEnd(record))).set(recordKey(record), record);
}
