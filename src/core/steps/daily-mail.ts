/** Operators should get one mail a day. News that needs nobody therefore waits for a day on which they have had none. */
import { HOUR_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { StepScope } from '../engine/job.ts';
import { defineTable } from '../engine/table-name.ts';
import type { MailSite } from '../reports/operator-mail.ts';

export const DAILY_MAIL = defineTable<{ readonly at: EpochMs; readonly to: readonly string[] }>('daily-mail');
const ROW = 'latest';

/** Less than a day, because the time of the morning mail varies. */
const SAME_DAY_MS = 20 * HOUR_MS;

type Scope = Pick<StepScope, 'table' | 'now'>;

export function recordDailyMail({ operators }: MailSite, { table, now }: Scope): void {
  table(DAILY_MAIL).set(ROW, { at: now().getTime(), to: operators });
}

/** Jobs may report to different people, so each of this job's operators must have had it. */
export async function hasHadDailyMail({ operators }: MailSite, { table, now }: Scope): Promise<boolean> {
  const latest = await table(DAILY_MAIL).get(ROW);
  if (latest === undefined || now().getTime() - latest.at >= SAME_DAY_MS) return false;
  return operators.every((address) => latest.to.includes(address));
}
