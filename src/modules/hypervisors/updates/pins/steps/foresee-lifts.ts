/** After a reset, our pins last only until a campaign gets to them. Checks of the fleet look past them. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import { listReleasedKernels } from '../../../tables/bad-kernels.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import { decidePinChange } from '../pin-rules.ts';
import { askBootLoader } from './plan-pin.ts';

export interface LiftSettings extends NeedSettings {
  /** This run has tried to lift the pins. One that is left is then a fault to report, unless its host is claimed. */
  readonly hasUpdatedPins?: boolean | undefined;
}

/** Returns a function that finds the kernel which a machine boots once its pin is lifted, if that is to come. */
export async function foreseeLifts(
  ctx: Context<unknown>,
  scope: StepScope,
  settings: LiftSettings,
): Promise<(name: string) => Promise<string | undefined>> {
  const { table, signal, now } = scope;
  const released = listReleasedKernels(await table(BREAKERS).all());
  if (released.length === 0) return async () => undefined;
  const claims = Object.fromEntries(await table(CLAIMS).all());
  return async (name) => {
    if (settings.hasUpdatedPins && currentClaim(claims, name, now().getTime()) === undefined)
      return undefined;
    const history = await readKernelHistory(scope, name);
    if (history.pin === undefined || !released.includes(history.pin.insteadOf)) return undefined;
    try {
      const change = decidePinChange(await askBootLoader(ctx, name, settings, signal), history);
      return change?.kind === 'lift' ? change.kernel : undefined;
    } catch {
      // The check itself reports a host that cannot be asked.
      signal.throwIfAborted();
      return undefined;
    }
  };
}
