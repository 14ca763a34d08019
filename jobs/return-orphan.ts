/** Returns a hypervisor to service whose run was lost or killed. Started by `nightshift orphan return`. */
import { z } from 'zod';
import { defineJob } from '../src/context.ts';
import { returnOrphan } from '../src/modules/hypervisors/reboot/orphans/steps/return-orphan.ts';

export default defineJob({
  title: 'Return an orphaned hypervisor',
  summary: 'Check a hypervisor that a lost or killed run left disabled, and return it to service',
  version: 6,
  options: z.strictObject({
    hypervisor: z
      .string()
      .min(1)
      .describe('Hostname of the hypervisor, as shown by `nightshift orphan list`'),
  }),

  run: (ctx) => returnOrphan(ctx, ctx.options.hypervisor),
});
