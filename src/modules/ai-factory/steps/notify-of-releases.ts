/** Plans each release and mails operators about it: one mail for each event, across all runs. */

import type { Context, StepScope } from '../../../core/context.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import { addSections } from '../../../core/reports/report.ts';
import { reportSilence } from '../../../core/steps/signs-of-life.ts';
import { watchedSource } from '../announcements/announcement-source.ts';
import { mergeNotification } from '../announcements/merge-announcements.ts';
import { installedFor, isUnwantedPreRelease } from '../releases/needed-releases.ts';
import { isReminder, notificationDue } from '../releases/release-notifications.ts';
import { RELEASES, type ReleaseRecord, releaseKey } from '../releases/release-record.ts';
import type { ReleaseSite } from '../releases/release-site.ts';
import { openItems, RELEASE_UPDATES, type UpdateProgress } from '../update/update-progress.ts';
import { passOnMails, takeQuotation } from './pass-on-mails.ts';
import { planRelease, type ReleasePlanInput } from './plan-release.ts';
import { siteViewOf } from './site-view.ts';

type Ctx = Context<unknown>;

/** A mail to operators, as written to the journal. */
export type SentNotification = { readonly release: string; readonly what: string; readonly subject: string };

/**
 * Replans every release and sends the mails that are due. Each mail and its record are written in the same step, so none is
 * sent twice or recorded without being sent. A dry run that a person started sends no mail; the next scheduled run does.
 */
export async function notifyOfReleases(ctx: Ctx, site: ReleaseSite): Promise<readonly SentNotification[]> {
  const label = 'Plan the updates and notify operators';
  return ctx.step('plan and tell', { effect: 'read', label }, async (scope) => {
    const facts = { ...(await siteViewOf(scope, site)), matrix: await site.matrix() };
    const sent: SentNotification[] = [];
    for (const known of facts.cases) {
      const { release, mail } = await notifyOfRelease(ctx, scope, { known, facts, site });
      if (release !== known) scope.table(RELEASES).set(releaseKey(release), release);
      if (mail !== undefined) sent.push(mail);
    }
    if (ctx.operators.length === 0 || isManualDryRun(ctx)) return sent;
    for (const { name } of ctx.announcements?.sources ?? [])
      await reportSilence(ctx, scope, watchedSource(name));
    const subjects = await passOnMails(ctx, scope, facts);
    return [...sent, ...subjects.map((subject) => ({ release: '', what: 'passed on', subject }))];
  });
}

async function notifyOfRelease(
  ctx: Ctx,
  scope: StepScope,
  {
    known,
    facts,
    site,
  }: { readonly known: ReleaseRecord; readonly facts: ReleasePlanInput; readonly site: ReleaseSite },
): Promise<{ readonly release: ReleaseRecord; readonly mail?: SentNotification }> {
  const { release, plan } = await planRelease(scope, known, facts);
  if (isUnwantedPreRelease(release, facts)) return { release };
  const installed = installedFor(release, facts);
  const now = scope.now();
  const due = notificationDue({
    release,
    cases: facts.cases,
    plan,
    installed,
    unfinished: await unfinishedUpdate(scope, release),
    now,
    remindAt: site.remindAt,
  });
  if (due === undefined || ctx.operators.length === 0 || isManualDryRun(ctx)) return { release };
  const { what } = due;
  const report = addSections(due.report, ...(isReminder(due) ? [] : await takeQuotation(scope, release)));
  const mail = operatorMail(ctx, due.subject, report, due.details);
  const before = release.told.map((one) => idOf(release, one.what));
  scope.mail(idOf(release, what), {
    ...mail,
    id: idOf(release, what),
    ...(before.length > 0 && { thread: before }),
  });
  return {
    release: mergeNotification(release, what, now.toISOString()),
    mail: { release: releaseKey(release), what, subject: mail.subject },
  };
}

/** An update that has open items, and that its run has either concluded or left after a failure. */
async function unfinishedUpdate(
  scope: StepScope,
  release: ReleaseRecord,
): Promise<UpdateProgress | undefined> {
  if (release.acted !== undefined || release.state === 'withdrawn') return undefined;
  const update = await scope.table(RELEASE_UPDATES).get(releaseKey(release));
  if (update === undefined || openItems(update).length === 0) return undefined;
  if (update.hasConcluded) return update;
  return update.done.length > 0 && (await scope.hasEnded(update.run)) ? update : undefined;
}

/** Whether a person started this dry run, and therefore reads its report. */
function isManualDryRun({ acting, trigger }: Ctx): boolean {
  return !acting && (trigger.kind === 'cli' || trigger.kind === 'http');
}

/** `release.ai-factory.2.4.0.verified-0123456789ab` */
function idOf({ product, version }: ReleaseRecord, what: string): string {
  return ['release', product, version, what]
    .map((part) => part.toLowerCase().replaceAll(/[^a-z0-9.]+/g, '-'))
    .join('.');
}
