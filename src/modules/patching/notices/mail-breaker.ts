/** Circuit breaker for patch notices: opens when too many mails to owners bounce or draw complaints. */

import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Breaker } from '../../../core/breakers/breakers.ts';
import { Percent } from '../../../core/config/schema-parts.ts';
import type { RefusedAddress } from '../../../core/mail/refusals.ts';
import type { DeliveryProblem } from '../../openstack/owners/delivery-problems.ts';

/** The breaker of mails to owners about their patches. */
export const PATCH_NOTICES_BREAKER = 'patch-notices';

/** Prefix of the Message-IDs of patch notices. */
const MESSAGE_ID_PREFIX = '<patch-compliance.';

export const MailBreakerSchema = z.strictObject({
  days: z.int().min(1).max(90).default(14).describe('Over how many days bounces and complaints are counted'),
  mails: z.int().min(1).default(20).describe('The limits apply only after this many mails in that period'),
  bouncedPercent: Percent.default(10).describe('Maximum percentage of mails that may bounce'),
  complainedPercent: Percent.default(2).describe('Maximum percentage of mails that may be reported as spam'),
});

type MailBreakerRule = RecordOf<typeof MailBreakerSchema>;

export interface MailsSeen {
  readonly marks: Iterable<DeliveryProblem>;
  /** Refusals by the relay that are not in `marks` yet. */
  readonly refusals: Iterable<RefusedAddress>;
  /** Day, `20261127` → number of mails sent. */
  readonly mailed: ReadonlyMap<string, number>;
  /** The stored breaker. */
  readonly breaker: Breaker | undefined;
  readonly now: Date;
}

/** The open breaker, existing or new. Undefined if mails may be sent. */
export function openMailBreaker(
  { marks, refusals, mailed, breaker, now }: MailsSeen,
  { days, mails: minMails, bouncedPercent, complainedPercent }: MailBreakerRule,
): Breaker | undefined {
  if (breaker?.state === 'open') return breaker;
  const periodStart = now.getTime() - days * DAY_MS;
  // Bounces from before an operator closed the breaker no longer count.
  const from = toIso(Math.max(periodStart, breaker?.since ?? periodStart));
  const isRecentNotice = ({ mail = '', at }: { mail?: string | undefined; at: string }) =>
    mail.startsWith(MESSAGE_ID_PREFIX) && at > from;
  const recentProblems = [...marks].filter(({ mail, since }) => isRecentNotice({ mail, at: since }));
  const markedMails = new Set(recentProblems.map(({ mail }) => mail));
  const refused = [...refusals].filter(
    (refusal) => isRecentNotice(refusal) && !markedMails.has(refusal.mail),
  ).length;
  const sentCount = [...mailed]
    .filter(([day]) => day >= from.slice(0, 10).replaceAll('-', ''))
    .reduce((sum, [, count]) => sum + count, 0);
  if (sentCount < minMails) return undefined;
  const complained = recentProblems.filter(({ state }) => state === 'complained').length;
  const bounced =
    recentProblems.filter(({ state }) => state === 'bounced' || state === 'doubtful').length + refused;
  const isOver = (count: number, percent: number) => count * 100 > sentCount * percent;
  const why: string[] = [];
  if (isOver(bounced, bouncedPercent)) why.push(`${bounced} bounced (the limit is ${bouncedPercent}%)`);
  if (isOver(complained, complainedPercent))
    why.push(
      `${formatCount(complained, 'was', 'were')} reported as spam (the limit is ${complainedPercent}%)`,
    );
  if (why.length === 0) return undefined;
  const among = `of ${formatCount(sentCount, 'mail')} sent to owners within ${formatCount(days, 'day')}`;
  return { state: 'open', since: now.getTime(), why: `${among}, ${why.join(' and ')}` };
}
