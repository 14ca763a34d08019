/** The approvals of an update: one before it starts, and another whenever the vendor has written since. */

import { PermanentError } from '../../../common/errors.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { describeRefusal } from '../../../core/reports/refusal.ts';
import { formatLaterMails, type LaterMail, laterMails } from '../announcements/vendor-mails.ts';
import { nameOf } from '../releases/format-release.ts';
import { installedFor } from '../releases/needed-releases.ts';
import { releaseKey } from '../releases/release-record.ts';
import { isStepDone } from '../update/update-progress.ts';
import { findingItems } from '../update/update-report.ts';
import { whyNotUpdate, whyOutdated } from '../update/update-steps.ts';
import { type Delivered, type Update, type UpdateSettings, viewOf } from './preview-update.ts';

type Ctx = Context<UpdateSettings>;

/** An update under way, with the mails of the vendor that its approvals cover so far. */
export type Approved = Delivered & { readonly approvedMails: Set<string> };

const UNANSWERED = { withinMs: 14 * DAY_MS, otherwise: 'no' } as const;

/** Why the update must not start; undefined if it is approved or needs no approval. */
export async function whyDeclined(ctx: Ctx, { plan, course, before }: Update): Promise<string | undefined> {
  if (course.agree.length === 0) return undefined;
  const answered = await ctx.approval('update', {
    question: `Update from ${plan.installed ?? 'the installed version'} to ${nameOf(plan)}?`,
    details: findingItems(course.agree),
    about: [
      ...course.parts
        .filter((part) => !isStepDone(before, part))
        .map(({ name }) => `${name} will be updated`),
      ...course.byHand.map(({ name }) => `${name} must be updated manually`),
      ...course.notices.map(({ who }) => `a notice will be sent to ${who}`),
    ],
    ...UNANSWERED,
  });
  return answered.answer === 'yes' ? undefined : describeRefusal(answered);
}

/** Returns the later mails about the release. Fails unless the release may still be installed as it was planned. */
export async function assertStillPlanned(
  ctx: Ctx,
  { key, plan, course, bundle, correctedAt }: Delivered,
  scope: StepScope,
): Promise<readonly LaterMail[]> {
  const view = await viewOf(ctx, scope);
  const release = view.cases.find((one) => releaseKey(one) === key);
  if (release === undefined)
    throw new PermanentError(`Nightshift no longer has a record of the release ${key}`);
  const installed = installedFor(release, view);
  const planned = { installed: plan.installed, sha256: bundle.sha256, correctedAt };
  const refusal = whyNotUpdate(release, installed, course) ?? whyOutdated(release, installed, planned);
  if (refusal !== undefined) throw new PermanentError(refusal);
  return laterMails(release, view.mails);
}

interface Turn {
  /** The component or node that is next. */
  readonly subject: string;
  /** The key of the step that follows. */
  readonly next: string;
  /** Waits for the window and the lease. `suffix` belongs at the end of the keys of its steps. */
  readonly enter: (suffix: string) => Promise<void>;
  readonly leave?: () => Promise<void>;
}

/**
 * Waits for a turn at which every mail of the vendor is covered by an approval. The mails are read after the wait, which
 * may take days, and the wait is repeated after each approval. Fails if an operator declines.
 */
export async function awaitApprovedTurn(ctx: Ctx, update: Approved, turn: Turn): Promise<void> {
  const { approvedMails, plan } = update;
  for (let round = 1; ; round += 1) {
    const suffix = round === 1 ? '' : ` in round ${round}`;
    await turn.enter(suffix);
    const key = `mails before ${turn.subject}${suffix}`;
    if (ctx.predates(key, turn.next)) return;
    const unread = await ctx.step(key, { effect: 'read' }, async (scope) =>
      (await assertStillPlanned(ctx, update, scope)).filter(({ id }) => !approvedMails.has(id)),
    );
    if (unread.length === 0) return;
    await turn.leave?.();
    for (const { id } of unread) approvedMails.add(id);
    const answered = await ctx.approval(`update after mail ${approvedMails.size}`, {
      question: `Continue the update to ${nameOf(plan)}?`,
      details: findingItems([formatLaterMails(unread)]),
      about: unread.map(({ subject }) => `Read the mail "${subject}"`),
      ...UNANSWERED,
    });
    if (answered.answer === 'no')
      throw new PermanentError(
        `the update was stopped before ${turn.subject}, because it was not approved after a new mail from the vendor. ${describeRefusal(answered)} To continue later, start a new run`,
      );
  }
}
