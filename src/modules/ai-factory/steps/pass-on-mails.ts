/** Gives operators every mail from a trusted sender once, and tells them of mails that are not trusted. */

import { formatCount, formatList } from '../../../common/format.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { StepScope } from '../../../core/context.ts';
import { type Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import { type ReportSection, textItems } from '../../../core/reports/report.ts';
import { reportText } from '../../../core/reports/text.ts';
import type { Announcement } from '../announcements/announcement.ts';
import {
  laterMails,
  mainAnnouncement,
  newVendorMails,
  untrustedId,
  VENDOR_MAILS,
  type VendorMail,
} from '../announcements/vendor-mails.ts';
import { nameOf } from '../releases/format-release.ts';
import { neededReleases, type SiteView } from '../releases/needed-releases.ts';
import { type AnnouncementFacts, type ReleaseRecord } from '../releases/release-record.ts';
import { hasBundle } from '../releases/release-state.ts';

type Scope = Pick<StepScope, 'table' | 'now' | 'mail'>;

/** Further mails are left to the next run. */
const MOST_PER_RUN = 20;
const ROBOT_ADVICE =
  "A welcome or a reminder needs no action. If the list has disabled or ended the subscription, no announcement arrives until you subscribe again on the list's own web page.";
const SENDER_ADVICE =
  'To trust a sender, add the address under `senders` in the channel file. The next run then reads the mail again.';

/** Remembers the mails in the step that reads them, so that they are passed on even if this run sends no mail. */
export async function keepToPassOn(scope: Scope, announcements: readonly Announcement[]): Promise<void> {
  const table = scope.table(VENDOR_MAILS);
  if (announcements.length === 0) return;
  const known = await table.all();
  for (const [id, row] of newVendorMails(announcements, known, scope.now())) {
    table.set(id, row);
    // The same mail was rejected under an earlier channel file, which is no longer worth a warning.
    const rejected = known.get(untrustedId(id));
    if (rejected?.date === row.date && rejected.subject === row.subject)
      markPassedOn(scope, untrustedId(id), rejected);
  }
}

/**
 * The quotation that ends a notification about a release: the mail that caused the notification, unless operators have
 * already had it. That mail then counts as passed on. Other mails are not quoted, because they could be overlooked there.
 */
export async function takeQuotation(scope: Scope, release: ReleaseRecord): Promise<ReportSection[]> {
  const causes = causesOfState(release).map(({ messageId }) => messageId);
  const mail = (await unsentMails(scope)).findLast(([id]) => causes.includes(id));
  if (mail === undefined) return [];
  const [id, row] = mail;
  markPassedOn(scope, id, row);
  return [{ key: 'announcement', title: 'The announcement says', quote: row.text ?? '' }];
}

/** Forwards the mails that no notification has quoted. Returns the subjects of the mails to operators. */
export async function passOnMails(ctx: MailSite, scope: Scope, view: SiteView): Promise<readonly string[]> {
  const due = (await unsentMails(scope)).filter(([, row]) => !row.isHistory);
  const trusted = due.filter(([, row]) => row.untrusted === undefined).slice(0, MOST_PER_RUN);
  const waiting = due.filter(([, row]) => row.untrusted !== undefined);
  const isUrgent = waiting.some(([, row]) => row.untrusted?.kind === undefined);
  const untrusted = isUrgent || !(await hasToldToday(scope)) ? waiting.slice(0, MOST_PER_RUN) : [];
  const mails = trusted.map(([id, row]) => forwardedMail(ctx, row, releasesToApprove(id, view)));
  if (untrusted.length > 0)
    mails.push(
      untrustedMailsReport(
        ctx,
        untrusted.map(([, row]) => row),
      ),
    );
  for (const [n, mail] of mails.entries()) scope.mail(`pass on ${n + 1}`, mail);
  for (const [id, row] of trusted) markPassedOn(scope, id, row);
  for (const [id, row] of untrusted) markPassedOn(scope, id, { ...row, toldAt: scope.now().toISOString() });
  return mails.map(({ subject }) => subject);
}

/** Anybody can write to the mailbox, so mails that were not posted to the list are reported at most once a day. */
async function hasToldToday({ table, now }: Scope): Promise<boolean> {
  const since = new Date(now().getTime() - DAY_MS).toISOString();
  return (await table(VENDOR_MAILS).all()).values().some(({ toldAt = '' }) => toldAt > since);
}

function causesOfState({ state, announcements }: ReleaseRecord): readonly AnnouncementFacts[] {
  if (state === 'withdrawn') return announcements.filter(({ kind }) => kind === 'withdrawal');
  if (state === 'disputed') return announcements.filter(({ sha256 }) => sha256 !== undefined);
  const main = mainAnnouncement(announcements);
  return announcements.filter((one) => one === main || one.kind === 'correction');
}

/** Oldest first. */
async function unsentMails({ table }: Scope): Promise<(readonly [id: string, VendorMail])[]> {
  return [...(await table(VENDOR_MAILS).all())]
    .filter(([, { text }]) => text !== undefined)
    .toSorted(([a, one], [b, other]) => compareText(one.date, other.date) || compareText(a, b));
}

function markPassedOn({ table }: Scope, id: string, mail: VendorMail): void {
  const { text: _, ...row } = mail;
  table(VENDOR_MAILS).set(id, row);
}

function releasesToApprove(mailId: string, view: SiteView): readonly ReleaseRecord[] {
  return neededReleases(view)
    .filter((release) => hasBundle(release) && release.state !== 'withdrawn')
    .filter((release) => laterMails(release, view.mails).some(({ id }) => id === mailId));
}

function forwardedMail(
  site: MailSite,
  { date, subject, text = '' }: VendorMail,
  releases: readonly ReleaseRecord[],
): Mail {
  const approval = `Nightshift will ask for a new approval before it starts or continues an update to ${formatList(releases.map(nameOf))}.`;
  return operatorMail(site, `Please read: ${subject}`, {
    headline: 'Please read this mail from the vendor.',
    sections: [
      { key: 'approval', text: releases.length === 0 ? '' : approval },
      { key: 'mail', text: reportText`The vendor sent it on ${{ at: date }}.`, quote: text },
    ],
  });
}

/** Without their texts and links, because anybody may have written them. */
function untrustedMailsReport(site: MailSite, mails: readonly VendorMail[]): Mail {
  const count = formatCount(mails.length, 'untrusted mail');
  const items = mails.map(({ date, subject, untrusted }) => ({
    subject: `"${subject}"`,
    text: reportText`${untrusted?.from ?? 'Somebody'} sent it on ${{ at: date }}. ${asSentence(untrusted?.why ?? '')}`,
  }));
  const isOfRobot = ({ untrusted }: VendorMail): boolean => untrusted?.kind === 'robot';
  const [subject, headline] = mails.every(isOfRobot)
    ? [
        'The announcement list has written about your subscription',
        `The list's software has sent ${formatCount(mails.length, 'mail')}. Please check that you are still subscribed.`,
      ]
    : [
        `The announcement list has ${count}`,
        `Nightshift has received ${count} and has not acted on ${mails.length === 1 ? 'it' : 'them'}.`,
      ];
  return operatorMail(site, subject, {
    headline,
    sections: [
      { key: 'mails', items },
      {
        key: 'advice',
        title: 'What to do',
        items: textItems([
          'Read the original in the mailbox or the list archive, and do not follow its links until the vendor has confirmed it.',
          ...(mails.some(isOfRobot) ? [ROBOT_ADVICE] : []),
          ...(mails.every(isOfRobot) ? [] : [SENDER_ADVICE]),
        ]),
      },
    ],
  });
}
