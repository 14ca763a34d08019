/** Disables a hypervisor that may harm servers, or puts back the reason for which somebody has disabled it. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { whyGuardsRefuse, withoutUpdate } from '../../../obstacles/steps/ask-guards.ts';
import { switchService } from './switch-service.ts';

/** For use inside a step. `from` is the reason that Nova has just reported. Throws if a guard refuses. */
export async function disableAsCleanup(
  ctx: Pick<Context<unknown>, 'cloud' | 'zone' | 'runId' | 'options'>,
  scope: StepScope,
  name: string,
  reasons: { readonly from: string | undefined; readonly to: string },
): Promise<void> {
  const why = await whyGuardsRefuse(ctx, scope, { act: 'disable', name, mandate: withoutUpdate('cleanup') });
  if (why !== undefined) throw new PermanentError(why);
  await switchService(ctx, scope, name, reasons);
}
