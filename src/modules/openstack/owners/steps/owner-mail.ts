/** Sends mails to owners with signed links. The record of a mail, to which its links refer, is committed together with it. */

import { shortHash } from '../../../../common/text/short-hash.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailLinks, NO_LINKS } from '../../../../core/mail/owner-mail.ts';
import type { LinkedMail, MailQuestion } from '../linked-mail.ts';
import { type PlainMail, serviceNoticeOf } from '../service-notice.ts';
import {
  LINK_EXPIRIES,
  LINK_STATE,
  LINKED_MAILS,
  MAIL_RECEIPTS,
  OWNER_REPLIES,
  REPLIES_MAILED,
} from '../tables.ts';

const LINK_DAYS = 30;
/** Longer than links and the dates in replies last: a link must stay used. */
const REPLY_DAYS = 180;

/** Steps that have looked for expired rows; saves a query for each further mail. */
const pruned = new WeakSet<StepScope>();

interface LinkRequest {
  readonly to: readonly string[];
  /** Without a question, the mail gets no reply link. */
  readonly question?: MailQuestion | undefined;
  /** Keeps a receipt with the record of the mail, for a sender that has no table for it. */
  readonly keepsReceipt?: boolean;
}

type Wording = PlainMail & Pick<Mail, 'revisions' | 'outdatedAt'>;

export interface PreparedMail {
  readonly subject: string;
  /** Queues and records the mail. Call it in the step that has prepared it. */
  send(key: string, envelope?: Pick<Mail, 'id' | 'thread' | 'receipt' | 'outdatedAt'>): void;
}

/** Renders a mail with its links, or without any if the site has no public URL. */
export async function prepareOwnerMail(
  { issueLinks, keepMailsDays = LINK_DAYS }: Context<unknown>,
  scope: StepScope,
  { to, question, keepsReceipt }: LinkRequest,
  render: (links: MailLinks) => Promise<Wording>,
): Promise<PreparedMail> {
  const now = scope.now();
  const expires = new Date(
    now.getTime() + (issueLinks ? LINK_DAYS : Math.min(LINK_DAYS, keepMailsDays)) * DAY_MS,
  );
  const issued = await issueLinks?.(expires);
  const links = issued ? { verify: issued.verify, reply: question ? issued.reply : '' } : NO_LINKS;
  const mail = await render(links);
  if (!pruned.has(scope)) await pruneExpired(scope);
  pruned.add(scope);
  return {
    subject: mail.subject,
    send(key, envelope = {}) {
      const messageId = scope.messageId(key, envelope);
      // A Message-ID may contain the address, which must not outlive the erasure of the row.
      const id = issued?.id ?? `${shortHash(to.join())}-${shortHash(messageId)}`;
      const postedAt = now.toISOString();
      const receipt = keepsReceipt ? { table: MAIL_RECEIPTS, key: id, postedAt } : undefined;
      if (receipt) scope.table(MAIL_RECEIPTS).set(id, { state: 'waiting', postedAt, at: postedAt });
      scope.mail(key, { to, ...mail, isForOwner: true, ...(receipt && { receipt }), ...envelope });
      scope.table(LINK_EXPIRIES).set(id, expires.getTime());
      scope.table(LINKED_MAILS).set(id, {
        to: to.join(', '),
        at: postedAt,
        messageId,
        ...withoutLinks(mail, links),
        question: issued && question && { ...question, showsEvents: true },
      });
    },
  };
}

/** Neither link may reveal the other, and an operator who may only read must not be able to answer. */
function withoutLinks(
  mail: Wording,
  { verify, reply }: MailLinks,
): Pick<LinkedMail, 'subject' | 'text' | 'revisions'> {
  const strip = ({ subject, text }: PlainMail) => ({
    subject,
    text: [verify, reply].reduce(
      (rest, link) => (link === '' ? rest : rest.replaceAll(link, '[link]')),
      text,
    ),
  });
  return {
    ...strip(mail),
    revisions: mail.revisions?.map((revision) => ({ ifSentFrom: revision.ifSentFrom, ...strip(revision) })),
  };
}

/** Sends a text to users of the cloud, signed like all other mails to them. */
export async function sendServiceNotice(
  ctx: Context<unknown>,
  scope: StepScope,
  key: string,
  { to, id, ...mail }: PlainMail & Pick<Mail, 'to' | 'id'>,
): Promise<void> {
  const render = (links: MailLinks) => ctx.letter('service-notice', serviceNoticeOf(mail), links);
  (await prepareOwnerMail(ctx, scope, { to }, render)).send(key, { id });
}

/** Does its work once a day. "Not my server" is kept, because it holds for as long as the server exists. */
async function pruneExpired({ table, now }: StepScope): Promise<void> {
  const today = now().toISOString().slice(0, 10);
  if ((await table(LINK_STATE).get('pruned')) === today) return;
  table(LINK_STATE).set('pruned', today);
  for (const [id, expires] of await table(LINK_EXPIRIES).all()) {
    if (expires > now().getTime()) continue;
    table(LINK_EXPIRIES).delete(id);
    table(LINKED_MAILS).delete(id);
    table(MAIL_RECEIPTS).delete(id);
  }
  for (const [id, { at, answer }] of await table(OWNER_REPLIES).all()) {
    if (answer === 'not-mine' || at + REPLY_DAYS * DAY_MS > now().getTime()) continue;
    table(OWNER_REPLIES).delete(id);
    table(REPLIES_MAILED).delete(id);
  }
}
