import { z } from 'zod';
import type { App, ServerContext } from '../../../core/http/context.ts';
import { PAGE_RESPONSES, rendered, sendPreview } from '../../../core/http/preview-route.ts';
import { previewPageOf, renderPreview } from '../../../core/mail/mail-preview.ts';
import { previewNotice } from '../actions/preview-notice.ts';
import { addPatchReportCsvRoute } from './patch-report-csv.ts';

export default function addRoutes(app: App, context: ServerContext): void {
  addPatchReportCsvRoute(app, context);
  addNextNoticeRoute(app, context);
}

function addNextNoticeRoute(app: App, { config, engine, ask }: ServerContext): void {
  app.route({
    method: 'GET',
    url: '/api/v1/people/:address/next-notice',
    schema: {
      operationId: 'previewNotice',
      summary:
        'Preview the next patch notice that a server owner will get if nothing changes, without sending it',
      params: z.object({ address: z.string().min(3).max(260) }),
      response: PAGE_RESPONSES,
    },
    handler: async ({ params: { address } }, reply) => {
      const next = await ask(() => previewNotice(engine, address, { config, now: new Date() }));
      return sendPreview(
        reply,
        previewPageOf(await rendered(renderPreview('patch-notice', next.facts, config)), next.about),
      );
    },
  });
}
