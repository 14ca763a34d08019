/** The only way to disable or enable a compute service. It stores the new state, so that every view shows it at once. */

import type { Context, StepScope } from '../../../../../core/context.ts';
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
  { from, to }: { readonly from: DisableReason; readonly to: DisableReason },
): Promise<void> {
  if (from !== to) await (to === undefined ? cloud.uncordon(name) : cloud.cordon(name, to));
  await recordHypervisorChange(scope, name, { disabled: to, switchedAt: scope.now().getTime() });
}
