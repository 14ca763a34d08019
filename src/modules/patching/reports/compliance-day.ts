/** What a run of `patch-compliance` knows when it reports to operators, and what it stores for the next report. */

import { formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { BreakerRecord } from '../../../core/breakers/breakers.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { HypervisorFindings } from '../../openstack/fleet/hypervisor-findings.ts';
import type { PollEvaluation } from '../findings/finding-history.ts';
import type { NoticeRound, PatchNotices } from '../notices/notice-types.ts';
import type { ExemptionEnd } from '../policy/exemptions.ts';
import type { ComplianceState } from '../policy/policy.ts';
import type { Poll } from '../polls/patch-feed.ts';

/** The numbers of servers and findings at the time of a report. */
export type ComplianceTrend = {
  /** ISO 8601 in UTC. */
  readonly at: string;
  readonly servers: number;
  readonly states: Readonly<Record<ComplianceState, number>>;
  readonly open: number;
  readonly overdue: number;
  readonly exempt: number;
};

/** The last report to operators about a feed. */
export type ReportedPoll = {
  /** When the poll was taken, to the second. Absent if the first report is still owed. */
  readonly takenAt?: string;
  /** See `ComplianceMail`. */
  readonly needs?: readonly string[];
  /** When the report was made, and when the last one was that also repeated what was known. Without `at`, a report is owed. */
  readonly at?: string;
  readonly completeAt?: string;
  /** The names of the servers that have been deleted since then while they had findings, by id. */
  readonly deleted?: Readonly<Record<string, string>>;
};

export interface ComplianceDay {
  readonly run: string;
  /** False: no mail is sent. */
  readonly acting: boolean;
  readonly poll: Pick<Poll, 'feed' | 'takenAt' | 'warnings' | 'listsClean'>;
  /** The time of the latest scan, if the feed has times. */
  readonly scannedAt?: string | undefined;
  readonly riskWarnings: readonly string[];
  /** The open breaker because of which nothing counts as resolved, although the list is complete. */
  readonly doubted?: BreakerRecord & { readonly name: string };
  readonly evaluation: Pick<PollEvaluation, 'servers' | 'counts' | 'ambiguous' | 'nobody'>;
  readonly onHypervisors?: HypervisorFindings;
  /** By id. */
  readonly servers: ReadonlyMap<string, Pick<Server, 'name' | 'status'>>;
  /** Names by project id. */
  readonly projects: Readonly<Record<string, string>>;
  readonly round: Pick<NoticeRound, 'now' | 'zone' | 'owned' | 'unreachable' | 'undelivered'>;
  readonly notices: Omit<PatchNotices, 'spent'>;
  /** Servers with findings whose owner cannot be notified, and why. */
  readonly unowned: readonly { readonly id: string; readonly name: string; readonly why: string }[];
  /** Exemptions that end within a week. */
  readonly ending: readonly ExemptionEnd[];
  /** The ids of the replies whose findings are gone. */
  readonly endedRequests?: ReadonlySet<string>;
  /** Those of `evaluation.nobody` that still report. Pakiti lists a deleted server for ever. */
  readonly reportingStrangers: readonly string[];
  readonly lastReport: ReportedPoll | undefined;
}

const MAX_DELETED = 3;

export function trendOf({ round, evaluation }: Pick<ComplianceDay, 'round' | 'evaluation'>): ComplianceTrend {
  const { servers, states, open, overdue, exempt } = evaluation.counts;
  return { at: round.now.toISOString(), servers, states, open, overdue, exempt };
}

/** A clause, or nothing if no server with findings has been deleted since that report. */
export function describeDeleted(lastReport: ReportedPoll | undefined): string[] {
  const names = Object.values(lastReport?.deleted ?? {}).map((name) => plainName(name));
  if (names.length > MAX_DELETED) return [`${names.length} servers with findings were deleted`];
  return names.length === 0
    ? []
    : [`${formatList(names.toSorted(byName))} ${names.length === 1 ? 'was' : 'were'} deleted`];
}

/** Whole days. */
function daysSince(instant: string, now: Date): number {
  return Math.floor((now.getTime() - Date.parse(instant)) / DAY_MS);
}

export function formatAge(instant: string, now: Date): string {
  const days = daysSince(instant, now);
  if (days < 1) return 'less than a day ago';
  return days === 1 ? 'a day ago' : `${days} days ago`;
}

export function serverPath(id: string): string {
  return withQuery('/why', { subject: `server ${id}` });
}
