/**
 * Checks a hypervisor that no run is looking after, and returns it to service. `nightshift orphan return` starts it for a
 * run that was lost or killed, and the daemon for a host that has waited for the end of a claim or for its checks.
 */
import { defineJob } from '../src/context.ts';
import { returnHandedOver } from '../src/modules/hypervisors/reboot/orphans/steps/return-handed-over.ts';
import { returnOrphan } from '../src/modules/hypervisors/reboot/orphans/steps/return-orphan.ts';
import declaration from './declarations/return-orphan.ts';

export default defineJob({
  ...declaration,

  run: (ctx) => (ctx.options.handedOver ? returnHandedOver : returnOrphan)(ctx, ctx.options.hypervisor),
});
