/** Records and reports the servers that were lost after their run had ended. Started by the daemon when it sees one. */

import { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { asSentence } from '../src/common/text/sentence.ts';
import { defineJob } from '../src/context.ts';
import { describeLosses, reviewSections } from '../src/modules/hypervisors/drain/harm/describe-harm.ts';
import { reviewServers } from '../src/modules/hypervisors/drain/harm/steps/review-servers.ts';
import { readSiteRules } from '../src/modules/hypervisors/options/site-rules.ts';

export default defineJob({
  title: 'Check the moved servers',
  summary: 'Report the servers that were lost after their migration or restart, and stop further migrations',
  options: z.strictObject({}),

  async run(ctx) {
    // A loss that a dry run had recorded would never be mailed.
    if (!ctx.acting)
      return ctx.report({
        headline: 'A dry run checks no server. The daemon starts this job when it sees a loss.',
      });

    const review = await reviewServers({ ...ctx, options: readSiteRules(ctx) });
    if (review.whyUnknown !== undefined) throw new PermanentError(review.whyUnknown);
    const { lost } = review;
    ctx.report({
      headline: lost.length === 0 ? 'Nova shows no new loss of a server.' : asSentence(describeLosses(lost)),
      sections: reviewSections(review),
    });
  },
});
