/** Returns a hypervisor to service whose run was lost or killed. Started by `nightshift orphan return`. */
import { defineJob } from '../src/context.ts';
import { returnOrphan } from '../src/modules/hypervisors/reboot/orphans/steps/return-orphan.ts';
import declaration from './declarations/return-orphan.ts';

export default defineJob({
  ...declaration,

  run: (ctx) => returnOrphan(ctx, ctx.options.hypervisor),
});
