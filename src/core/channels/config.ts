/** Schema of `notifications`: additional destinations for messages, and the jobs and events that each receives. */

import { z } from 'zod';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import { didYouMeanMessage } from '../../common/validation-messages.ts';
import * as form from '../config/forms.ts';
import { typeKeys } from '../config/one-of-types.ts';
import { exactlyOne, file, secret, text, Word } from '../config/schema-parts.ts';
import type { ResolveContext } from '../config/secret.ts';
import { CHANNEL_TYPES } from './channel-types.ts';
import { NOTIFICATION_EVENTS, notificationTemplateFault } from './notification-template.ts';

export type NotificationSettings = z.output<ReturnType<typeof entrySchema>>;

export function notificationsSchema(site: ResolveContext, jobs: readonly string[]) {
  return z.record(z.string(), entrySchema(site, jobs)).superRefine((entries, ctx) => {
    for (const name of Object.keys(entries).filter((name) => !/^[\w-]+$/.test(name)))
      ctx.addIssue({
        code: 'custom',
        path: [name],
        message: 'is not a valid name (letters, digits, - and _)',
      });
  });
}

function entrySchema(site: ResolveContext, jobs: readonly string[]) {
  const jobFault = (pattern: string): string | undefined =>
    jobs.some((job) => matchesWildcard(job, pattern)) ? undefined : didYouMeanMessage('job', pattern, jobs);
  const keys = z.strictObject({
    mail: z.array(text(form.addressFault)).min(1).optional().describe('The mail addresses to notify'),
    ...typeKeys(CHANNEL_TYPES, site),
    jobs: z
      .array(text(jobFault))
      .min(1)
      .default(['*'])
      .describe('The jobs to send notifications about. In a name, * matches any text'),
    on: z
      .array(z.enum(NOTIFICATION_EVENTS))
      .min(1)
      .default(NOTIFICATION_EVENTS.filter((event) => event !== 'success'))
      .describe('The events to send notifications about'),
    subject: Word.superRefine(checkTemplate)
      .optional()
      .describe('A Liquid template that replaces the standard subject of notifications'),
    text: Word.superRefine(checkTemplate)
      .optional()
      .describe('A Liquid template that replaces the standard text of notifications'),
    body: z
      .json()
      .superRefine(checkTemplate)
      .optional()
      .describe('A custom request body for the webhook. Each string in the body is a Liquid template'),
    contentType: Word.optional().describe('The Content-Type header of the webhook requests'),
    headers: z
      .record(z.string().regex(/^[\w-]+$/), secret(site))
      .optional()
      .describe('Additional HTTP headers for the webhook. Each value is a secret reference'),
    secret: secret(site)
      .optional()
      .describe(
        'A secret for signing the body of the webhook requests. The HMAC-SHA256 signature is sent in the header X-Nightshift-Signature',
      ),
    ca: file(site).optional().describe('A PEM file with CA certificates to trust for this destination'),
  });
  return keys.superRefine((entry, ctx) => {
    exactlyOne<string>(entry, ['mail', ...Object.keys(CHANNEL_TYPES)], ctx);
    for (const key of ['body', 'contentType', 'headers', 'secret'] as const)
      if (entry[key] !== undefined && entry.webhook === undefined)
        ctx.addIssue({ code: 'custom', path: [key], message: 'requires webhook' });
  });
}

async function checkTemplate(template: unknown, ctx: z.RefinementCtx): Promise<void> {
  const fault = await notificationTemplateFault(template);
  if (fault !== undefined) ctx.addIssue(fault);
}
