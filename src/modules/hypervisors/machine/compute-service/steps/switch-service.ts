/** The only way to disable or enable a compute service. It stores the new state, so that every view shows it at once. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { type ActingRun, type Purpose } from '../../../names/purpose.ts';
import { type ActScope, recordAct } from '../../../obstacles/steps/record-act.ts';
import {
  HAND_OVER_REASONS,
  isHandOverReason,
  isSameReason,
  purposeOf,
} from '../../../tables/disable-reason.ts';
import type { HostEventFacts } from '../../../tables/host-events.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { OUT_OF_SERVICE } from '../../../tables/out-of-service.ts';
import { readHost } from '../../../tables/read-host.ts';
import { recordHypervisorChange } from '../../../tables/steps/record-seen.ts';

type Ctx = Pick<Context<unknown>, 'cloud'> & ActingRun;
type Scope = ActScope & Pick<StepScope, 'attempt'>;

/** The reason for which a hypervisor is disabled. Undefined stands for enabled. */
type DisableReason = string | undefined;

/**
 * For use inside a step. `from` is what Nova has just reported. The state is stored even if Nova has it already,
 * because an earlier attempt of the step may have been interrupted after the request.
 */
export async function switchService(
  ctx: Ctx,
  scope: Scope,
  name: string,
  {
    from,
    to,
    purpose,
  }: { readonly from: DisableReason; readonly to: string; readonly purpose?: Purpose | undefined },
): Promise<void> {
  if (from === undefined) {
    const { now, runningKernel } = await readHost(scope, name);
    scope.table(OUT_OF_SERVICE).set(name, { soundAt: now, kernel: runningKernel });
  }
  if (from !== to) await ctx.cloud.cordon(name, to);
  const stored =
    from === to && scope.attempt > 1 ? await scope.table(LAST_SEEN).get(name) : { disabled: from };
  // The warning of an erasure comes and goes within one reason.
  if (!isSameReason(stored?.disabled, to) && !isSameReason(to, stored?.disabled)) {
    const facts = {
      why: classifyReason(to),
      isHandOver: stored?.disabled === undefined ? undefined : true,
    } as const;
    await recordAct(ctx, scope, name, { code: 'disabled', facts, purpose });
  }
  await recordHypervisorChange(scope, name, { disabled: to, switchedAt: scope.now().getTime() });
}

/** Like `switchService`. Only `releaseHost` calls it, which first asks whether the hypervisor may be enabled. */
export async function enableService(
  ctx: Ctx,
  scope: Scope,
  name: string,
  { from }: { readonly from: DisableReason },
): Promise<void> {
  if (from !== undefined) await ctx.cloud.uncordon(name);
  const wasInterrupted =
    scope.attempt > 1 && (await scope.table(LAST_SEEN).get(name))?.disabled !== undefined;
  if (from !== undefined || wasInterrupted) await recordAct(ctx, scope, name, { code: 'enabled', facts: {} });
  scope.table(OUT_OF_SERVICE).delete(name);
  await recordHypervisorChange(scope, name, { disabled: undefined, switchedAt: scope.now().getTime() });
}

function classifyReason(reason: string): HostEventFacts['disabled']['why'] {
  if (isHandOverReason(reason)) return reason === HAND_OVER_REASONS.claim ? 'claim' : 'checks';
  const purpose = purposeOf(reason);
  if (purpose === undefined || purpose === 'edited') return 'earlier-reason';
  return purpose === 'reboot' || purpose === 'maintenance' ? 'work' : purpose;
}
