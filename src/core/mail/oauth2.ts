/**
 * Access tokens for SMTP and IMAP, as Microsoft 365 and Gmail require them. nodemailer has a token client, but it knows
 * neither the client credentials grant nor the site's proxy and certificate authorities.
 */
import { z } from 'zod';
import { messageOf } from '../../common/errors.ts';
import { unguarded } from '../../common/step-guard.ts';
import { MINUTE_MS } from '../../common/time/duration.ts';
import { openHttpClient } from '../http-client/client.ts';
import { isRetryableStatus } from '../http-client/error.ts';
import { quoteReply } from './smtp-status.ts';

/** A function is called before each request, so that a secret can be replaced while the daemon runs. */
export interface OAuth2Settings {
  readonly tokenUrl: string;
  readonly clientId: string;
  readonly clientSecret?: (() => Promise<string>) | undefined;
  /** Without it, the client logs in as itself. */
  readonly refreshToken?: (() => Promise<string>) | undefined;
  readonly scope?: string | undefined;
  /** CA certificates (PEM) to trust instead of the system's. */
  readonly ca?: string;
}

/** `renew`: the server has refused the previous token. Errors say whether they are `retryable`, and hold no secret. */
export type AccessToken = (renew?: boolean) => Promise<string>;

const ANSWER_MS = 30_000;
/** A token must outlast the login that it is fetched for. */
const MARGIN_MS = 2 * MINUTE_MS;

const Granted = z.object({
  access_token: z.string().min(1),
  expires_in: z.coerce.number().default(0),
  refresh_token: z.string().optional(),
});
const Denied = z.object({ error: z.string(), error_description: z.string().default('') });

export function accessTokens(settings: OAuth2Settings): AccessToken {
  let known: { readonly token: string; readonly until: number } | undefined;
  let pending: Promise<string> | undefined;
  /** Microsoft replaces the refresh token at each use. The replacement applies until the configured one changes. */
  let replaced: { readonly configured: string; readonly by: string } | undefined;

  async function fetchToken(): Promise<string> {
    const configured = await settings.refreshToken?.();
    const refreshToken = replaced?.configured === configured ? (replaced?.by ?? configured) : configured;
    const granted = await requestToken(settings, refreshToken);
    if (configured !== undefined && granted.refresh_token)
      replaced = { configured, by: granted.refresh_token };
    known = { token: granted.access_token, until: Date.now() + granted.expires_in * 1000 - MARGIN_MS };
    return known.token;
  }

  return async (renew = false) => {
    if (!renew && known !== undefined && Date.now() < known.until) return known.token;
    pending ??= unguarded(fetchToken).finally(() => {
      pending = undefined;
    });
    return pending;
  };
}

async function requestToken(settings: OAuth2Settings, refreshToken: string | undefined) {
  const { tokenUrl, clientId, scope, ca } = settings;
  const url = new URL(tokenUrl);
  const clientSecret = await settings.clientSecret?.();
  const form = new URLSearchParams({
    grant_type: refreshToken === undefined ? 'client_credentials' : 'refresh_token',
    client_id: clientId,
    ...(clientSecret !== undefined && { client_secret: clientSecret }),
    ...(refreshToken !== undefined && { refresh_token: refreshToken }),
    ...(scope !== undefined && { scope }),
  });
  const failure = (why: string, retryable: boolean) =>
    Object.assign(new Error(`${url.host} did not issue an OAuth2 token: ${why}`), { retryable });
  const client = openHttpClient(ca === undefined ? {} : { ca });
  const headers = { 'content-type': 'application/x-www-form-urlencoded', accept: 'application/json' };
  const { status, text } = await client
    .send({ method: 'POST', url, headers, body: form.toString(), answerMs: ANSWER_MS })
    .catch((error: unknown) => Promise.reject(failure(messageOf(error), true)))
    .finally(() => client.close());
  const answer = parseJson(text);
  const granted = Granted.safeParse(answer).data;
  if (status === 200 && granted !== undefined) return granted;
  const denied = Denied.safeParse(answer).data;
  if (denied === undefined) throw failure(`it returned ${status} without a token`, isRetryableStatus(status));
  const said = [clientSecret, refreshToken].reduce<string>(
    (words, secret) => (secret ? words.replaceAll(secret, '[secret]') : words),
    `${denied.error} ${denied.error_description}`,
  );
  throw failure(`${quoteReply(said)}; check the settings under oauth2`, isRetryableStatus(status));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
