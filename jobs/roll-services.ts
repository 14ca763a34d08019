/**
 * A rolling update of clustered services, such as a database, a message bus or API servers. It updates the packages of
 * one machine at a time, and then restarts the services that run old code or reboots into a new kernel. A machine is
 * changed only while all other members of its clusters are healthy. One member gets a change first, and the others follow
 * in a later run.
 */

import { whyNotArmed } from '../src/common/dry-run.ts';
import { PermanentError } from '../src/common/errors.ts';
import { asSentence } from '../src/common/text/sentence.ts';
import { asTyped } from '../src/common/text/shell-quote.ts';
import { type Context, defineJob } from '../src/context.ts';
import { addSections, type Report, textItems } from '../src/core/reports/report.ts';
import { whyOutside } from '../src/core/steps/maintenance-window.ts';
import { isForOneMachine } from '../src/modules/hypervisors/options/snapshot-options.ts';
import { leftOutSection } from '../src/modules/hypervisors/updates/install/left-out.ts';
import { oldListsSection } from '../src/modules/hypervisors/updates/patched/old-lists.ts';
import type { RollSettings } from '../src/modules/rolling-updates/roll-options.ts';
import { describeRollingPlan } from '../src/modules/rolling-updates/rolling-report.ts';
import { awaitHealthyClusters } from '../src/modules/rolling-updates/steps/await-clusters.ts';
import { concludeRolling } from '../src/modules/rolling-updates/steps/conclude-rolling.ts';
import { isFollowUp } from '../src/modules/rolling-updates/steps/member-trials.ts';
import { offerToAll } from '../src/modules/rolling-updates/steps/offer-packages.ts';
import { planServices } from '../src/modules/rolling-updates/steps/plan-services.ts';
import { preparePackages } from '../src/modules/rolling-updates/steps/prepare-packages.ts';
import { rollServices } from '../src/modules/rolling-updates/steps/roll-services.ts';
import declaration from './declarations/roll-services.ts';

type Ctx = Context<RollSettings>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    if (!ctx.acting) return preview(ctx);
    await ctx.step('settings', { effect: 'read', label: 'Check that the job is armed' }, async () => {
      const unarmed = whyNotArmed(ctx.armed, []);
      if (unarmed === undefined) return;
      throw new PermanentError(
        `the job is ${unarmed}. Clustered services do not belong to an aggregate or a project, so this job needs \`armed: true\``,
      );
    });
    await ctx.lease('fleet', 'restarting clustered services');
    const late = await whyOutside(ctx, 'window', ctx.options.backWithinMinutes * 60_000);
    if (late !== null) {
      await awaitHealthyClusters(ctx, 'clusters outside the window');
      return ctx.report({ headline: `Nothing was done. ${asSentence(late)}` });
    }
    const run = { ...ctx, ...(await preparePackages(ctx)) };
    const starts = isFollowUp(ctx) ? undefined : await offerToAll(run);
    await concludeRolling(run, await rollServices(run, starts));
  },
});

async function preview(ctx: Ctx): Promise<void> {
  const toAll = ctx.options.before.filter((offer) => !isForOneMachine(offer));
  const label = 'Plan the rolling update';
  const { sections = [], ...plan } = await ctx.step<Report>(
    'plan',
    { effect: 'read', label },
    async (scope) => {
      const { plan: planned, observed } = await planServices(ctx, scope);
      const { restartsOnly } = ctx.options;
      const report = describeRollingPlan(planned, { offersToAll: toAll.length > 0, restartsOnly });
      return addSections(report, leftOutSection(observed.needs), oldListsSection(observed.needs));
    },
  );
  const first = toAll.map(({ on, run }) => `First, this command runs on ${on}: ${asTyped(run)}`);
  ctx.report({ ...plan, sections: [{ key: 'first', items: textItems(first) }, ...sections] });
}
