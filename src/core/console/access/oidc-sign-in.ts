/** Routes for signing in through an OpenID Connect provider. Nothing is stored until it has vouched for the person. */

import { randomBytes } from 'node:crypto';
import type { FastifyReply } from 'fastify';
import { messageOf } from '../../../common/errors.ts';
import { plainName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { OidcConfig } from '../../config/access.ts';
import { readKeyFile } from '../../config/read-key-file.ts';
import type { App, ServerContext } from '../../http/context.ts';
import { formValuesOf } from '../parts/form-values.ts';
import { localPath } from '../parts/links.ts';
import { PUBLIC_PAGE, redirect } from '../respond.ts';
import { derive, readCookie, writeCookie } from './cookies.ts';
import type { OidcClient } from './oidc-client.ts';
import { beginSession, sendSignIn } from './sign-in.ts';

const CALLBACK = '/sign-in/oidc/callback';

type Claims = Readonly<Record<string, unknown>>;

export function addOidcRoutes(app: App, context: ServerContext, oidc: OidcConfig): void {
  const { config, log } = context;
  const open = () => openOidc(oidc, `${config.http.publicUrl}${CALLBACK}`);

  function refuse(reply: FastifyReply, why: string, next: string | undefined): FastifyReply {
    log.warn('sign-in through OIDC failed', { why, address: reply.request.ip });
    return sendSignIn(reply, context, {
      next,
      fault: `Signing in with ${oidc.label} failed. ${asSentence(why)}`,
    });
  }

  app.get('/sign-in/oidc', PUBLIC_PAGE, async ({ query }, reply) => {
    const { next, again } = formValuesOf(query);
    const secret = randomBytes(32).toString('base64url');
    try {
      const url = await (await open()).authorizationUrl(checksOf(secret), again !== undefined);
      writeCookie(reply, config, 'oidc', `${secret} ${localPath(next)}`);
      return reply.redirect(url, 303);
    } catch (error) {
      return refuse(reply.code(502), `${oidc.issuer}: ${messageOf(error)}`, next);
    }
  });

  app.get(CALLBACK, PUBLIC_PAGE, async (request, reply) => {
    const [secret, next] = readCookie(request, config, 'oidc')?.split(' ') ?? [];
    writeCookie(reply, config, 'oidc');
    if (!secret)
      return refuse(
        reply.code(403),
        'the sign-in was started in another browser, or more than ten minutes ago',
        next,
      );
    const query = request.url.replace(/^[^?]*\??/, '');
    const person = await open()
      .then((client) => client.claims(query, checksOf(secret), [oidc.nameClaim, oidc.groupsClaim]))
      .then(
        (claims) => personOf(claims, oidc),
        (error: unknown) => ({ refused: messageOf(error) }),
      );
    if ('refused' in person) return refuse(reply.code(403), person.refused, next);
    const credential = { issuer: oidc.issuer, groups: person.groups };
    await beginSession(reply, context, {
      name: person.name,
      credential,
      lastsMs: oidc.sessionHours * HOUR_MS,
    });
    return redirect(reply, config, localPath(next));
  });
}

function checksOf(secret: string): Record<'state' | 'nonce' | 'verifier', string> {
  return {
    state: derive(secret, 'state'),
    nonce: derive(secret, 'nonce'),
    verifier: derive(secret, 'verifier'),
  };
}

/** The person's name and those of their groups that have a permission. */
export function personOf(
  claims: Claims,
  { nameClaim, groupsClaim, groups: configured }: Pick<OidcConfig, 'nameClaim' | 'groupsClaim' | 'groups'>,
): { name: string; groups: string[] } | { refused: string } {
  const missing = (claim: string, key: string) => ({
    refused: `the provider sent no claim "${claim}"; check http.oidc.scopes and http.oidc.${key}`,
  });
  const [given, member] = [claimAt(claims, nameClaim), claimAt(claims, groupsClaim)];
  const name = typeof given === 'string' ? plainName(given, 254) : '';
  if (name === '') return missing(nameClaim, 'nameClaim');
  // Entra ID sends a pointer to its Graph API in place of the groups.
  if (
    member === undefined &&
    (claimAt(claims, `_claim_names.${groupsClaim}`) ?? claims.hasgroups) !== undefined
  )
    return {
      refused: `the provider left out the groups of ${name}, because there are too many; assign app roles there and set http.oidc.groupsClaim to roles, or let it send only the groups that are assigned to the application`,
    };
  if (member === undefined) return missing(groupsClaim, 'groupsClaim');
  const groups = Object.keys(configured).filter((group) => [member].flat().includes(group));
  return groups.length > 0
    ? { name, groups }
    : { refused: `${name} is in none of the groups in http.oidc.groups` };
}

/** A claim by its name, or by a path such as Keycloak's `realm_access.roles`. */
function claimAt(claims: Claims, name: string): unknown {
  return (
    claims[name] ??
    name.split('.').reduce<unknown>((outer, key) => (outer as Claims | undefined)?.[key], claims)
  );
}

/** The client of the configured OpenID Connect provider, loaded at the first sign-in. */
async function openOidc(
  { clientSecret, ca, ...config }: OidcConfig,
  redirectUri: string,
): Promise<OidcClient> {
  const { oidcClient } = await import('./oidc-client.ts');
  return oidcClient({
    ...config,
    redirectUri,
    clientSecret: await clientSecret?.refresh(),
    ca: ca && (await readKeyFile(ca)),
  });
}
