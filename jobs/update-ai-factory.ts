/**
 * Updates a site to a release of AI Factory that watch-announcements has fetched, verified and delivered, component by
 * component in the order of the downtime matrix. Compute nodes are drained and provisioned again with the site's
 * command; people update the operating system of other nodes by hand.
 */
import { defineJob } from '../src/context.ts';
import { nameOf } from '../src/modules/ai-factory/releases/format-release.ts';
import { planUpdateSteps, previewUpdate } from '../src/modules/ai-factory/steps/preview-update.ts';
import { awaitOtherUpdates, runUpdate } from '../src/modules/ai-factory/steps/run-update.ts';
import declaration from './declarations/update-ai-factory.ts';

export default defineJob({
  ...declaration,

  async run(ctx) {
    if (ctx.acting) await awaitOtherUpdates(ctx);
    const planned = await planUpdateSteps(ctx);
    const { plan } = planned;
    if (plan.installed === plan.version)
      return ctx.report({ headline: `${nameOf(plan)} is already installed. There is nothing to do.` });
    if (!ctx.acting) return previewUpdate(ctx, planned);
    await runUpdate(ctx, planned);
  },
});
