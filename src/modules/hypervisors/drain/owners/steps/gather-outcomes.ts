/**
 * If several runs wait for servers of one owner, they often end in the same night. Each leaves its news to the last of
 * them, so that she gets one mail. If that run never ends, the daemon sends the news. For use inside a step.
 */
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { OWNER_NOTICES, type ServerNotice } from '../../../tables/owner-notices.ts';
import { WAITING_HYPERVISORS, type WaitingHypervisor } from '../../../tables/waiting-hypervisors.ts';
import type { EntryToMail } from './entry-to-mail.ts';

const SAME_NIGHT_MS = 6 * HOUR_MS;

/** A run that is waiting for a server, or is rebooting its hypervisor, in which case it has no `wait`. */
interface OtherWait {
  readonly id: string;
  readonly notice: ServerNotice;
  readonly wait?: WaitingHypervisor;
}

/** Returns the outcomes to tell now. */
export async function selectOutcomesToSendNow(
  ctx: Context<unknown>,
  { table, now, hasEnded }: StepScope,
  outcomes: readonly EntryToMail[],
): Promise<readonly EntryToMail[]> {
  const doesDaemonSendLeftovers = readSiteRules(ctx).owners !== undefined;
  if (!doesDaemonSendLeftovers || !outcomes.some(({ work }) => work.kind === 'wait')) return outcomes;
  const others: OtherWait[] = [];
  for (const [id, notice] of await table(OWNER_NOTICES).all())
    if (notice.work?.kind === 'wait' && notice.run !== ctx.runId && !(await hasEnded(notice.run)))
      others.push({ id, notice, wait: await table(WAITING_HYPERVISORS).get(notice.work.hypervisor) });

  const canWait = (news: EntryToMail): boolean =>
    others.some((other) => joinsSoon(news, other, now().getTime()));
  const byOwner = Map.groupBy(outcomes, ({ owner }) => owner?.email);
  return [...byOwner.values()].filter((ofOwner) => !ofOwner.every(canWait)).flat();
}

/** Whether the other wait is about to have an outcome of the same kind for the same owner. */
function joinsSoon(
  { entry, work, follows }: EntryToMail,
  { id, notice, wait }: OtherWait,
  now: EpochMs,
): boolean {
  if (work.kind !== 'wait' || follows?.email !== notice.email) return false;
  const isNear = (time: EpochMs): boolean => Math.abs(time - now) < SAME_NIGHT_MS;
  if (entry.kind === 'postponed') return notice.entry?.kind === 'question' && isNear(notice.entry.deadline);
  const agreedFrom = wait?.agreed?.[id]?.from;
  const isRebootingNow = wait === undefined;
  const rebootsTonight = isRebootingNow || (agreedFrom !== undefined && agreedFrom < now + SAME_NIGHT_MS);
  return entry.kind === 'running-again' && isNear(entry.downFrom) && rebootsTonight;
}
