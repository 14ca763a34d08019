/** The operator action that shows the patch report of a period. */
import { z } from 'zod';
import { defineAction } from '../../../core/actions/action.ts';
import {
  REPORT_TABLES,
  REPORT_TITLES,
  reportCsv,
  reportSheet,
  summarizeReport,
  withRowPerServer,
} from './format-patch-report.ts';
import { PatchReportQuery, PatchReportSchema, readPatchReport } from './read-patch-report.ts';

const PRINTED_ROWS = 30;

export const PATCH_REPORT = defineAction({
  id: 'patchReport',
  route: ['GET', '/patch-report', 'Report time to patch, overdue findings and exemptions for a period'],
  query: PatchReportQuery.extend({
    csv: z.enum(REPORT_TABLES).optional().describe('Print all rows of this table of the patch report as CSV'),
  }),
  // The API has a route of its own for CSV.
  request: PatchReportQuery,
  result: PatchReportSchema,
  run: readPatchReport,
  description:
    'Reports, for each project, how quickly findings were patched during a period. Also lists the servers that were late during the period, the findings that were overdue at its end, and the exemptions that applied.',
  epilog: 'Example: nightshift patch-report --period 2026-Q4 --csv projects > 2026-Q4.csv',
  flags: { csv: { placeholder: 'table' } },
  print(report, { zone }, { csv }) {
    if (csv !== undefined) return reportCsv(report, csv).trimEnd().split('\n');
    const shown = withRowPerServer(report);
    const tables = REPORT_TABLES.filter((table) => shown[table].length > 0).flatMap((table) => {
      const more = shown[table].length - PRINTED_ROWS;
      const hint = more > 0 ? [`and ${more} more; add --csv ${table} to see all rows`] : [];
      return ['', REPORT_TITLES[table], reportSheet(shown, table, PRINTED_ROWS), ...hint];
    });
    return [...summarizeReport(report, zone), ...tables];
  },
});
