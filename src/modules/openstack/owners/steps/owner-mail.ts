/** Mails to owners with signed links. What a link refers to is committed together with its mail. */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailLinks, NO_LINKS } from '../../../../core/mail/owner-mail.ts';
import type { MailQuestion } from '../linked-mail.ts';
import { type PlainMail, serviceNoticeOf } from '../service-notice.ts';
import { LINK_EXPIRIES, LINK_STATE, LINKED_MAILS, OWNER_REPLIES, REPLIES_MAILED } from '../tables.ts';

const LINK_DAYS = 30;
/** Longer than links and the dates in replies last: a link must stay used. */
const REPLY_DAYS = 180;

/** Steps that have looked for expired rows; saves a query for each further mail. */
const pruned = new WeakSet<StepScope>();

interface LinkRequest {
  readonly to: string;
  /** Without a question, the mail gets no reply link. */
  readonly question?: MailQuestion | undefined;
}

/** Renders a mail with its links, or without any if the site has no public URL. Send it in the same step. */
export async function withLinks<Rendered extends PlainMail & Pick<Mail, 'revisions'>>(
  { issueLinks }: Context<unknown>,
  scope: StepScope,
  { to, question }: LinkRequest,
  render: (links: MailLinks) => Promise<Rendered>,
): Promise<Rendered> {
  if (issueLinks === undefined) return render(NO_LINKS);
  const now = scope.now();
  const expires = new Date(now.getTime() + LINK_DAYS * DAY_MS);
  const { id, verify, reply } = await issueLinks(expires);
  const mail = await render({ verify, reply: question === undefined ? '' : reply });
  if (!pruned.has(scope)) await pruneExpired(scope);
  pruned.add(scope);
  scope.table(LINK_EXPIRIES).set(id, expires.getTime());
  // Neither link may reveal the other.
  const withoutLinks = ({ text }: PlainMail): string =>
    [verify, reply].reduce((rest, link) => (link === '' ? rest : rest.replaceAll(link, '[link]')), text);
  scope.table(LINKED_MAILS).set(id, {
    to,
    subject: mail.subject,
    at: now.toISOString(),
    text: withoutLinks(mail),
    revisions: mail.revisions?.map((revision) => ({
      ifSentFrom: revision.ifSentFrom,
      subject: revision.subject,
      text: withoutLinks(revision),
    })),
    ...(question && { question }),
  });
  return mail;
}

/** Sends a text to users of the cloud, signed like all other mails to them. */
export async function sendServiceNotice(
  ctx: Context<unknown>,
  scope: StepScope,
  key: string,
  { to, id, ...mail }: PlainMail & Pick<Mail, 'to' | 'id'>,
): Promise<void> {
  const render = (links: MailLinks) => ctx.letter('service-notice', serviceNoticeOf(mail), links);
  scope.mail(key, { to, ...(id && { id }), ...(await withLinks(ctx, scope, { to: to.join(', ') }, render)) });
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
  }
  for (const [id, { at, answer }] of await table(OWNER_REPLIES).all()) {
    if (answer === 'not-mine' || at + REPLY_DAYS * DAY_MS > now().getTime()) continue;
    table(OWNER_REPLIES).delete(id);
    table(REPLIES_MAILED).delete(id);
  }
}
