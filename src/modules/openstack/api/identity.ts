/** Keystone's authentication request and its response with the token and catalog. */
import { z } from 'zod';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { Catalog } from './catalog.ts';

type Ref = { readonly id: string } | { readonly name: string };
/** By id, or by a name within a domain. */
export type InDomain = { readonly id: string } | { readonly name: string; readonly domain: Ref };

export type Credential =
  | {
      readonly kind: 'password';
      readonly user: InDomain;
      readonly password: string;
      readonly project: InDomain;
    }
  | {
      readonly kind: 'application credential';
      readonly credential: { readonly id: string } | { readonly name: string; readonly user: InDomain };
      readonly secret: string;
    };

/** The body of `POST /auth/tokens`. An application credential already belongs to a project. */
export function authRequest(credential: Credential): object {
  if (credential.kind === 'password') {
    const { user, password, project } = credential;
    const identity = { methods: ['password'], password: { user: { ...user, password } } };
    return { auth: { identity, scope: { project } } };
  }
  const { credential: which, secret } = credential;
  const identity = { methods: ['application_credential'], application_credential: { ...which, secret } };
  return { auth: { identity } };
}

/** The body of the response. The token itself is in a header. */
export const Token = z.object({
  token: z.object({
    issued_at: z.iso.datetime(),
    expires_at: z.iso.datetime(),
    catalog: Catalog,
    project: z.object({ id: z.string() }).optional(),
    user: z
      .object({ id: z.string(), name: z.string().optional(), password_expires_at: z.string().nullish() })
      .optional(),
    application_credential: z.object({ id: z.string(), name: z.string() }).optional(),
    roles: z.array(z.object({ name: z.string() })).default([]),
  }),
});

/** How long before its expiry a token is renewed, in ms. */
const SPARE_MS = 120_000;
/** Longer than the default of the option `migrateAtMostSeconds`. */
const LONGEST_MIGRATION_MS = 6 * HOUR_MS;

type TokenTimes = { readonly issued_at: string; readonly expires_at: string };

/**
 * How long to use a new token, in ms. Computed only from Keystone's own times, so that clock skew does not matter.
 */
export function usableMs(token: TokenTimes): number {
  return Math.max(lifeMs(token) - SPARE_MS, lifeMs(token) / 2);
}

/**
 * How long a new token may be used to start migrations, in ms. Nova uses the caller's token again when a migration ends.
 * A token that is too short for the longest migration is used only for the first tenth of its life.
 */
export function usableForMigrationsMs(token: TokenTimes): number {
  return Math.max(lifeMs(token) - LONGEST_MIGRATION_MS, lifeMs(token) / 10);
}

function lifeMs({ issued_at, expires_at }: TokenTimes): number {
  return Date.parse(expires_at) - Date.parse(issued_at);
}
