/** Records hypervisors that still report a need for a reboot right after one, so that campaigns do not reboot them every night. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { askBoot } from '../../machine/probes/steps/ask-host.ts';
import type { NeedSettings } from '../../options/need-options.ts';
import { detectFutileReboot, FUTILE_REBOOTS, needsNewerUpdate } from '../../tables/futile-reboots.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { recordHypervisorChange } from '../../tables/steps/record-seen.ts';
import { findNeed, recordNeed } from '../../updates/reboot-need/steps/find-need.ts';
import type { RebootBaseline } from '../boot-checks/steps/reboot-baseline.ts';

/** If a run is resumed later than this, a need may have arisen since the reboot, such as the next kernel. */
const PROMPT_MS = 6 * HOUR_MS;
/** After a longer silence, the daemon has the host checked once it answers. */
const PATIENCE_MS = 3 * MINUTE_MS;
const STEP_MS = 30 * MINUTE_MS;

type Ctx = Context<NeedSettings & { readonly pollMs: number }>;

/**
 * Returns a remark for the report if the host still needs a reboot. The record applies until the host boots again, or
 * until it needs a reboot for another reason.
 */
export async function recordFutileReboot(
  ctx: Ctx,
  name: string,
  rebootedAt: Date,
  { goesBack, brings, intendedKernel }: Pick<RebootBaseline, 'goesBack' | 'brings' | 'intendedKernel'> = {},
): Promise<string | undefined> {
  const label = `Check that ${name} needs no further reboot`;
  const remainingNeed = await tryStep(() =>
    ctx.step(`need of ${name} afterwards`, { effect: 'read', timeoutMs: STEP_MS, label }, async (scope) => {
      const { table, now } = scope;
      const need = await askPatiently(ctx, scope, { name, rebootedAt });
      const updatesAfterReboot =
        need.need === 'unclear'
          ? { kind: 'unknown' as const, why: need.why, isUnanswered: !need.unfit }
          : need.updates;
      await recordHypervisorChange(scope, name, { updatesAfterReboot });
      const isDueAgain = !goesBack && needsNewerUpdate(need, brings, intendedKernel);
      if (isDueAgain) await recordNeed(ctx, scope, { name, need, at: now().getTime() });
      const isPrompt = now().getTime() - rebootedAt.getTime() < PROMPT_MS;
      // The way back installs nothing, so the updates that it has left are no sign of a loop.
      const futileReboot = isPrompt && !goesBack && !isDueAgain ? detectFutileReboot(need, now()) : undefined;
      if (futileReboot === undefined) table(FUTILE_REBOOTS).delete(name);
      else table(FUTILE_REBOOTS).set(name, futileReboot);
      return futileReboot?.why ?? null;
    }),
  );
  return remainingNeed.ok && remainingNeed.value !== null
    ? joinClauses('the host still reports that it needs a reboot', remainingNeed.value)
    : undefined;
}

/** The host has just passed its checks, so a moment without SSH must not leave it unknown. */
async function askPatiently(
  ctx: Ctx,
  scope: StepScope,
  { name, rebootedAt }: { readonly name: string; readonly rebootedAt: Date },
): Promise<RebootNeed> {
  const ask = () => findNeed(ctx, name, scope, { settings: ctx.options, rebootedAt });
  const first = await ask();
  if (first.need !== 'unclear' || first.unfit) return first;
  const { signal, timers } = scope;
  const answers = async () => !('away' in (await askBoot(ctx, name, signal)));
  const isBack = await pollUntil(answers, {
    everyMs: ctx.options.pollMs,
    withinMs: PATIENCE_MS,
    signal,
    timers,
  });
  return isBack ? ask() : first;
}
