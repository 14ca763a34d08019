/** Authentication, permissions of the API, and rate limiting. They apply before a request body is read, unless it is signed. */
import rateLimit from '@fastify/rate-limit';
import type { FastifyRequest } from 'fastify';
import type { Requester } from '../config/access.ts';
import { identify } from '../console/access/identify.ts';
import type { App, ServerContext } from './context.ts';
import { formatPermission, jobOfRoute, mayOperate, mayRead } from './permissions.ts';
import { Problem } from './problem.ts';
import { findToken } from './tokens.ts';

const NO_TOKENS =
  'No API token is configured. Create one with `nightshift token NAME --may operate`, add the line that it prints to ' +
  'http.tokens in the configuration, and run `nightshift reload`';
export const BEARER = {
  challenge: 'Bearer realm="nightshift"',
  how: 'Send the header `Authorization: Bearer TOKEN`, with a token from http.tokens in the configuration',
};
const BASIC = {
  challenge: 'Basic realm="nightshift", charset="UTF-8"',
  how: 'Sign in with any user name and a token as the password; create one with `nightshift token NAME`',
};

/** Applies to every request, also to unknown paths. */
export async function registerAuth(app: App, context: ServerContext): Promise<void> {
  const { config, limits } = context;
  const { tokens } = config.http;
  app.decorateRequest('token', undefined);
  app.decorateRequest('visitor', undefined);
  await app.register(rateLimit, {
    global: false,
    timeWindow: 60_000,
    keyGenerator: ({ token, visitor, ip }) => {
      if (visitor !== undefined) return `visitor ${visitor.session?.id ?? visitor.name}`;
      return token === undefined ? `address ${ip}` : `token ${token.name}`;
    },
    max: ({ token, visitor }) => (token || visitor ? limits.perMinute : limits.anonymousPerMinute),
    allowList: isOpen,
    errorResponseBuilder: (_, { max, ttl }) => {
      const seconds = Math.ceil(ttl / 1000);
      const detail = `At most ${max} requests per minute are allowed; try again in ${seconds} s`;
      return new Problem('too-many-requests', detail, { headers: { 'retry-after': `${seconds}` } });
    },
  });

  app.addHook('onRequest', async (request) => {
    if (isPage(request)) request.visitor = await identify(request, context);
    else request.token = findToken(authorizationOf(request), tokens);
  });
  // Between the two hooks, so that failed guesses count as well.
  app.addHook('onRequest', app.rateLimit());
  app.addHook('onRequest', async (request) => {
    if (isOpen(request) || request.routeOptions.config.console === 'public') return;
    if (request.visitor) return assertMayUseRoute(request, request.visitor);
    if (request.token === undefined) {
      if (request.routeOptions.config.authenticatesLater?.(request)) return;
      const { challenge, how } = isPage(request) ? BASIC : BEARER;
      const isMissing = authorizationOf(request) === undefined;
      const detail = isMissing ? how : 'This token is not listed in http.tokens in the configuration';
      const headers = { 'www-authenticate': challenge };
      throw new Problem('no-token', tokens.length === 0 ? NO_TOKENS : detail, { headers });
    }
    const route = request.routeOptions.config;
    if (isReadOnly(request.method) || route.checksPermission)
      return assertMayUseRoute(request, request.token);
    assertMayOperate(request, jobOfRequest(request));
  });
}

function jobOfRequest({ routeOptions: { config, url = '' }, params }: FastifyRequest): string | undefined {
  return config.job ?? jobOfRoute(url, params as object);
}

/** The answer is the same whether or not the job or the run exists. */
function assertMayUseRoute(request: FastifyRequest, { name, may }: Requester): void {
  if (request.is404 || request.routeOptions.config.filtersJobs || mayRead(may, jobOfRequest(request))) return;
  const consequence = isReadOnly(request.method) ? 'and cannot read anything else' : 'so nothing was changed';
  throw new Problem('forbidden', `${name} ${formatPermission(may)}, ${consequence}`);
}

function authorizationOf(request: FastifyRequest): string | undefined {
  const given = request.routeOptions.config.readToken?.(request);
  return typeof given === 'string' ? `Bearer ${given}` : request.headers.authorization;
}

/** `job` is undefined for changes that concern the whole installation. */
export function assertMayOperate({ token }: FastifyRequest, job: string | undefined): void {
  const { name = '', may = 'read' } = token ?? {};
  if (mayOperate(may, job)) return;
  if (may === 'read')
    throw new Problem(
      'token-may-only-read',
      `The token ${name} is read-only; this request needs a token with \`may: operate\``,
    );
  throw new Problem(
    'forbidden',
    `The token ${name} ${formatPermission(may)}; see its \`may\` setting in http.tokens`,
  );
}

/** True for requests that change nothing. */
export function isReadOnly(method: string): boolean {
  return method === 'GET' || method === 'HEAD' || method === 'OPTIONS';
}

function isOpen({ routeOptions }: FastifyRequest): boolean {
  return routeOptions.config.open === true;
}

function isPage({ routeOptions }: FastifyRequest): boolean {
  return routeOptions.config.console !== undefined;
}
