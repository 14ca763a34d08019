/** `ctx.osism` has only settings. Partial arming checks the commands that a job runs on the manager. */

import { HARMLESS, type ModuleArming, withChecks } from '../../../core/arming/rules.ts';

export default {
  open: () => ({
    rules: {
      osism: (osism) => withChecks(osism, { manager: HARMLESS, sequence: HARMLESS }),
    },
  }),
} satisfies ModuleArming;
