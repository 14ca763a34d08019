/** Sends a mail that starts a notice period, and has the outbox record what becomes of it. */
import type { StepScope } from '../../../../core/context.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { NOTICE_RECEIPTS } from '../../tables/owner-notices.ts';

/** `serverId` is one of the servers of the mail. Returns the key of the receipt, which belongs in each of their notices. */
export function postNotice(scope: StepScope, serverId: string, mail: Mail): string {
  const postedAt = scope.now().toISOString();
  const key = `${postedAt} ${serverId}`;
  scope.table(NOTICE_RECEIPTS).set(key, { state: 'waiting', postedAt, at: postedAt });
  scope.mail(`notice ${key}`, { ...mail, receipt: { table: NOTICE_RECEIPTS, key, postedAt } });
  return key;
}
