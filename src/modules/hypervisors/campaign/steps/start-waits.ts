/** Starts the runs that wait for servers that cannot be moved, and reports those that were not started. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import {
  isUnderWay,
  type LeftOutHypervisor,
  type PlannedWait,
  type RebootPlan,
} from '../../reboot/plan/reboot-plan.ts';
import { nextRunKey } from '../campaign-progress.ts';
import type { CampaignStop } from '../night-tally.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import type { CampaignNight } from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';

/** What became of each new wait, by hypervisor. A wait is absent until the campaign has got to it. */
export type WaitStarts = Map<
  string,
  { readonly kind: 'started' } | { readonly kind: 'not-started'; readonly why: string }
>;

export function listStartedWaits(waitStarts: WaitStarts): string[] {
  return [...waitStarts].filter(([, { kind }]) => kind === 'started').map(([name]) => name);
}

/** Starts the new waits among `waits`, and records them in `waitStarts`. Returns what stops the campaign, if anything. */
export async function startWaits(
  ctx: Campaign,
  night: CampaignNight,
  { waits, waitStarts }: { readonly waits: readonly PlannedWait[]; readonly waitStarts: WaitStarts },
): Promise<CampaignStop | undefined> {
  for (const { name, why } of waits.filter((wait) => !isUnderWay(wait))) {
    const candidate = { name, why, label: nextRunKey(night, name) };
    const { passed, refusal } = await checkBeforeStart(ctx, night, [candidate], (_, whyNot) =>
      waitStarts.set(name, { kind: 'not-started', why: whyNot }),
    );
    if (refusal !== undefined) return toCampaignStop(refusal);
    if (passed.length === 0) continue;
    night.waitRuns.set(name, await ctx.start(...describeChildRun(ctx, night, name, { wait: true })));
    waitStarts.set(name, { kind: 'started' });
  }
  return undefined;
}

/** Notes the new waits of the plan that were not started. `stopped`: why the campaign ended early. */
export function noteUnstartedWaits(
  ctx: Campaign,
  { waits }: RebootPlan,
  { waitStarts, stopped }: { readonly waitStarts: WaitStarts; readonly stopped: string | undefined },
): LeftOutHypervisor[] {
  const newWaits = waits.filter((wait) => !isUnderWay(wait));
  const unstarted = newWaits.flatMap(({ name }) => {
    const turn = waitStarts.get(name);
    if (turn === undefined) return [{ name, why: joinClauses('the campaign stopped first', stopped) }];
    return turn.kind === 'started' ? [] : [{ name, why: turn.why }];
  });
  for (const { name, why } of unstarted)
    ctx.note({ subject: `hypervisor ${name}`, verdict: Verdict.notStarted, code: 'blocked', why });
  return unstarted;
}
