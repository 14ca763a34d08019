/** Texts of the mails about replies: new replies to operators, and their decisions to owners. */
import { formatCount, formatDay, formatInstant } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { NO_REASON } from '../../../common/text/no-reason.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportAction, ReportItem } from '../../../core/reports/report.ts';
import { reportText } from '../../../core/reports/text.ts';
import {
  formatReply,
  formatServers,
  type GroupedReply,
  groupReplies,
  needsDecision,
  type OwnerReply,
} from './replies.ts';
import type { PlainMail } from './service-notice.ts';

const MAX_LISTED = 50;
const REPLIES_PATH = '/compliance/replies';

/** Those that need a decision come first. */
export function newRepliesMail(site: MailSite, replies: readonly OwnerReply[], now: Date): Mail {
  const groups = groupReplies(replies);
  const { open = [], other = [] } = Object.groupBy(groups, ({ first }) =>
    needsDecision(first, now) ? 'open' : 'other',
  );
  const zone = site.zone ?? 'UTC';
  const describeOpenReply = (group: GroupedReply): ReportItem => {
    const item = describeReply(group, zone);
    const at = group.replies.map(({ server }) => server.deadline).toSorted()[0]!;
    // For an announced restart, this is not the deadline of the update.
    const limit =
      group.first.server.restartAt === undefined
        ? 'The deadline is'
        : 'Without an exception, the latest time that the owner can choose is';
    return {
      ...item,
      text: reportText`${item.text} ${limit} ${{ at }}.`,
      actions: replyActions(group.id),
    };
  };
  const toDecide = `${formatCount(open.length, 'reply from an owner is', 'replies from owners are')} waiting for your decision`;
  const count = formatCount(groups.length, 'new reply', 'new replies');
  const all = { label: 'List all replies', command: 'nightshift replies', path: REPLIES_PATH };
  const waiting = ` ${formatCount(open.length, 'is', 'are')} waiting for your decision.`;
  return operatorMail(
    site,
    open.length === 0 ? `${count} from owners` : toDecide,
    {
      headline: `Owners have sent ${count}.${open.length === 0 ? '' : waiting}`,
      sections: [
        {
          key: 'decide',
          title: 'Decide',
          state: 'needs you',
          items: open.slice(0, MAX_LISTED).map(describeOpenReply),
        },
        { key: 'other', title: 'For your information', items: replyItems(other, zone) },
      ],
    },
    all,
  );
}

export function replyItems(groups: readonly GroupedReply[], zone: string): ReportItem[] {
  return groups.slice(0, MAX_LISTED).map((group) => describeReply(group, zone));
}

function describeReply(group: GroupedReply, zone: string): ReportItem {
  const { from, comment } = group.first;
  const added = comment === '' ? '' : ` They added: ${JSON.stringify(comment)}`;
  const text = `${plainName(from)} wrote: "${formatReply(group.first, zone)}."${added}`;
  return { subject: formatServers(group), text };
}

/** The two ways to decide on a group of replies. */
export function replyActions(id: string): ReportAction[] {
  const form = (verdict?: string) => withQuery('/do/reply', { id, verdict, back: REPLIES_PATH });
  return [
    { label: 'Accept', command: `nightshift reply accept ${id}`, path: form('accept') },
    { label: 'Decline', command: `nightshift reply decline ${id} --reason '…'`, path: form() },
  ];
}

/** `replies`: decided replies of one owner. */
export function decidedRepliesMail(replies: readonly OwnerReply[], zone: string): PlainMail {
  const about = replies.length === 1 ? `your server ${replies[0]!.server.name}` : 'your servers';
  const paragraphs = groupReplies(replies).map((group) =>
    [
      `You told us about ${formatServers(group, MAX_LISTED)}: "${formatReply(group.first, zone)}."`,
      formatDecision(group.first, zone),
    ].join('\n'),
  );
  return { subject: `Our answer about ${about}`, text: paragraphs.join('\n\n') };
}

/**
 * What follows from an operator's decision, for the owner; empty without one. It does not repeat the deadline of the
 * answered mail, which a later notice may have shortened.
 */
export function formatDecision(
  { topic, answer, at, time = at, askedAt, decision }: OwnerReply,
  zone: string,
): string {
  if (decision === undefined) return '';
  const note = decision.why === '' || decision.why === NO_REASON ? '' : ` Our comment: ${decision.why}`;
  if (decision.verdict === 'declined') {
    const next = topic === 'patch' ? ' Please follow our latest notice about this server.' : '';
    return `Unfortunately, we cannot accept this.${next}${note}`;
  }
  if (answer === 'fixed')
    return `We agree that our check is wrong, and will not ask you about this for now.${note}`;
  const when = formatInstant(time, zone);
  if (topic === 'reboot') return `We agree, and will not restart it for updates before ${when}.${note}`;
  if (answer !== 'more-time') return `We agree, and may stop it from ${when}. Please save your work.${note}`;
  return `We agree. You have until ${when} to fix the problems in our notice of ${formatDay(askedAt, zone)}.${note}`;
}
