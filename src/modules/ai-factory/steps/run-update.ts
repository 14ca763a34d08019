/**
 * Runs the update to a release: part by part, each in its window, and verified before the next one starts. Notices and
 * progress are stored with the release, so that a later run continues from there.
 */

import { codeOf, PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import { mergeInstalled } from '../announcements/merge-announcements.ts';
import { nameOf } from '../releases/format-release.ts';
import { installedFor } from '../releases/needed-releases.ts';
import { RELEASES, releaseKey } from '../releases/release-record.ts';
import { reportUpdate } from '../update/progress-report.ts';
import type { UpdateSettings } from '../update/update-options.ts';
import {
  describeUnfinished,
  isStepDone,
  itemsOf,
  RELEASE_UPDATES,
  type SentNotice,
  unfinished,
} from '../update/update-progress.ts';
import { awaitNoticePeriod, closeNotices, sendNotices } from './announce-update.ts';
import { approveUpdate } from './approve-update.ts';
import { type Delivered, reportPreview, type Update } from './preview-update.ts';
import { ANNOUNCEMENTS, siteOf, siteViewOf } from './site-view.ts';
import { awaitStart, prepareBastion, updatePart } from './update-part.ts';
import { compareWithPlan, NO_EFFECT } from './verify-update.ts';

type Ctx = Context<UpdateSettings>;

/**
 * Allows one update at a time. It fails if the update that this run waited for did not complete: a person has to
 * look at a failed update before another one starts.
 */
export async function awaitOtherUpdates(ctx: Ctx): Promise<void> {
  const listStoppedRuns = async ({ table, hasEnded }: StepScope) => {
    const runs = unfinished((await table(RELEASE_UPDATES).all()).values());
    const ended = await Promise.all(runs.map(hasEnded));
    return runs.filter((_, i) => ended[i]);
  };
  const options = { effect: 'read', label: 'List unfinished updates' } as const;
  const stoppedEarlier = await ctx.step('updates that have stopped', options, listStoppedRuns);
  await ctx.lease('release update', 'updating AI Factory');
  const recheck = { effect: 'read', label: 'Check that the previous update finished' } as const;
  await ctx.step('updates that have stopped since', recheck, async (scope) => {
    const run = (await listStoppedRuns(scope)).find((id) => !stoppedEarlier.includes(id));
    if (run === undefined || scope.resumed) return;
    throw new PermanentError(
      `this run was waiting for another update, which stopped before it was finished. To see how to continue that update, run: nightshift show ${run}`,
    );
  });
}

/**
 * Updates every part that the job can update, unless a person declines, and then compares the site with the plan. Stops at
 * the first part that fails, with its error; a resumed run continues with the failed command.
 */
export async function runUpdate(ctx: Ctx, planned: Update): Promise<void> {
  const { plan, course: steps, bundle, refusal, before } = planned;
  if (refusal !== undefined || bundle === undefined)
    throw new PermanentError(refusal ?? 'the release has no bundle');
  const hasOnlyManualStepsLeft = steps.parts.every((part) => isStepDone(before, part));
  const mayNeedNewApproval = planned.correctedAt !== undefined;
  if (hasOnlyManualStepsLeft && !mayNeedNewApproval) return conclude(ctx, planned);
  await prepareBastion(ctx, 'make ready', { ...planned, bundle });
  reportPreview(ctx, planned);
  const approval = await approveUpdate(ctx, planned);
  if (approval.kind === 'declined')
    return ctx.report({
      headline: `${nameOf(plan)} was not installed. ${asSentence(approval.why)}`,
      code: 'not-approved',
    });
  await updateParts(ctx, { ...approval.update, bundle });
  await conclude(ctx, approval.update);
}

async function updateParts(ctx: Ctx, planned: Delivered): Promise<void> {
  const { plan, course: steps, before } = planned;
  const parts = steps.parts.filter((part) => !isStepDone(before, part));
  const told = await beginUpdate(ctx, planned);
  const update = {
    ...planned,
    before: { ...before, told },
    approvedMails: new Set(planned.laterMails),
  };
  let { done } = before;
  for (const part of parts) {
    ctx.report(reportUpdate(plan, steps, { done }));
    await awaitNoticePeriod(ctx, part, update);
    await awaitStart(ctx, part, update);
    const outcome = await tryStep(() => updatePart(ctx, part, update));
    if (!outcome.ok) {
      const stopped = { at: part, run: ctx.runId, hadNoEffect: codeOf(outcome.error) === NO_EFFECT };
      ctx.report(reportUpdate(plan, steps, { done, stopped }));
      throw outcome.error;
    }
    done = outcome.value;
    await closeNotices(ctx, part, update);
  }
}

/** The report and the mail say that the release is installed only if every component is. */
async function conclude(ctx: Ctx, update: Update): Promise<void> {
  const { plan, course: steps, otherComponents = [] } = update;
  const done = await compareWithPlan(ctx, update);
  const result = reportUpdate(plan, steps, { done, isOver: true });
  const leftOut = { key: 'left-out', text: `The update did not include ${formatList(otherComponents)}.` };
  const report = {
    ...result,
    sections: otherComponents.length === 0 ? result.sections : [leftOut, ...result.sections],
  };
  ctx.report(report);
  const state = report.code === 'installed' ? 'installed' : describeUnfinished(done);
  if (ctx.operators.length > 0)
    await ctx.mail('installed', operatorMail(ctx, `${nameOf(plan)} is ${state}`, report));
  await noteInstalled(ctx);
}

/** Sends the notices, and records in the same step that the update has begun. */
async function beginUpdate(ctx: Ctx, update: Update): Promise<readonly SentNotice[]> {
  const { key, plan, course: steps, before } = update;
  const options = { effect: 'idempotent', ifDisarmed: 'stop', label: 'Announce the update' } as const;
  return ctx.step('tell', options, async (scope) => {
    const told = await sendNotices(ctx, scope, update);
    const { product, version } = plan;
    const stored = await scope.table(RELEASE_UPDATES).get(key);
    // Earlier progress counts only if it started from the same installed version (`over`).
    const stillValid = stored?.over === before.over ? stored : undefined;
    scope.table(RELEASE_UPDATES).set(key, {
      ...before,
      product,
      version,
      run: ctx.runId,
      told,
      required: itemsOf([...steps.parts, ...steps.byHand]),
      // Operators may have confirmed items while this run was waiting for its approval.
      done: ctx.options.again ? [] : (stillValid?.done ?? []),
      baselines: stillValid?.baselines,
    });
    return told;
  });
}

/** Records the new version at once, instead of at the next run of watch-announcements. */
async function noteInstalled(ctx: Ctx): Promise<void> {
  await ctx.lease(ANNOUNCEMENTS, 'recording the installed version');
  const label = 'Record the installed version';
  await ctx.step('note what is installed', { effect: 'read', label }, async (scope) => {
    const view = await siteViewOf(scope, siteOf(ctx));
    for (const release of view.cases) {
      const updated = mergeInstalled(release, installedFor(release, view), scope.now().toISOString());
      if (updated !== release) scope.table(RELEASES).set(releaseKey(updated), updated);
    }
  });
  await ctx.release(ANNOUNCEMENTS);
}
