/** Names of the tables that store patch data between runs. */

/** Server id → `ServerHistory`. */
export const PATCH_CASES = 'patch-cases';
/** Feed → `FeedBaseline`. */
export const PATCH_FEEDS = 'patch-feeds';
/** `ownerRow` or `contactRow` → `NoticeRow`. */
export const PATCH_NOTICES = 'patch-notices';
/** The same keys → the `MailReceipt` of the latest notice. */
export const PATCH_RECEIPTS = 'patch-receipts';
/** `mailKey` of an owner → `OwnerStatus`. */
export const PATCH_OWNERS = 'patch-owners';
/** Day, `20261127` → `ComplianceTrend`; only days with changes. */
export const PATCH_TRENDS = 'patch-trends';
/** Day → number of mails sent to owners and contacts. */
export const PATCH_MAILED = 'patch-mailed';
/** Feed → `ReportedPoll`: the last report to operators, so that it is not repeated daily. */
export const PATCH_REPORTS = 'patch-reports';
/** `exemptionKey` → `ExemptionRow`. */
export const EXEMPTIONS = 'exemptions';
/** `KEV_ROW` → the last good `KevList`. */
export const PATCH_KEV = 'patch-kev';
export const KEV_ROW = 'catalog';
/** Feed → the last good `EpssScores` of its CVEs. */
export const PATCH_EPSS = 'patch-epss';
/** CVE → its assessment, and when it was read. */
export const PATCH_ASSESSMENTS = 'patch-assessments';
/** Server id → `RecordedServer`, while it has open findings. */
export const PATCH_SERVERS = 'patch-servers';
/** `TOTALS_ROW` → `FindingTotals`. */
export const PATCH_TOTALS = 'patch-totals';
export const TOTALS_ROW = 'latest';
/** Day in UTC, `2026-11-27` → `DailyCounts` at the last poll of that day. */
export const PATCH_DAILY_COUNTS = 'patch-daily-counts';
/** Its keys are the months, `2026-11`, that have a `closedTable`. */
export const PATCH_ARCHIVES = 'patch-archives';

/** Server id and instant → `ServerSpans`: the findings that a run in this month closed. */
export function closedTable(month: string): string {
  return `patch-closed-${month}`;
}
