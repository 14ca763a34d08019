/** Errors of the console as pages. Browsers that are not signed in are sent to sign in, and brought back afterwards. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { asSentence } from '../../common/text/sentence.ts';
import type { Config } from '../config/read-config.ts';
import { summarizeTrouble } from '../health/describe-trouble.ts';
import { readHealth } from '../health/read-health.ts';
import { applyProblem } from '../http/error-handler.ts';
import { resultIfAvailable, SlowQuery } from '../http/redis-timeout.ts';
import { readCookie } from './access/cookies.ts';
import { BASIC_PATH } from './access/sign-in.ts';
import { heading, link } from './parts/blocks.ts';
import { html } from './parts/html.ts';
import { withQuery } from './parts/links.ts';
import { redirect, sendBarePage, sendPage } from './respond.ts';
import { type ConsoleContext, visitOf } from './visit.ts';

export function isFromBrowser({ headers }: FastifyRequest): boolean {
  return headers.accept?.includes('text/html') === true;
}

export async function sendErrorPage(
  error: unknown,
  reply: FastifyReply,
  context: ConsoleContext,
): Promise<FastifyReply> {
  const { request } = reply;
  const { config } = context;
  const { status, title, detail } = applyProblem(error, { request, reply, context });
  if (status === 401 && request.routeOptions.url !== BASIC_PATH && !readCookie(request, config, 'basic')) {
    // The challenge would make a browser open its own password dialog.
    if (isFromBrowser(request) || request.routeOptions.url === '/events')
      reply.removeHeader('www-authenticate');
    const canReturn = request.method === 'GET' || request.url.startsWith('/do/');
    if (isFromBrowser(request))
      return redirect(reply, config, withQuery('/sign-in', { next: canReturn ? request.url : '' }));
  }
  const visit =
    request.visitor &&
    (status === 403 || status === 404) &&
    (await resultIfAvailable(visitOf(request, context)));
  if (visit) return sendPage(reply, visit, { title, body: heading(title, { lead: detail }), isStatic: true });
  const outage = html`<p>All jobs are paused while Redis is unavailable. Servers keep running, and any hypervisor that is being worked on
    stays disabled. Runs will continue automatically when Redis is back.</p>
    <p>To test the connection, run <code>nightshift check-config --connect</code> on the daemon's machine. The files in
    the <code>handback</code> folder of its state directory list the commands that undo unfinished work.</p>`;
  const isOutage = status === 503 && !(error instanceof SlowQuery);
  const faults = isOutage ? (await readHealth(context)).faults.map(summarizeTrouble) : [];
  const causes = faults.filter((cause) => cause !== detail).map((cause) => html`<p>${asSentence(cause)}</p>`);
  const body = html`<h1>${title}</h1><p>${detail}</p>${causes}${isOutage && outage}<p>${status === 401 ? link('/sign-in', 'Sign in') : link('/', 'Go to the start page')}</p>`;
  return sendBarePage(reply, config, { title, body, isStatic: !isOutage || request.method !== 'GET' });
}

export function sendUnknownPage(reply: FastifyReply, config: Config, known: readonly string[]): FastifyReply {
  const [path = ''] = reply.request.url.slice(0, 200).split('?');
  const meant = didYouMean(path, known);
  const hint =
    meant === undefined ? link('/', 'Go to the start page') : html`Did you mean ${link(meant, meant)}?`;
  return sendBarePage(reply.code(404), config, {
    title: 'Not found',
    body: html`<h1>This page does not exist</h1><p>${hint}</p>`,
    isStatic: true,
  });
}
