/** Schema of `mail` and `mailboxes`: how mail is sent, and from which mailboxes it is read. */
import { z } from 'zod';
import * as form from '../config/forms.ts';
import { Positive, path, secret, text, Word } from '../config/schema-parts.ts';
import type { ResolveContext } from '../config/secret.ts';
import { Secret } from '../config/secret.ts';

export const DEFAULT_SENDER = 'Nightshift <nightshift@localhost>';

/** Mails are either stored in a folder or sent through a relay. */
export function mailSchema(site: ResolveContext) {
  const keys = z.strictObject({
    smtp: text(form.smtpFault)
      .optional()
      .describe(
        'The URL of the mail relay, such as smtps://relay.example.org or smtp://relay.example.org:587',
      ),
    user: secret(site, () => undefined)
      .optional()
      .describe('The user name for the mail relay'),
    password: secret(site).optional().describe('The password for the mail relay, as a secret reference'),
    oauth2: oauth2Schema(site)
      .optional()
      .describe('Log in with OAuth 2.0 instead of a password, as Microsoft 365 and Gmail require'),
    ca: path(site).optional().describe('A PEM file with CA certificates to trust for the mail relay'),
    maxPerMinute: Positive.optional().describe(
      'The maximum number of mails per minute, for all daemons together',
    ),
    connections: z
      .int()
      .min(1)
      .max(50)
      .default(2)
      .describe('The maximum number of connections that each daemon opens to the mail relay'),
    dkim: z
      .strictObject({
        domain: text(form.hostFault).describe('The domain for which mails are signed with DKIM'),
        selector: text(form.hostFault).describe(
          'The DKIM selector under which the public key is published in DNS',
        ),
        key: rsaKey(site).describe(
          'The private RSA key for DKIM signatures in PEM format, as a secret reference',
        ),
      })
      .optional()
      .describe('Sign outgoing mails with DKIM'),
    bounces: z
      .strictObject({
        address: text(form.addressFault).describe(
          'The envelope sender address of outgoing mails, which receives the bounces',
        ),
        verp: z
          .boolean()
          .default(true)
          .describe(
            'Encode the recipient in the envelope sender (VERP), so that each bounce shows which address failed',
          ),
      })
      .optional()
      .describe(
        'Where bounced mails are returned to. By default, they go to the sender address (`mail.from`)',
      ),
    listId: text(form.listIdFault)
      .optional()
      .describe(
        'The List-Id header, which lets recipients filter mails from Nightshift, such as "Cloud patching <patching.example.org>"',
      ),
    folder: path(site)
      .optional()
      .describe(
        'A folder in which mails are saved instead of being sent. A notice in it counts as delivered. It cannot be combined with `smtp`',
      ),
    from: text(form.mailboxFault)
      .optional()
      .describe(
        'The sender of outgoing mails, such as "Cloud patching <patching@example.org>". Required if `smtp` is set',
      ),
  });
  return keys
    .superRefine(({ smtp, user, password, oauth2, folder, from }, ctx) => {
      const fault = (key: string, message: string) => ctx.addIssue({ code: 'custom', path: [key], message });
      if (!smtp && !folder)
        fault('smtp', 'is missing; set `smtp` to send mails, or `folder` to save them instead');
      if (smtp && folder)
        fault('folder', 'cannot be combined with smtp, because mails are either saved or sent');
      if (smtp && !from) fault('from', 'is missing');
      if (!user !== !(password ?? oauth2))
        fault('user', `must be set together with ${oauth2 ? 'oauth2' : 'password'}`);
      if (password && oauth2) fault('oauth2', 'cannot be combined with password');
    })
    .transform(({ smtp, user, password, oauth2, folder = '', from = DEFAULT_SENDER, ...more }) => {
      const { ca, maxPerMinute, connections, dkim, bounces, listId } = more;
      const sender = { from, ...(listId && { listId }) };
      const common = { ...sender, connections, ...(bounces && { bounces }) };
      if (!smtp) return { folder, ...common };
      return {
        smtp,
        ...common,
        ...(user && password && { login: { user: user.reveal(), password } }),
        ...(user && oauth2 && { oauth2: { ...oauth2, user: user.reveal() } }),
        ...(ca && { ca }),
        ...(maxPerMinute && { maxPerMinute }),
        ...(dkim && { dkim }),
      };
    });
}

/** By name. */
export function mailboxesSchema(site: ResolveContext) {
  const mailbox = z
    .strictObject({
      imap: text(form.imapFault).describe(
        'The URL of the IMAP server: imaps://HOST, or imap://HOST for STARTTLS',
      ),
      user: secret(site, () => undefined).describe('The user name for the mailbox'),
      password: secret(site).optional().describe('The password for the mailbox, as a secret reference'),
      oauth2: oauth2Schema(site)
        .optional()
        .describe('Log in with OAuth 2.0 instead of a password, as Microsoft 365 and Gmail require'),
      folder: Word.default('INBOX').describe('The IMAP folder to read'),
      ca: path(site).optional().describe('A PEM file with CA certificates to trust for the IMAP server'),
    })
    .superRefine(({ password, oauth2 }, ctx) => {
      if (!password && !oauth2) ctx.addIssue({ code: 'custom', path: ['password'], message: 'is missing' });
      if (password && oauth2)
        ctx.addIssue({ code: 'custom', path: ['oauth2'], message: 'cannot be combined with password' });
    })
    .transform(({ user, ...given }) => ({ ...given, user: user.reveal() }));
  return z.record(z.string().regex(/^[A-Za-z0-9][\w.-]*$/), mailbox);
}

function oauth2Schema(site: ResolveContext) {
  return z
    .strictObject({
      tokenUrl: text(form.webFault).describe("The URL of the mail provider's OAuth 2.0 token endpoint"),
      clientId: Word.describe('The client ID of your application at the mail provider'),
      clientSecret: secret(site).optional().describe('The OAuth 2.0 client secret, as a secret reference'),
      refreshToken: secret(site)
        .optional()
        .describe(
          'A refresh token of the mail account, as a secret reference. Without it, the client credentials grant is used',
        ),
      scope: Word.optional().describe(
        'The OAuth 2.0 scope to request, such as https://outlook.office365.com/.default',
      ),
      ca: path(site)
        .optional()
        .describe('A PEM file with CA certificates to trust for the OAuth 2.0 token endpoint'),
    })
    .refine(({ clientSecret, refreshToken }) => clientSecret ?? refreshToken, {
      error: 'needs clientSecret, refreshToken or both',
    });
}

function rsaKey(site: ResolveContext) {
  return secret(site).superRefine((key, ctx) => {
    if (!(key instanceof Secret)) return;
    const message = form.rsaKeyFault(key.reveal());
    if (message !== undefined) ctx.addIssue({ code: 'custom', message });
  });
}
