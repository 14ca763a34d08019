/** Reads which notices owners have received, for lists and explanations. */
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { afterDelivery } from '../notices/notice-delivery.ts';
import type { DeliveredLog } from '../notices/notice-types.ts';
import { PATCH_NOTICES, PATCH_RECEIPTS } from '../tables.ts';

export async function readNoticeLog(control: Pick<RunControl, 'rows'>, now: Date): Promise<DeliveredLog> {
  const [stored, receipts] = await Promise.all([control.rows(PATCH_NOTICES), control.rows(PATCH_RECEIPTS)]);
  return afterDelivery(stored, receipts, now);
}
