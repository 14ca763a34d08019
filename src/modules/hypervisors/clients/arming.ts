/** Partial arming checks the hypervisor before its BMC resets it. */

import { HARMLESS, type ModuleArming, withChecks } from '../../../core/arming/rules.ts';

export default {
  open: () => ({
    rules: {
      bmc: (bmcOf, guard) => (name) => {
        const bmc = bmcOf(name);
        return (
          bmc &&
          withChecks(bmc, {
            address: HARMLESS,
            status: HARMLESS,
            reset: () => guard.checkHost(`reset ${name}`, name),
          })
        );
      },
      fixes: HARMLESS,
      patchWithin: HARMLESS,
      concurrency: HARMLESS,
      hostRoles: HARMLESS,
      ownBootId: HARMLESS,
    },
  }),
} satisfies ModuleArming;
