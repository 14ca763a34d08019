/** Texts of the mails about replies: new replies to operators, and their decisions to owners. */
import { formatCount, formatDay, formatInstant } from '../../../common/format.ts';
import { serverName } from '../../../common/names.ts';
import type { LocalNow } from '../../../common/time/parse-deadline.ts';
import { formatReply, formatServers, groupReplies, needsDecision, type OwnerReply } from './replies.ts';
import type { PlainMail } from './service-notice.ts';

const MAX_LISTED = 50;

/** Those that need a decision come first. */
export function newRepliesMail(replies: readonly OwnerReply[], { now, zone }: LocalNow): PlainMail {
  const groups = groupReplies(replies);
  const { open = [], other = [] } = Object.groupBy(groups, ({ first }) =>
    needsDecision(first, now) ? 'open' : 'other',
  );
  const lines = [...open, ...other]
    .slice(0, MAX_LISTED)
    .flatMap(({ id, first: reply, replies: all }) => [
      `${all.length === 1 ? serverName(reply.server) : formatServers({ replies: all })}, ${reply.from}: "${formatReply(reply, zone)}"`,
      ...(reply.comment === '' ? [] : [`  comment  ${JSON.stringify(reply.comment)}`]),
      ...(needsDecision(reply, now)
        ? [
            `  due      ${formatInstant(new Date(all.map(({ server }) => server.deadline).toSorted()[0]!), zone)}`,
            `  accept   nightshift reply accept ${id}`,
            `  decline  nightshift reply decline ${id} --reason '…'`,
          ]
        : []),
      '',
    ]);
  const toDecide = open.length === 0 ? '' : `, ${open.length} waiting for a decision`;
  return {
    subject: `[nightshift] ${formatCount(groups.length, 'new reply', 'new replies')} from owners${toDecide}`,
    text: [...lines, 'To list all replies, run: nightshift replies', ''].join('\n'),
  };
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
  { topic, answer, time = '', askedAt, decision }: OwnerReply,
  zone: string,
): string {
  if (decision === undefined) return '';
  const note = decision.why === '' ? '' : ` Our comment: ${decision.why}`;
  if (decision.verdict === 'declined') {
    const next = topic === 'patch' ? ' Please follow our latest notice about this server.' : '';
    return `Unfortunately, we cannot accept this.${next}${note}`;
  }
  const when = formatInstant(new Date(time), zone);
  if (answer !== 'more-time') return `We agree, and may stop it from ${when}. Please save your work.${note}`;
  return `We agree. You have until ${when} to fix the problems in our notice of ${formatDay(new Date(askedAt), zone)}.${note}`;
}
