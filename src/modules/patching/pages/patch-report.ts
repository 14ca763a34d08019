/** The patch report of a period as a page, and each of its tables as a download. */

import { InvalidField } from '../../../core/actions/action.ts';
import { card, remark } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { sheetTable } from '../../../core/console/parts/report.ts';
import type { ConsoleDownload, ConsolePage, Visit } from '../../../core/console/visit.ts';
import {
  REPORT_TABLES,
  REPORT_TITLES,
  type ReportTable,
  reportSheet,
  summarizeReport,
  withRowPerServer,
} from '../actions/format-patch-report.ts';
import { DEFAULT_PERIOD, type PatchReport, readPatchReport } from '../actions/read-patch-report.ts';
import { PERIOD_FORMATS } from '../reports/report-period.ts';
import { complianceTab } from './compliance.ts';
import { reportDownload } from './patch-report-csv.ts';

const PERIOD_FORM = 'period';

export async function patchReportPage(visit: Visit): Promise<ConsolePage> {
  const page = await complianceTab(
    visit,
    'Patch report',
    html`<div class="col">${await contentOf(visit)}</div>`,
  );
  return { ...page, isStatic: true };
}

export async function patchReportCsv(visit: Visit): Promise<ConsoleDownload | ConsolePage> {
  const table = REPORT_TABLES.find((known) => known === visit.query.table) ?? 'projects';
  try {
    return reportDownload(await readPatchReport(queryOf(visit), visit), table);
  } catch (error) {
    if (!(error instanceof InvalidField)) throw error;
    return {
      ...(await patchReportPage({ ...visit, path: visit.path.replace(/\.csv$/, '') })),
      isRefusal: true,
    };
  }
}

function queryOf({ query: { period = DEFAULT_PERIOD, project } }: Visit) {
  return { period, project: project?.trim() };
}

async function contentOf(visit: Visit): Promise<HtmlContent> {
  try {
    const report = await readPatchReport(queryOf(visit), visit);
    const shown = withRowPerServer(report);
    return [
      summaryCard(
        visit,
        summarizeReport(report, visit.zone).map((line) => html`${line}<br>`),
      ),
      REPORT_TABLES.map((table) => tableCard(visit, shown, table)),
    ];
  } catch (error) {
    if (!(error instanceof InvalidField)) throw error;
    return summaryCard(visit, html`<strong class="failed">${error.fault.message}</strong><br>`);
  }
}

function summaryCard(visit: Visit, summary: HtmlContent): HtmlContent {
  const { period, project } = queryOf(visit);
  const fields = html`
    <input type="search" name="period" value="${period}" aria-label="Period" placeholder="Period">
    <input type="search" name="project" value="${project}" aria-label="Project" placeholder="All projects">`;
  const text = html`<p class="body">${summary}<small>Write a period as ${PERIOD_FORMATS}.</small></p>`;
  const form = html`<form class="tools" id="${PERIOD_FORM}" action="${visit.path}">${fields}<button>Show</button></form>`;
  return card('Report', text, form);
}

function tableCard(visit: Visit, report: PatchReport, table: ReportTable): HtmlContent {
  const sheet = reportSheet(report, table, Infinity);
  const download = html`<button form="${PERIOD_FORM}" formaction="/compliance/report.csv" name="table" value="${table}">Export CSV</button>`;
  const content =
    sheet.rows.length === 0
      ? remark('There is nothing to report for this period.')
      : sheetTable(visit, sheet, table);
  return card(REPORT_TITLES[table], content, download);
}
