/** Building blocks of the configuration schema: validated texts, paths, secrets, and credentials of APIs. */
import { access, constants } from 'node:fs/promises';
import { z } from 'zod';
import { messageOf, readingFault } from '../../common/errors.ts';
import * as form from './forms.ts';
import { isReference, locate, NO_LITERAL, type ResolveContext, readSecret, Secret } from './secret.ts';

export const Word = z.string().min(1);
export const Positive = z.int().min(1);
export const Percent = z.number().min(0).max(100);

export function path(site: ResolveContext) {
  return Word.transform((given) => locate(given, site));
}

/** The path of a readable file. */
export function file(site: ResolveContext) {
  return path(site).superRefine(async (given, ctx) => {
    await access(given, constants.R_OK).catch((error: unknown) =>
      ctx.addIssue(`${given} ${readingFault(error)}`),
    );
  });
}

/**
 * A text that `faultOf` accepts; it returns the error. Unquoted numbers and booleans are checked as if they
 * were quoted.
 */
export function text(faultOf: (text: string) => string | undefined) {
  const error = ({ input }: { input?: unknown }) =>
    typeof input === 'number' || typeof input === 'boolean' ? faultOf(String(input)) : undefined;
  return z.string({ error }).superRefine((given, ctx) => {
    const message = faultOf(given);
    // No `continue`: later checks must not see an invalid text.
    if (message !== undefined) ctx.addIssue({ code: 'custom', message, continue: false });
  });
}

/** A reference to a secret, or a literal that `literalFault` accepts. */
export function secret(site: ResolveContext, literalFault?: (literal: string) => string | undefined) {
  const error = ({ input }: { input?: unknown }) => (literalFault || input === null ? undefined : NO_LITERAL);
  return z.string({ error }).transform(async (given, ctx) => {
    try {
      if (literalFault === undefined || isReference(given))
        return await readSecret(given, site, (rotated) => literalFault?.(rotated) === undefined);
      const fault = literalFault(given);
      if (fault === undefined) return new Secret(given);
      ctx.addIssue(fault);
    } catch (error) {
      if (/^(file|cmd):./.test(given)) site.onUnavailable?.(messageOf(error));
      ctx.addIssue(messageOf(error));
    }
    return z.NEVER;
  });
}

/** An HTTP URL: a reference to one that contains a token, or the URL itself. */
export function webUrl(site: ResolveContext) {
  return secret(site, form.webFault).refine((given) => form.webFault(given.reveal()) === undefined, {
    error: 'must refer to a valid https://… URL without a user name',
  });
}

/** Credentials for an API. */
export function signInKeys(site: ResolveContext) {
  return {
    token: secret(site).optional().describe('A bearer token, as a secret reference'),
    user: Word.optional().describe(
      'The user name for HTTP Basic authentication, as an alternative to a bearer token',
    ),
    password: secret(site)
      .optional()
      .describe('The password for HTTP Basic authentication, as a secret reference'),
    ca: path(site).optional().describe('A PEM file with CA certificates to trust for this server'),
  };
}

/** Credentials together with the URL of the API, which contains no secret. */
export function apiKeys(site: ResolveContext) {
  return {
    url: text(form.httpFault).describe('The URL of the server, without credentials'),
    ...signInKeys(site),
  };
}

type ParsedKeys<Keys extends (site: ResolveContext) => z.ZodRawShape> = z.output<
  z.ZodObject<ReturnType<Keys>>
>;

export function signInFaults(
  { token, user, password }: ParsedKeys<typeof signInKeys>,
  ctx: z.core.$RefinementCtx,
): void {
  const fault = (key: string, message: string) => ctx.addIssue({ code: 'custom', path: [key], message });
  if (Boolean(user) !== Boolean(password)) fault('user', 'must be set together with password');
  if (token && user) fault('token', 'cannot be combined with user and password');
}

/** Refuses to send credentials over an unencrypted connection, unless the section has `insecure` and it is set. */
export function apiFaults(
  given: ParsedKeys<typeof apiKeys> & { readonly insecure?: boolean },
  ctx: z.core.$RefinementCtx,
): void {
  signInFaults(given, ctx);
  const { url, token, password, insecure } = given;
  const hasCredentials = Boolean(token || password);
  if (insecure || !hasCredentials) return;
  const isSafeUrl = form.webFault(url) === undefined;
  if (isSafeUrl) return;
  const offersInsecure = insecure !== undefined;
  const advice = offersInsecure ? '; use https, or set `insecure: true` if the network is trusted' : '';
  const message = `${url} is not encrypted, so credentials would be sent in plain text${advice}`;
  ctx.addIssue({ code: 'custom', path: ['url'], message });
}

export function signInOf({ token, user, password, ca }: ParsedKeys<typeof signInKeys>) {
  return {
    ...(token && { token }),
    ...(user && password && { login: { user, password } }),
    ...(ca && { ca }),
  };
}

/** Requires exactly one of several mutually exclusive keys. */
export function exactlyOne<Key extends string>(
  given: { readonly [K in Key]?: unknown },
  keys: readonly Key[],
  ctx: z.core.$RefinementCtx,
): void {
  const [first, second] = keys.filter((key) => given[key] !== undefined);
  const words = `${keys.slice(0, -1).join(', ')} or ${keys.at(-1)}`;
  if (first === undefined) ctx.addIssue({ code: 'custom', message: `has no type; set one of ${words}` });
  else if (second !== undefined)
    ctx.addIssue({
      code: 'custom',
      path: [second],
      message: `cannot be combined with ${first}; set only one of ${words}`,
    });
}
