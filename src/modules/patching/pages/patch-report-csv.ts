/** One table of the patch report as a CSV download. */
import { z } from 'zod';
import { type App, ERROR_RESPONSES, type ServerContext } from '../../../core/http/context.ts';
import { REPORT_TABLES, type ReportTable, reportCsv } from '../actions/format-patch-report.ts';
import { type PatchReport, PatchReportQuery, readPatchReport } from '../actions/read-patch-report.ts';

const CsvQuery = PatchReportQuery.extend({ table: z.enum(REPORT_TABLES).default('projects') });

/** Without it, Excel does not read the file as UTF-8. */
const BYTE_ORDER_MARK = '\uFEFF';

export function addPatchReportCsvRoute(app: App, { engine, config, ask }: ServerContext): void {
  const schema = {
    operationId: 'patchReportCsv',
    summary: 'Download one table of the patch report as CSV',
    querystring: CsvQuery,
    response: {
      200: {
        description: 'The table as a CSV file, in UTF-8 with a byte order mark',
        content: { 'text/csv': { schema: z.string() } },
      },
      ...ERROR_RESPONSES,
    },
  };
  app.get('/api/v1/patch-report.csv', { schema }, async ({ query }, reply) => {
    const report = await ask(() =>
      readPatchReport(query, { control: engine.control, config, now: new Date() }),
    );
    const { fileName, type, content } = reportDownload(report, query.table);
    return reply.type(type).header('content-disposition', `attachment; filename="${fileName}"`).send(content);
  });
}

export function reportDownload(
  report: PatchReport,
  table: ReportTable,
): { fileName: string; type: string; content: string } {
  const content = BYTE_ORDER_MARK + reportCsv(report, table);
  return { fileName: `patch-report-${table}.csv`, type: 'text/csv; charset=utf-8', content };
}
