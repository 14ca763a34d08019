/** Check before a hypervisor: it will be back before the maintenance window closes, judging by the latest reboots. */

import { whyNotInWindow } from '../../../reboot/plan/admission-rules.ts';
import { predictSeconds } from '../../../reboot/plan/prediction.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { admissionOf } from '../../campaign-rules.ts';
import { readAdmission } from '../read-admission.ts';
import type { StartCheck } from './start-check.ts';

export const windowCheck: StartCheck = {
  key: (label) => `window before ${label}`,
  repeatAfterWait: true,
  async run(ctx, { candidate: { name, drainSeconds }, key }) {
    // The run of a wait checks the window itself when the wait is over.
    if (admissionOf(ctx).window === undefined || drainSeconds === undefined) return { kind: 'passed' };
    const label = `Check the maintenance window before ${name}`;
    const why = await ctx.step(key, { effect: 'read', label }, async (scope) => {
      const { window, backSeconds } = await readAdmission(ctx, scope, ctx);
      const records = Object.fromEntries(await scope.table(REBOOTS).all());
      const needSeconds = predictSeconds(records, { name, drainSeconds, backSeconds });
      return whyNotInWindow(window!, scope.now().getTime(), needSeconds) ?? null;
    });
    return why === null ? { kind: 'passed' } : { kind: 'late', why };
  },
};
