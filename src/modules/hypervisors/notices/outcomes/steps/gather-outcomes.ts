/**
 * If several runs wait for servers of one owner, they often end in the same night. Each leaves its outcomes to the last of
 * them, so that she gets one mail. If that run never ends, the daemon sends them. For use inside a step.
 */
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { OWNER_NOTICES, type ServerNotice } from '../../../tables/owner-notices.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import type { EntryToMail } from '../../mails/steps/entry-to-mail.ts';

const SAME_NIGHT_MS = 6 * HOUR_MS;

/** Another run that has asked an owner about a server, and has not ended yet. */
interface OtherRun {
  readonly notice: ServerNotice;
  /** Undefined if the run is still waiting for the owner to agree. */
  readonly restartsFrom: EpochMs | undefined;
}

/** Returns the outcomes to tell now. */
export async function selectOutcomesToSendNow(
  ctx: Context<unknown>,
  scope: StepScope,
  outcomes: readonly EntryToMail[],
): Promise<readonly EntryToMail[]> {
  const doesDaemonSendLeftovers = readSiteRules(ctx).owners !== false;
  if (!doesDaemonSendLeftovers || !outcomes.some(({ work }) => work.kind === 'wait')) return outcomes;
  const now = scope.now().getTime();
  const others = await listOtherRuns(ctx, scope);
  const canBeDeferred = (outcome: EntryToMail): boolean =>
    others.some((other) => willHaveSameOutcome(other, outcome, now));
  const byOwner = Map.groupBy(outcomes, ({ owner }) => owner?.email);
  return [...byOwner.values()].filter((ofOwner) => !ofOwner.every(canBeDeferred)).flat();
}

async function listOtherRuns(
  { runId }: Context<unknown>,
  { table, now, hasEnded }: StepScope,
): Promise<OtherRun[]> {
  const others: OtherRun[] = [];
  for (const [serverId, notice] of await table(OWNER_NOTICES).all()) {
    if (notice.work?.kind !== 'wait' || notice.run === runId || (await hasEnded(notice.run))) continue;
    const wait = await table(WAITING_HYPERVISORS).get(notice.work.hypervisor);
    const isRebootingNow = wait === undefined;
    others.push({ notice, restartsFrom: isRebootingNow ? now().getTime() : wait.agreed?.[serverId]?.from });
  }
  return others;
}

/** Whether the other run will tell the same owner of a postponement or a restart tonight, as this one would. */
function willHaveSameOutcome(
  { notice, restartsFrom }: OtherRun,
  { entry, work, follows: previousNotice }: EntryToMail,
  now: EpochMs,
): boolean {
  if (work.kind !== 'wait' || previousNotice?.email !== notice.email) return false;
  const isTonight = (time: EpochMs): boolean => Math.abs(time - now) < SAME_NIGHT_MS;
  if (entry.kind === 'postponed')
    return notice.entry?.kind === 'question' && isTonight(notice.entry.deadline);
  const restartsTonight = restartsFrom !== undefined && restartsFrom < now + SAME_NIGHT_MS;
  return entry.kind === 'running-again' && isTonight(entry.downFrom) && restartsTonight;
}
