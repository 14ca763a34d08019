/** When the password or the application credential with which Nightshift logs in stops working. */
import { z } from 'zod';
import type { CredentialExpiry } from '../fleet/cloud.ts';
import { OpenStackError } from './error.ts';
import type { Session } from './session.ts';

const Shown = z.object({ application_credential: z.object({ expires_at: z.string().nullish() }) });
/** A policy or the access rules of the credential may hide it. */
const HIDDEN = new Set<number | undefined>([401, 403, 404]);

export async function readCredentialExpiry(session: Session): Promise<CredentialExpiry | undefined> {
  const {
    userId = '',
    userName = userId,
    passwordExpiresAt,
    applicationCredential,
  } = await session.identity();
  // An application credential keeps working when its user's password has expired.
  if (applicationCredential === undefined) return expiryOf('password', userName, passwordExpiresAt);
  const { id, name } = applicationCredential;
  const path = `/users/${encodeURIComponent(userId)}/application_credentials/${encodeURIComponent(id)}`;
  try {
    const shown = await session({ service: 'identity', method: 'GET', path }, Shown);
    return expiryOf('application credential', name, shown.application_credential.expires_at);
  } catch (error) {
    if (error instanceof OpenStackError && HIDDEN.has(error.status)) return undefined;
    throw error;
  }
}

/** Keystone gives both times in UTC, but without a time zone: `2018-02-27T18:30:59.000000`. */
function expiryOf(
  kind: CredentialExpiry['kind'],
  name: string,
  time: string | null | undefined,
): CredentialExpiry | undefined {
  const at = time ? Date.parse(/(?:Z|[+-]\d\d:\d\d)$/.test(time) ? time : `${time}Z`) : Number.NaN;
  return Number.isNaN(at) ? undefined : { kind, name, at };
}
