/**
 * Who sent a request to the console, and whether a form really came from one of its pages.
 *
 * @fastify/session and its CSRF plugin are not used: they need a signing key that all daemons share, and save the whole
 * session after each request, which would bring back one that was revoked meanwhile.
 */
import { timingSafeEqual } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import type { Permission } from '../../config/access.ts';
import type { Config } from '../../config/read-config.ts';
import type { ConsoleSession } from '../../engine/sessions.ts';
import type { ServerContext, Visitor } from '../../http/context.ts';
import { permissionOfGroups, readsEverything } from '../../http/permissions.ts';
import { Problem } from '../../http/problem.ts';
import { basicToBearer, findToken } from '../../http/tokens.ts';
import { formValuesOf } from '../parts/form-values.ts';
import { csrfToken, readCookie } from './cookies.ts';

/** A token in a header gives no session and thus only allows reading, because browsers add Basic credentials to requests from any site. */
export async function identify(
  request: FastifyRequest,
  { engine, config, ask }: ServerContext,
): Promise<Visitor | undefined> {
  const secret = readCookie(request, config, 'session');
  const session = secret && (await ask(() => engine.sessions.use(secret, new Date())));
  const may = session && permissionOf(session, config);
  if (secret && session && may) return { name: session.name, may, session: { ...session, secret } };
  const token = findToken(basicToBearer(request.headers.authorization), config.http.tokens);
  return token && { name: token.name, may: readsEverything(token.may) ? 'read' : token.may };
}

/** By the current configuration; undefined once the token, the provider or the groups have been removed from it. */
export function permissionOf(
  { credential }: Pick<ConsoleSession, 'credential'>,
  { http }: Config,
): Permission | undefined {
  if ('tokenSha256' in credential)
    return http.tokens.find(({ sha256 }) => sha256 === credential.tokenSha256)?.may;
  return http.oidc?.issuer === credential.issuer
    ? permissionOfGroups(credential.groups, http.oidc.groups)
    : undefined;
}

export function assertSameOrigin({ headers, host }: FastifyRequest, { http }: Config): void {
  const origin = URL.parse(headers.origin ?? '');
  const isOwnOrigin =
    origin !== null && (origin.host === host || origin.origin === URL.parse(http.publicUrl ?? '')?.origin);
  const site = headers['sec-fetch-site'];
  if (site === undefined ? isOwnOrigin : site === 'same-origin') return;
  throw new Problem(
    'forbidden',
    'This form was not sent from a page of this console, so nothing was changed. Behind a proxy, set http.publicUrl',
  );
}

export function assertCsrfToken({ visitor, body }: FastifyRequest): void {
  if (visitor?.session === undefined)
    throw new Problem('forbidden', 'Basic authentication only allows reading. Sign in to make changes');
  const expected = Buffer.from(csrfToken(visitor.session.secret));
  const given = Buffer.from(formValuesOf(body).csrf ?? '');
  if (given.length === expected.length && timingSafeEqual(given, expected)) return;
  throw new Problem(
    'forbidden',
    'This form is from another session, so nothing was changed. Open the page again',
  );
}
