/** Cache for Keystone's token: shared by all calls, and renewed before it expires or when it is rejected. */
import { unguarded } from '../../../common/step-guard.ts';
import type { Catalog } from './catalog.ts';
import { header, OpenStackError } from './error.ts';
import { authRequest, Token, usableForMigrationsMs, usableMs } from './identity.ts';
import { parseResponse, type Send } from './request-with-retry.ts';
import type { OpenStackSettings } from './settings/settings.ts';

/** Who has logged in, and how. */
export interface KeystoneIdentity {
  readonly userId: string | undefined;
  readonly projectId: string | undefined;
  readonly userName: string | undefined;
  /** As Keystone writes it. Absent if the password does not expire. */
  readonly passwordExpiresAt: string | null | undefined;
  readonly applicationCredential: { readonly id: string; readonly name: string } | undefined;
}

export interface KeystoneLogin extends KeystoneIdentity {
  readonly token: string;
  readonly catalog: Catalog;
  readonly roles: readonly string[];
  /** In ms since 1970, by the local clock. */
  readonly renewAt: number;
  /** The same for calls that start a migration. */
  readonly renewForMigrationsAt: number;
}

/**
 * Returns a function that returns the current login. It logs in if there is none, if it expires soon, or if it is the one
 * that was `refused`. Concurrent callers share one new login.
 */
export function openTokenCache(
  settings: OpenStackSettings,
  send: Send,
  answerMs: number,
): (refused?: KeystoneLogin) => Promise<KeystoneLogin> {
  let held: Promise<KeystoneLogin> | undefined;

  return async function currentLogin(refused) {
    const before = held;
    const login = await before;
    if (login !== undefined && login !== refused && Date.now() < login.renewAt) return login;
    if (held !== undefined && held !== before) return held;
    const begun = unguarded(() => signIn(settings, send, answerMs));
    held = begun;
    begun.catch(() => {
      if (held === begun) held = undefined;
    });
    return begun;
  };
}

async function signIn(settings: OpenStackSettings, send: Send, answerMs: number): Promise<KeystoneLogin> {
  const name = `the Keystone login to ${settings.name}`;
  const answer = await send({
    name,
    method: 'POST',
    url: `${settings.authUrl}/auth/tokens`,
    body: authRequest(settings.currentCredential?.() ?? settings.credential),
    idempotent: true,
    answerMs,
  });
  const { token } = parseResponse(name, answer, Token);
  const subject = header(answer, 'x-subject-token');
  if (subject === undefined)
    throw new OpenStackError(`${name} returned no token`, {
      retryable: true,
      status: answer.status,
    });
  return {
    token: subject,
    catalog: token.catalog,
    projectId: token.project?.id,
    userId: token.user?.id,
    userName: token.user?.name,
    passwordExpiresAt: token.user?.password_expires_at,
    applicationCredential: token.application_credential,
    roles: token.roles.map((role) => role.name.toLowerCase()),
    renewAt: Date.now() + usableMs(token),
    renewForMigrationsAt: Date.now() + usableForMigrationsMs(token),
  };
}
