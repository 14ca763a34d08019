/** Tells an alarm what its incidents hold back, from the same view as `status`. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import type { Incident } from '../../../harm/incidents/incidents.ts';
import { withConsequences } from '../read-incidents.ts';
import { readViewInStep } from './read-view.ts';

export default async function readConsequences(
  ctx: Context<unknown>,
  scope: StepScope,
  incidents: readonly Incident[],
): Promise<Incident[]> {
  const [view, machines] = [await readViewInStep(ctx, scope), await readMachines(scope)];
  return incidents.map((incident) => withConsequences(incident, view, machines));
}
