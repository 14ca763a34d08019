/** What has to be known of an erased hypervisor before its second reboot. For use inside a step. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { askNextKernel } from '../../../machine/next-boot/steps/check-kernel.ts';
import { askMachineId } from '../../../machine/probes/steps/ask-system.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { isUnsettled } from '../../../tables/erasures.ts';
import { readErasure } from '../../../tables/steps/read-erasure.ts';
import { checkCommand } from '../../boot-checks/steps/check-command.ts';
import type { NewSystem } from '../reinstall-story.ts';

/** A person may have decided that the step is over, although its command goes on. */
export async function assertCommandEnded(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
): Promise<void> {
  const erasure = await readErasure(scope, name);
  const check = isUnsettled(erasure) ? await checkCommand(ctx, scope, name, erasure) : undefined;
  if (check?.ok === false) throw new PermanentError(check.saw);
}

export async function readNewSystem(
  ctx: Context<RebootSettings>,
  { signal }: StepScope,
  name: string,
): Promise<NewSystem> {
  const kernel = await askNextKernel(ctx.host(name), ctx.options, signal);
  if ('unfit' in kernel)
    throw new PermanentError(joinClauses('its new system cannot be rebooted', kernel.unfit));
  const machineId = await askMachineId(ctx, name, signal);
  if (machineId === undefined) throw new PermanentError('its new system has no /etc/machine-id');
  return { bootId: kernel.bootId!, next: kernel.next, machineId, fixes: Object.keys(ctx.fixes ?? {}) };
}
