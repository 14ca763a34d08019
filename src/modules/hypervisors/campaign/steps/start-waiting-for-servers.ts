/**
 * Begins the waits of the hypervisors whose servers cannot be migrated. Each stays disabled, often for days, until those
 * servers have been deleted or their owners have agreed to a restart.
 */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { Verdict } from '../../names/verdict.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { isUnderWay, type PlannedWait } from '../../planner/reboot-plan.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';
import { nextRunKey } from '../campaign-progress.ts';
import type { CampaignStop } from '../campaign-result.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import type { CampaignNight } from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';

/** Skips the hypervisors that are waiting already. Returns what stops the campaign, if anything. */
export async function startWaitingForServers(
  ctx: CampaignContext,
  night: CampaignNight,
  hypervisors: readonly PlannedWait[],
): Promise<CampaignStop | undefined> {
  for (const { name, why } of hypervisors.filter((planned) => !isUnderWay(planned))) {
    const candidate = { name, why, label: nextRunKey(night, name) };
    const { passed, refusal } = await checkBeforeStart(ctx, night, [candidate], (_, whyNot) =>
      night.waitStarts.set(name, { kind: 'not-started', why: whyNot }),
    );
    if (refusal !== undefined) return toCampaignStop(refusal);
    if (passed.length === 0) continue;
    const { result, error } = await ctx.call(...describeChildRun(ctx, night, name, { wait: true }));
    const { code, why: whyNot = error ?? 'its run has ended without a result' } = (result ??
      {}) as Partial<RebootOutcome>;
    night.waitStarts.set(
      name,
      code === 'waiting' ? { kind: 'started' } : { kind: 'not-started', why: whyNot },
    );
  }
  return undefined;
}

/** The hypervisors that have begun to wait in this campaign. */
export function listNowWaiting({ waitStarts }: CampaignNight): string[] {
  return [...waitStarts].filter(([, { kind }]) => kind === 'started').map(([name]) => name);
}

/** Notes and returns the hypervisors that should have begun to wait, but have not. */
export function noteNotWaiting(
  ctx: CampaignContext,
  { plan, waitStarts }: CampaignNight,
  { stopped: whyStopped }: CampaignStop,
): { readonly name: string; readonly why: string }[] {
  const toStart = plan.waits.filter((planned) => !isUnderWay(planned));
  const notWaiting = toStart.flatMap(({ name }) => {
    const start = waitStarts.get(name);
    if (start === undefined) return [{ name, why: joinClauses('the campaign stopped first', whyStopped) }];
    return start.kind === 'started' ? [] : [{ name, why: start.why }];
  });
  for (const { name, why } of notWaiting)
    ctx.note({ subject: `hypervisor ${name}`, verdict: Verdict.notStarted, code: 'blocked', why });
  return notWaiting;
}
