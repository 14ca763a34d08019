/** Gives the hypervisors with a date the files of today's kernel, so that they can still get it in their night. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import type { KnownNeed } from '../../../tables/reboot-need.ts';
import { KEEP_KERNEL_MS, keepKernel } from '../../../updates/firm-dates/steps/keep-kernel.ts';
import { type CampaignProgress, namesWithVerdict } from '../../campaign-progress.ts';
import { readAnnouncedPeriods } from '../../planning/steps/read-firm-dates.ts';

const AT_ONCE = 8;

/** A failure costs at most a date, so it is only noted, and the next campaign tries again. */
export async function keepKernels(
  ctx: CampaignContext,
  { plan, outcomes }: Pick<CampaignProgress, 'plan' | 'outcomes'>,
): Promise<void> {
  const rebooted = namesWithVerdict(outcomes, Verdict.rebooted);
  const hosts = Object.entries(plan.needs ?? {}).flatMap(([name, need]) => {
    if (need.need === 'unclear' || rebooted.includes(name)) return [];
    const mayDownload = need.kernelFiles === 'missing' && plan.announcements !== undefined;
    return mayDownload || need.kernelFiles === 'obsolete' ? { name, need } : [];
  });
  if (hosts.length === 0) return;
  const label = 'Download the kernel to hypervisors with a date';
  const options = { effect: 'idempotent', disruptive: true, timeoutMs: 4 * KEEP_KERNEL_MS, label } as const;
  const failures = await tryStep(() =>
    ctx.step('keep kernels', options, (scope) => keepAll(ctx, scope, hosts)),
  );
  for (const { name, why } of failures.ok ? failures.value : [])
    ctx.note({
      subject: `kernel files of ${name}`,
      verdict: 'not downloaded',
      why: joinClauses(why, 'a newer kernel may postpone its restarts'),
    });
}

async function keepAll(
  ctx: CampaignContext,
  scope: StepScope,
  hosts: readonly { readonly name: string; readonly need: KnownNeed }[],
): Promise<{ name: string; why: string }[]> {
  const fleet = await ctx.cloud.trackedFleet();
  const periods = await readAnnouncedPeriods(scope, fleet);
  const armed = fleet.hypervisors.filter(
    ({ aggregates }) => whyNotArmed(ctx.armed, aggregates) === undefined,
  );
  const chosen = hosts.filter(
    ({ name, need }) =>
      armed.some((host) => host.name === name) && (periods.has(name) || need.kernelFiles === 'obsolete'),
  );
  const failures = await mapWithLimit(chosen, AT_ONCE, async ({ name, need: { next } }) => {
    const hasDate = periods.has(name);
    const why = await keepKernel(ctx, scope, { name, next, hasDate }).catch((error: unknown) => {
      scope.signal.throwIfAborted();
      return messageOf(error);
    });
    return why === undefined || !hasDate ? [] : [{ name, why }];
  });
  return failures.flat();
}
