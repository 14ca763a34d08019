/**
 * Records and reports dead hypervisors, and the lost servers and crashed machines of runs that have ended, and tells owners
 * the outcomes that no campaign has told them. The daemon starts it when it sees any of these, for test servers that a run
 * has left behind, and for hypervisors that may be erased.
 */

import { PermanentError } from '../src/common/errors.ts';
import { formatCount } from '../src/common/format.ts';
import { asSentence, joinClauses } from '../src/common/text/sentence.ts';
import { type Context, defineJob } from '../src/context.ts';
import { describeCrashes } from '../src/modules/hypervisors/harm/crashed-machines/describe-crashes.ts';
import { describeSilences } from '../src/modules/hypervisors/harm/crashed-machines/describe-silences.ts';
import { reviewSections } from '../src/modules/hypervisors/harm/describe-harm.ts';
import { describeLosses } from '../src/modules/hypervisors/harm/lost-servers/describe-losses.ts';
import { describeSuspects } from '../src/modules/hypervisors/harm/signs/describe-signs.ts';
import { reviewMachines, reviewServers } from '../src/modules/hypervisors/harm/steps/review-servers.ts';
import { findOutcomes } from '../src/modules/hypervisors/notices/outcomes/steps/find-outcomes.ts';
import { sendOwnerNews } from '../src/modules/hypervisors/notices/outcomes/steps/send-outcomes.ts';
import { readSiteRules } from '../src/modules/hypervisors/options/site-rules.ts';
import { deleteLeftTestServers } from '../src/modules/hypervisors/reboot/boot-checks/steps/start-test-server.ts';
import { guardErasedHosts } from '../src/modules/hypervisors/reboot/reinstall/steps/guard-erased-hosts.ts';
import { DRAINING_JOBS, listEntitlingJobs } from '../src/modules/openstack/fleet/may-drain.ts';
import declaration from './declarations/check-moved-servers.ts';

export default defineJob({
  ...declaration,

  async run(ctx) {
    // A loss that a dry run had recorded would never be mailed.
    if (!ctx.acting)
      return ctx.report({
        headline: 'A dry run checks no server. The daemon starts this job when it sees a loss or a crash.',
      });

    if (ctx.options.testServers !== undefined) return deleteTestServers(ctx, ctx.options.testServers);
    if (ctx.options.erased !== undefined) return guardErasedHosts(ctx, ctx.options.erased);

    const mayOnlyReport = isWorkDisarmed(ctx);
    const rules = readSiteRules(ctx);
    const checking = {
      ...ctx,
      mayOnlyReport,
      coversEveryHost: isAnyArmed(ctx, DRAINING_JOBS),
      options: { ...rules, owners: mayOnlyReport ? false : rules.owners },
    };
    // Nova may have failed together with a controller, so they are reported first.
    await reviewMachines(checking, 'check the controllers', 'controllers');
    const review = await reviewServers(checking);
    await sendOwnerNews(checking, 'tell owners the outcome', (scope) => findOutcomes(ctx, scope));
    if (review.whyUnknown !== undefined) throw new PermanentError(review.whyUnknown);
    const { lost, crashes = [], silences = [], doubts = [] } = review;
    const suspects = [...(review.suspects ?? []), ...doubts];
    const harm = joinClauses(
      crashes.length > 0 ? describeCrashes(crashes) : undefined,
      silences.length > 0 ? describeSilences(silences) : undefined,
      lost.length > 0 ? describeLosses(lost) : undefined,
      suspects.length > 0 ? describeSuspects(suspects) : undefined,
    );
    ctx.report({
      headline:
        harm === ''
          ? 'No further server has gone down, and no further machine has crashed.'
          : asSentence(harm),
      sections: reviewSections(review),
    });
  },
});

async function deleteTestServers(ctx: Context<unknown>, ids: readonly string[]): Promise<void> {
  await ctx.step('delete test servers', { effect: 'idempotent', label: 'Delete the test servers' }, (scope) =>
    deleteLeftTestServers(ctx, scope, ids),
  );
  ctx.report({
    headline: `Nova was asked to delete ${formatCount(ids.length, 'test server')} that a run had left behind.`,
  });
}

/** If the daemon has started this run, its trigger names the run that did the work. */
function isWorkDisarmed(ctx: Context<unknown>): boolean {
  const { kind, by = '' } = ctx.trigger;
  return kind === 'run' && !isAnyArmed(ctx, listEntitlingJobs(by));
}

function isAnyArmed({ scheduleOf }: Context<unknown>, jobs: readonly string[]): boolean {
  if (scheduleOf === undefined) return true;
  return jobs.map((job) => scheduleOf(job)).some(({ armed, isDryRun }) => armed && !isDryRun);
}
