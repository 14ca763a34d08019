/** The clients of this module only read, so partial arming has nothing to check. */

import { HARMLESS, type ModuleArming, withChecks } from '../../../core/arming/rules.ts';

export default {
  open: () => ({
    rules: {
      feed: (feed) => (name) => withChecks(feed(name), { name: HARMLESS, poll: HARMLESS }),
      vulnerabilities: (sources) =>
        withChecks(sources, { kev: HARMLESS, epss: HARMLESS, assessment: HARMLESS }),
      bounces: HARMLESS,
    },
  }),
} satisfies ModuleArming;
