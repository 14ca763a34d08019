/** Check before a hypervisor: it will be back before the maintenance window closes, judging by the latest reboots. */

import { predictSeconds } from '../../../planner/prediction.ts';
import { whyNotInWindow } from '../../../planner/start-limits.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { startLimitsOf } from '../../planning/campaign-rules.ts';
import { readStartLimits } from '../../planning/steps/read-start-limits.ts';
import type { StartCheck } from './start-check.ts';

export const windowCheck: StartCheck = {
  key: (label) => `window before ${label}`,
  repeatAfterWait: true,
  async run(ctx, { candidate: { name, drainSeconds, reinstallSeconds }, key }) {
    // A hypervisor that is only disabled now has no estimate. Its own run checks the window before the drain.
    if (startLimitsOf(ctx).window === undefined || drainSeconds === undefined) return { kind: 'passed' };
    const label = `Check the maintenance window before ${name}`;
    const why = await ctx.step(key, { effect: 'read', label }, async (scope) => {
      const { window, backSeconds } = await readStartLimits(ctx, scope, ctx);
      const records = Object.fromEntries(await scope.table(REBOOTS).all());
      const expectedSeconds = predictSeconds(records, { name, drainSeconds, backSeconds, reinstallSeconds });
      return whyNotInWindow(window!, scope.now().getTime(), expectedSeconds) ?? null;
    });
    return why === null ? { kind: 'passed' } : { kind: 'too-late-in-window', why };
  },
};
