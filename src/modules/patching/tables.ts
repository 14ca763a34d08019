/** Names of the tables that store patch data between runs. */

import type { MailReceipt } from '../../core/engine/job.ts';
import { defineTable, type TableName } from '../../core/engine/table-name.ts';
import type { PersonalTables } from '../../core/module-api/personal-tables.ts';
import type { FeedBaseline, ServerHistory } from './findings/finding-history.ts';
import type { RecordedServer, ServerSpans } from './findings/finding-records.ts';
import type { NoticeRow } from './notices/notice-log.ts';
import type { ExemptionRow } from './policy/exempting.ts';
import type { Assessment, EpssScores, KevList } from './policy/vulnerabilities.ts';
import type { ComplianceTrend, ReportedPoll } from './reports/compliance-day.ts';
import type { DailyCounts, FindingTotals } from './reports/finding-counts.ts';
import type { OwnerStatus } from './reports/owner-status.ts';

/** By server id. */
export const PATCH_CASES = defineTable<ServerHistory>('patch-cases');
/** By feed. */
export const PATCH_FEEDS = defineTable<FeedBaseline>('patch-feeds');
/** By `ownerRow` or `contactRow`. */
export const PATCH_NOTICES = defineTable<NoticeRow>('patch-notices');
/** The same keys → the `MailReceipt` of the latest notice. */
export const PATCH_RECEIPTS = defineTable<MailReceipt>('patch-receipts');
/** By `mailKey` of an owner. */
export const PATCH_OWNERS = defineTable<OwnerStatus>('patch-owners');
/** Day, `20261127` → `ComplianceTrend`; only days with changes. */
export const PATCH_TRENDS = defineTable<ComplianceTrend>('patch-trends');
/** Day → number of mails sent to owners and contacts. */
export const PATCH_MAILED = defineTable<number>('patch-mailed');
/** Feed → `ReportedPoll`: the last report to operators, so that it is not repeated daily. */
export const PATCH_REPORTS = defineTable<ReportedPoll>('patch-reports');
/** Every exemption, also those of the policy. Keys only tell rows apart. */
export const EXEMPTIONS = defineTable<ExemptionRow>('exemptions');
/** `KEV_ROW` → the last good `KevList`. */
export const PATCH_KEV = defineTable<KevList>('patch-kev');
export const KEV_ROW = 'catalog';
/** Feed → the last good `EpssScores` of its CVEs. */
export const PATCH_EPSS = defineTable<EpssScores>('patch-epss');
/** CVE → its assessment, and when it was read. */
export const PATCH_ASSESSMENTS = defineTable<AssessmentRow>('patch-assessments');
/** By server id: every server, so that `why` finds it on a site that runs no other job. */
export const PATCH_SERVERS = defineTable<RecordedServer>('patch-servers');
/** By `TOTALS_ROW`. */
export const PATCH_TOTALS = defineTable<FindingTotals>('patch-totals');
export const TOTALS_ROW = 'latest';
/** By `TOTALS_ROW`: the servers that the policy has escalated to operators. */
export const PATCH_ESCALATED = defineTable<readonly EscalatedServer[]>('patch-escalated');
/** The site's day, `2026-11-27` → `DailyCounts` at the last poll of that day. */
export const PATCH_DAILY_COUNTS = defineTable<DailyCounts>('patch-daily-counts');
/** Its keys are the months, `2026-11`, that have a `closedTable`. */
export const PATCH_ARCHIVES = defineTable<true>('patch-archives');

/** Server id and instant → `ServerSpans`: the findings that a run in this month closed. */
export function closedTable(month: string): TableName<ServerSpans> {
  return defineTable(`patch-closed-${month}`);
}

export type EscalatedServer = { readonly id: string; readonly name: string; readonly since: string };

export type AssessmentRow = { readonly readAt: string; readonly assessment?: Assessment };

/** `person erase` deletes whole rows from these tables, and only the address from others. */
export default [PATCH_NOTICES, PATCH_RECEIPTS, PATCH_OWNERS] satisfies PersonalTables;
