/** Refuses a partly armed YAML job before its first step, and in a dry run too, if one of its steps would be refused. */

import { assertHostIsArmed, assertMayActUnplaced } from '../arming/bind-to-arming.ts';
import type { Context } from '../context.ts';
import type { Definition } from './definition.ts';
import { fillString, namesInTemplates, type Values } from './template.ts';

const KEY = 'arming';

/** A step with a condition, or whose host is not known yet, is checked when it runs. So are the steps of a run that has begun. */
export async function checkArming(
  ctx: Context<unknown>,
  { steps, onError, finally: lastSteps }: Definition,
  { values, hasBegun }: { readonly values: Values; readonly hasBegun: boolean },
): Promise<void> {
  if (!ctx.hasBegun(KEY) && (typeof ctx.armed === 'boolean' || hasBegun)) return;
  await ctx.step(KEY, { effect: 'read', label: 'Check that the job is armed for its steps' }, async () => {
    for (const { label, on, when, action } of [...steps, ...onError, ...lastSteps]) {
      if (when !== undefined || action.effect === undefined) continue;
      const onlyReads = action.effect === 'read';
      if (action.isLocal || action.needsRealWorld === 'http') {
        if (!onlyReads) await assertMayActUnplaced(`run the step "${label}"`);
      } else if (on !== undefined && namesInTemplates(on).every((name) => values.has(name)))
        await assertHostIsArmed(fillString(on, values), { onlyReads });
    }
  });
}
