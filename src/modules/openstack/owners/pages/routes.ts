/**
 * The public pages behind the links in mails to owners. The link is the only credential, and is never logged. Only a
 * submitted form changes anything, so mail scanners may follow every link.
 */

import type { FastifyReply, FastifyRequest } from 'fastify';
import { messageOf } from '../../../../common/errors.ts';
import { recipientsOf } from '../../../../core/channels/notification-routing.ts';
import { siteIdentityOf } from '../../../../core/config/site.ts';
import type { App, ServerContext } from '../../../../core/http/context.ts';
import type { LinkPurpose } from '../../../../core/mail/owner-mail.ts';
import { linkPath, readLink } from '../../clients/mail-links.ts';
import { recheckOwners } from '../../clients/recheck-owners.ts';
import { withoutFormerServers } from '../former-owners.ts';
import { type OwnerPage, replyPage } from './reply-page.ts';

type LinkRoute = { Params: { '*': string }; Body: URLSearchParams | undefined };

/** What mail programs take into a link from the sentence around it. */
const PUNCTUATION = /[.,;:!)\]>"']{1,3}$/;

const REFUSED = {
  invalid: { status: 404, template: 'refused', data: { why: 'invalid' } },
  expired: { status: 410, template: 'refused', data: { why: 'expired' } },
  left: { status: 410, template: 'refused', data: { why: 'left' } },
} as const;

export default async function addOwnerPages(app: App, context: ServerContext): Promise<void> {
  const { config, engine, ask, log } = context;
  const common = { site: siteIdentityOf(config), zone: config.timezone };

  async function pageFor(
    purpose: LinkPurpose,
    { method, params: { '*': token }, body = new URLSearchParams() }: FastifyRequest<LinkRoute>,
  ): Promise<OwnerPage> {
    const now = engine.clock.now();
    const sent = await readLink(engine.control, { purpose, token: token.replace(PUNCTUATION, '') }, now);
    if (typeof sent === 'string') return REFUSED[sent];
    if (method === 'POST') await recheckOwners(engine, sent.question?.servers ?? []);
    const mail = await withoutFormerServers(engine.control, sent);
    if (mail === undefined) return REFUSED.left;
    if (purpose === 'verify') {
      const revisions = (mail.revisions ?? []).filter(({ ifSentFrom }) => ifSentFrom <= now.toISOString());
      return { status: 200, template: 'verify', data: { mail, revisions } };
    }
    const { question } = mail;
    if (question === undefined) return REFUSED.invalid;
    const submitted = method === 'POST' ? body : undefined;
    return replyPage(engine, { ...mail, question }, submitted, {
      now,
      zone: common.zone,
      config,
      operators: recipientsOf(config, { event: 'report', job: question.job ?? '' }),
      consoleUrl: config.http.publicUrl,
    });
  }

  async function send(reply: FastifyReply, { status, template, data }: OwnerPage): Promise<FastifyReply> {
    // Loaded on the first request, so that an idle daemon stays small.
    const { HEADERS, renderOwnerPage } = await import('./render.ts');
    const html = await renderOwnerPage(template, { ...common, ...data });
    return reply.code(status).headers(HEADERS).send(html);
  }

  // A plugin of its own, so that no other route accepts these forms.
  await app.register(async (pages) => {
    pages.removeAllContentTypeParsers();
    pages.addContentTypeParser('application/x-www-form-urlencoded', { parseAs: 'string' }, (_, text, done) =>
      done(null, new URLSearchParams(String(text))),
    );
    pages.setErrorHandler<{ statusCode?: number }>(async (error, _, reply) => {
      const status = error.statusCode ?? 503;
      if (status >= 500) log.error('could not serve a page for owners', { why: messageOf(error) });
      return send(reply, { status, template: 'refused', data: { why: 'failed' } });
    });
    for (const purpose of ['verify', 'reply'] as const)
      pages.route<LinkRoute>({
        method: purpose === 'reply' ? ['GET', 'POST'] : 'GET',
        // Also matches damaged links, which would otherwise be asked for an API token.
        url: linkPath(purpose, '*'),
        config: { open: true },
        schema: { hide: true },
        handler: async (request, reply) => send(reply, await ask(() => pageFor(purpose, request))),
      });
  });
}
