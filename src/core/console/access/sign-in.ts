/** Routes for signing in with a token and for signing out. Every sign-in creates a new session. */

import type { FastifyReply } from 'fastify';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { NewConsoleSession } from '../../engine/sessions.ts';
import type { App, ServerContext } from '../../http/context.ts';
import { findToken } from '../../http/tokens.ts';
import { link, notice } from '../parts/blocks.ts';
import { formFields, hiddenFields } from '../parts/fields.ts';
import { type FormValues, formValuesOf } from '../parts/form-values.ts';
import { html } from '../parts/html.ts';
import { localPath, withQuery } from '../parts/links.ts';
import { FILTERING_PAGE, PUBLIC_PAGE, redirect, sendBarePage } from '../respond.ts';
import { readCookie, writeCookie } from './cookies.ts';

const TOKEN_SESSION_MS = 30 * DAY_MS;

/** Browsers are asked for Basic credentials only here, and after they have given them here. */
export const BASIC_PATH = '/read-only';

export function addSignInRoutes(app: App, context: ServerContext): void {
  const { config, log } = context;

  app.get('/sign-in', PUBLIC_PAGE, ({ query, visitor }, reply) => {
    const { next, again } = formValuesOf(query);
    if (visitor?.session && !again) return redirect(reply, config, localPath(next));
    return sendSignIn(reply, context, { next, again });
  });

  app.post('/sign-in', PUBLIC_PAGE, async ({ body, ip }, reply) => {
    const { token: given = '', next } = formValuesOf(body);
    const token = findToken(`Bearer ${given.trim()}`, config.http.tokens);
    if (token === undefined) {
      log.warn('sign-in refused: unknown token', { address: ip });
      return sendSignIn(reply.code(403), context, {
        next,
        fault: 'This token is not listed in http.tokens.',
      });
    }
    await beginSession(reply, context, {
      name: token.name,
      credential: { tokenSha256: token.sha256 },
      lastsMs: TOKEN_SESSION_MS,
    });
    return redirect(reply, config, localPath(next));
  });

  app.post('/sign-out', FILTERING_PAGE, async (_, reply) => {
    await endSession(reply, context, '');
    writeCookie(reply, config, 'session');
    return redirect(reply, config, '/sign-in');
  });

  app.get(BASIC_PATH, FILTERING_PAGE, ({ query }, reply) => {
    // A browser with credentials in its address sends them only when challenged, so it has to be on every page.
    writeCookie(reply, config, 'basic', '1');
    return redirect(reply, config, localPath(formValuesOf(query).next));
  });
}

export async function beginSession(
  reply: FastifyReply,
  context: ServerContext,
  { lastsMs, ...person }: Pick<NewConsoleSession, 'name' | 'credential'> & { readonly lastsMs: number },
): Promise<void> {
  const { engine, config, ask } = context;
  await endSession(reply, context, 'signed in again');
  if (readCookie(reply.request, config, 'basic')) writeCookie(reply, config, 'basic');
  const now = new Date();
  const session = {
    ...person,
    address: reply.request.ip,
    expiresAt: new Date(now.getTime() + lastsMs).toISOString(),
  };
  writeCookie(reply, config, 'session', await ask(() => engine.sessions.create(session, now)));
}

async function endSession(
  { request }: FastifyReply,
  { engine, ask }: ServerContext,
  why: string,
): Promise<void> {
  const session = request.visitor?.session;
  if (session !== undefined)
    await ask(() =>
      engine.sessions.end(session.id, { by: session.name, why, did: 'signed out', via: 'console' }),
    );
}

export function sendSignIn(
  reply: FastifyReply,
  { config, demoToken }: ServerContext,
  { next, again, fault }: FormValues,
): FastifyReply {
  const { tokens, oidc, publicUrl } = config.http;
  const help = demoToken && 'The token of the demo is already filled in.';
  const byToken = html`<form method="post" action="/sign-in">
      ${hiddenFields({ next })}
      ${formFields([{ name: 'token', label: 'Token', secret: true, required: true, initial: demoToken, help }])}
      <button${!oidc && html` class="first"`}>Sign in</button>
    </form>
    <small id="basic">For a wall display, use ${link(withQuery(BASIC_PATH, { next }), 'read-only access with Basic authentication')}.</small>`;
  const setup = html`<p>No token is configured. Create one with <code>nightshift token NAME --may operate</code>,
    add the line that it prints to <code>http.tokens</code>, and run <code>nightshift reload</code>.</p>`;
  // A link, because the security policy stops forms that lead to another site. It starts from the public address,
  // to which the provider returns, so that the cookie is found.
  const byProvider =
    oidc &&
    html`<a class="button first" href="${publicUrl}${withQuery('/sign-in/oidc', { next, again })}">Sign in with ${oidc.label}</a>`;
  const body = html`<h1>Sign in</h1>
    ${again && html`<p>This action cannot be undone, so please sign in again first.</p>`}
    ${fault && html`<div role="alert">${notice('failed', fault)}</div>`}
    ${byProvider}${tokens.length > 0 ? byToken : !oidc && setup}`;
  return sendBarePage(reply, config, { title: 'Sign in', body, isStatic: true });
}
