/** The only way to disable or enable a compute service. It stores the new state, so that every view shows it at once. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { OUT_OF_SERVICE } from '../../../tables/out-of-service.ts';
import { readHost } from '../../../tables/read-host.ts';
import { recordHypervisorChange } from '../../../tables/steps/record-seen.ts';

/** The reason for which a hypervisor is disabled. Undefined stands for enabled. */
type DisableReason = string | undefined;

/**
 * For use inside a step. `from` is what Nova has just reported. The state is stored even if Nova has it already,
 * because an earlier attempt of the step may have been interrupted after the request.
 */
export async function switchService(
  { cloud }: Pick<Context<unknown>, 'cloud'>,
  scope: Pick<StepScope, 'table' | 'now'>,
  name: string,
  { from, to }: { readonly from: DisableReason; readonly to: string },
): Promise<void> {
  if (from === undefined) {
    const { now, runningKernel } = await readHost(scope, name);
    scope.table(OUT_OF_SERVICE).set(name, { soundAt: now, kernel: runningKernel });
  }
  if (from !== to) await cloud.cordon(name, to);
  await recordHypervisorChange(scope, name, { disabled: to, switchedAt: scope.now().getTime() });
}

/** Like `switchService`. Only `releaseHost` calls it, which first asks whether the hypervisor may be enabled. */
export async function enableService(
  { cloud }: Pick<Context<unknown>, 'cloud'>,
  scope: Pick<StepScope, 'table' | 'now'>,
  name: string,
  { from }: { readonly from: DisableReason },
): Promise<void> {
  if (from !== undefined) await cloud.uncordon(name);
  scope.table(OUT_OF_SERVICE).delete(name);
  await recordHypervisorChange(scope, name, { disabled: undefined, switchedAt: scope.now().getTime() });
}
