/** The route that previews a mail to a server owner as an HTML page. */
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { messageOf, PermanentError } from '../../common/errors.ts';
import { previewMail, previewPageOf } from '../mail/mail-preview.ts';
import { MAIL_TEMPLATES } from '../mail/template-list.ts';
import { type App, ERROR_RESPONSES, type ServerContext } from './context.ts';
import { Problem } from './problem.ts';

const HTML = 'text/html';

export const PAGE_RESPONSES = {
  200: { description: 'The mail as an HTML page', content: { [HTML]: { schema: z.string() } } },
  ...ERROR_RESPONSES,
};

export function addPreviewRoute(app: App, { config }: ServerContext): void {
  app.route({
    method: 'GET',
    url: '/api/v1/mail-preview/:template',
    schema: {
      operationId: 'previewMail',
      summary: 'Preview a mail to a server owner with example data, without sending it',
      params: z.object({ template: z.enum(MAIL_TEMPLATES) }),
      querystring: z.object({
        example: z
          .string()
          .max(50)
          .optional()
          .describe('The set of example data to show in the mail preview, such as reminder or escalated'),
      }),
      response: PAGE_RESPONSES,
    },
    handler: async ({ params: { template }, query: { example } }, reply) =>
      sendPreview(reply, previewPageOf(await rendered(previewMail({ template, example }, config)))),
  });
}

export function sendPreview(reply: FastifyReply, page: string) {
  // Names in the page come from outside, so scripts and requests are blocked.
  reply
    .header('content-security-policy', "default-src 'none'; style-src 'unsafe-inline'; sandbox")
    .type(`${HTML}; charset=utf-8`);
  return reply.send(page);
}

/** Reports template errors to the client: templates are read for each page, and may have changed since the start. */
export async function rendered<T>(mail: Promise<T>): Promise<T> {
  try {
    return await mail;
  } catch (error) {
    if (!(error instanceof PermanentError)) throw error;
    throw new Problem('refused', messageOf(error));
  }
}
