/** A bundle is delivered to a bastion, which belongs to no aggregate or project, so partial arming refuses that. */

import { HARMLESS, type ModuleArming, withChecks } from '../../../core/arming/rules.ts';

export default {
  open: () => ({
    rules: {
      bundles: (bundles, guard) =>
        withChecks(bundles, {
          obtain: HARMLESS,
          held: HARMLESS,
          deliver: () => guard.checkUnplaced('deliver a bundle'),
        }),
      announcements: (announcements) =>
        withChecks(announcements, {
          sources: HARMLESS,
          channelVersion: HARMLESS,
          judge: HARMLESS,
          completed: HARMLESS,
        }),
      releaseSite: HARMLESS,
    },
  }),
} satisfies ModuleArming;
