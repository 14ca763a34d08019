/** Texts of the mails about replies: new replies to operators, and their decisions to owners. */
import { formatCount, formatInstant } from '../../common/format.ts';
import { serverName } from '../../common/names.ts';
import type { LocalNow } from '../../common/parse-deadline.ts';
import { formatReply, needsDecision, type OwnerReply } from './replies.ts';
import type { PlainMail } from './service-notice.ts';

const MAX_LISTED = 50;

/** Those that need a decision come first. */
export function newRepliesMail(replies: readonly OwnerReply[], { now, zone }: LocalNow): PlainMail {
  const { open = [], other = [] } = Object.groupBy(replies, (reply) =>
    needsDecision(reply, now) ? 'open' : 'other',
  );
  const lines = [...open, ...other]
    .slice(0, MAX_LISTED)
    .flatMap((reply) => [
      `${serverName(reply.server)}, ${reply.from}: "${formatReply(reply, zone)}"`,
      ...(reply.comment === '' ? [] : [`  comment  ${JSON.stringify(reply.comment)}`]),
      ...(needsDecision(reply, now)
        ? [
            `  due      ${formatInstant(new Date(reply.server.deadline), zone)}`,
            `  accept   nightshift reply accept ${reply.id}`,
            `  decline  nightshift reply decline ${reply.id} --reason '…'`,
          ]
        : []),
      '',
    ]);
  const toDecide = open.length === 0 ? '' : `, ${open.length} to decide`;
  return {
    subject: `[nightshift] ${formatCount(replies.length, 'new reply', 'new replies')} from owners${toDecide}`,
    text: [...lines, 'All replies: nightshift replies', ''].join('\n'),
  };
}

/** `replies`: decided replies of one owner. */
export function decidedRepliesMail(replies: readonly OwnerReply[], zone: string): PlainMail {
  const about = replies.length === 1 ? `your server ${replies[0]!.server.name}` : 'your servers';
  const paragraphs = replies.map((reply) =>
    [
      `You told us about ${reply.server.name}: "${formatReply(reply, zone)}."`,
      formatDecision(reply, zone),
    ].join('\n'),
  );
  return { subject: `Our answer about ${about}`, text: paragraphs.join('\n\n') };
}

/** What follows from an operator's decision, for the owner. Empty without a decision. */
export function formatDecision(
  { topic, answer, time = '', server, decision }: OwnerReply,
  zone: string,
): string {
  if (decision === undefined) return '';
  const at = (instant: string) => formatInstant(new Date(instant), zone);
  const note = decision.why === '' ? '' : ` Our comment: ${decision.why}`;
  if (decision.verdict === 'declined') {
    const due =
      topic === 'patch' ? ` Please follow our security notice; its deadline is ${at(server.deadline)}.` : '';
    return `Unfortunately, we cannot accept this.${due}${note}`;
  }
  if (answer === 'more-time') return `We agree. Please fix it by ${at(time)}.${note}`;
  return `We agree. Please save your work before ${at(time)}.${note}`;
}
