/**
 * Checks once whether the reboot campaign will meet its deadlines, and sends the notices and warnings that they need. The
 * daemon starts it between campaigns. With `by` or `fix`, it first adds that deadline to those that the daemon watches.
 */
import { defineJob } from '../src/context.ts';
import { checkDeadlines } from '../src/modules/hypervisors/campaign/steps/deadline-reports/check-deadlines.ts';
import {
  watchDeadline,
  watchFix,
} from '../src/modules/hypervisors/campaign/steps/deadline-reports/watch-deadline.ts';
import declaration from './declarations/watch-deadline.ts';

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { by, fix, hosts } = ctx.options;
    if (by !== undefined) return watchDeadline(ctx, by, hosts);
    return fix === undefined ? checkDeadlines(ctx) : watchFix(ctx, fix);
  },
});
