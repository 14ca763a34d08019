/** Writes the event of an erasure, once its command has been started. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { reinstallKey } from '../../../names/step-keys.ts';
import { recordAct } from '../../../obstacles/steps/record-act.ts';

/** The step of the command stores nothing if it fails, so the step that saves the outcome calls this too. */
export function recordErasureEvent(ctx: Context<unknown>, scope: StepScope, name: string): Promise<void> {
  const key = reinstallKey(name);
  const startedAt = new Date(scope.journal().find((step) => step.key === key)?.startedAt ?? scope.since);
  const asItsStep = { ...scope, idempotencyKey: `${ctx.runId}/${key}`, now: () => startedAt };
  return recordAct(ctx, asItsStep, name, { code: 'erased', facts: {} });
}
