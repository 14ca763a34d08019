/** Finds the questions to owners that the mail relay has not accepted. No hypervisor stays disabled for those. */

import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { NOTICE_RECEIPTS, type NoticeReceipt, OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import type { UnsentQuestions } from '../../notice-delivery.ts';

/** A shorter outage of the relay ends no wait. */
const PATIENCE_MS = 3 * HOUR_MS;
/** After this time, a new question tests the relay again. The outbox itself keeps trying a mail that is waiting. */
const COUNTS_FOR_MS = { waiting: 7 * DAY_MS, refused: 36 * HOUR_MS };

export async function readUnsentQuestions({
  table,
  now,
}: Pick<StepScope, 'table' | 'now'>): Promise<UnsentQuestions> {
  const unsent: Record<string, UnsentQuestions[string]> = {};
  for (const [id, { work, receipt: key }] of await table(OWNER_NOTICES).all()) {
    if (work?.kind !== 'wait' || key === undefined) continue;
    const receipt = await table(NOTICE_RECEIPTS).get(key);
    if (receipt !== undefined && isUnsent(receipt, now().getTime())) unsent[id] = { reply: receipt.why };
  }
  return unsent;
}

function isUnsent({ state, postedAt }: NoticeReceipt, now: EpochMs): boolean {
  const age = now - postedAt;
  return state !== 'accepted' && age >= PATIENCE_MS && age < COUNTS_FOR_MS[state];
}
