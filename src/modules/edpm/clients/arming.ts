/** A change in Kubernetes belongs to no aggregate or project, so partial arming refuses it. */

import { HARMLESS, type ModuleArming, withChecks } from '../../../core/arming/rules.ts';

export default {
  open: () => ({
    rules: {
      kubernetes: (kubernetes, guard) =>
        withChecks(kubernetes, {
          list: HARMLESS,
          create: () => guard.checkUnplaced('create a resource in Kubernetes'),
          patch: () => guard.checkUnplaced('change a resource in Kubernetes'),
        }),
    },
  }),
} satisfies ModuleArming;
