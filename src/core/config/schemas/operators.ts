/** Schema of the section `operators`. */

import { z } from 'zod';
import * as form from '../forms.ts';
import type { SchemaContext } from '../schema-context.ts';
import { file, secret, text, webUrl } from '../schema-parts.ts';

export function operatorsSchema(site: SchemaContext) {
  const keys = z.strictObject({
    mail: z.array(text(form.addressFault)).default([]).describe('The mail addresses of the operators'),
    webhook: webUrl(site)
      .optional()
      .describe(
        'A URL to which each message for the operators is also posted as JSON. If the URL contains a token, give it as a secret reference',
      ),
    webhookSecret: secret(site)
      .optional()
      .describe(
        'A secret for signing the body of webhook requests. The HMAC-SHA256 signature is sent in the header X-Nightshift-Signature',
      ),
    webhookCa: file(site)
      .optional()
      .describe('A PEM file with CA certificates to trust for the webhook, in addition to the system CAs'),
  });
  return keys.superRefine(({ webhook, webhookSecret }, ctx) => {
    if (!webhookSecret || webhook) return;
    ctx.addIssue({
      code: 'custom',
      path: ['webhookSecret'],
      message: 'requires webhook',
    });
  });
}
