/** Polls the feed, evaluates every server, and stores the changed rows. */

import { plainName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { parseInstants } from '../../../common/time/instant.ts';
import { BREAKERS, type BreakerRecord } from '../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { recordSignOfLife } from '../../../core/steps/signs-of-life.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { HYPERVISOR_FINDINGS, type HypervisorFindings } from '../../openstack/fleet/hypervisor-findings.ts';
import { readMismatches, referencesOfArmed } from '../../openstack/fleet/unmatched-settings.ts';
import { evaluatePoll } from '../findings/evaluate-poll.ts';
import {
  type FeedShrinkage,
  type Histories,
  historyInterner,
  type PollEvaluation,
  type ServerHistory,
} from '../findings/finding-history.ts';
import { beginPeriods } from '../findings/owner-periods.ts';
import { afterDelivery } from '../notices/notice-delivery.ts';
import { noticeRowInterner } from '../notices/notice-log.ts';
import { type Exemption, withoutExpired } from '../policy/exemptions.ts';
import { workingTimeOf } from '../policy/policy.ts';
import { referencesOfOptions } from '../policy/policy-references.ts';
import { hostName } from '../polls/feed-match.ts';
import { findHypervisors } from '../polls/hypervisor-hosts.ts';
import { NO_HOSTS, type Poll, type ReportedHost } from '../polls/patch-feed.ts';
import { adoptFindings } from '../polls/removed-feeds.ts';
import { breakerFor, feedBreaker, newestReportIn } from '../polls/shrunken-feed.ts';
import { watchedFeed } from '../polls/watched-feed.ts';
import { latestTime } from '../reports/report-times.ts';
import { PATCH_CASES, PATCH_FEEDS, PATCH_NOTICES, PATCH_RECEIPTS, PATCH_REPORTS } from '../tables.ts';
import type { PatchSettings } from './patch-options.ts';
import { readRisk } from './read-risk.ts';
import { recordExemptions } from './record-exemptions.ts';
import { type PendingRecords, prepareRecords, writeRecords } from './record-findings.ts';
import { runCooperatively } from './run-cooperatively.ts';
import { readOtherSiteRules } from './site-rules.ts';

type Ctx = Context<PatchSettings>;

/** A poll and its evaluation, kept in memory of the process. */
export interface PollSnapshot {
  readonly poll: Omit<Poll, 'hosts'>;
  /** The time of the latest scan, if the feed has times. */
  readonly scannedAt: string | undefined;
  readonly servers: ReadonlyMap<string, Server>;
  readonly evaluation: Omit<PollEvaluation, 'next'>;
  readonly onHypervisors: HypervisorFindings;
  /** See `ComplianceDay`. */
  readonly reportingStrangers: readonly string[];
  /** What is wrong with the sources that deadlines depend on. */
  readonly riskWarnings: readonly string[];
  /** See `PollSummary`. */
  readonly accepted: boolean;
  /** The policy's time zone, else the site's. */
  readonly zone: string;
  /** Open if the list is suspicious. */
  readonly breaker: BreakerRecord | undefined;
  /** Rows still to be written; null: to be deleted. */
  readonly historiesToWrite: Map<string, ServerHistory | null>;
  /** Written together with the row of their server. */
  readonly records: PendingRecords;
}

/** Summary of a poll in the journal. */
export type PollSummary = {
  readonly takenAt: string;
  readonly complete: boolean;
  /** An operator has confirmed a list that had shrunk. */
  readonly accepted?: true;
  readonly warnings: readonly string[];
  readonly servers: number;
  readonly hosts: number;
  readonly open: number;
  /** Number of changed rows. */
  readonly rows: number;
};

/** Rows written per step, so that the Redis script stays short. */
const ROWS_AT_ONCE = 5000;
const MAX_WARNINGS = 20;
const MAX_WARNING_LENGTH = 300;

/** The poll of this process for the run. */
export interface PollCache {
  /** Polls on the first call, within the calling step; later calls return the same result. */
  see(scope: StepScope, firstPoll?: PollSummary): Promise<PollSnapshot>;
  /** Undefined before the first call of `see`. */
  readonly seen: PollSnapshot | undefined;
}

/**
 * A poll is too large for the journal, so a process that resumes the run polls again. It keeps the time of the first
 * poll, so that the two count as one.
 */
export function createPollCache(ctx: Ctx): PollCache {
  let seen: PollSnapshot | undefined;
  return {
    async see(scope, firstPoll) {
      seen ??= await pollAndEvaluate(ctx, scope, firstPoll);
      return seen;
    },
    get seen() {
      return seen;
    },
  };
}

/**
 * Polls the feed and evaluates every server; changed rows are written in separate steps. Fails without writing
 * anything if the feed is broken.
 */
export async function evaluateServers(ctx: Ctx, polls: PollCache): Promise<PollSummary> {
  const label = 'Read the feed and evaluate the servers';
  const pollSummary = await ctx.step('look', { effect: 'read', label }, async (scope) => {
    const snapshot = await polls.see(scope);
    await updateFeedBreaker(scope, snapshot);
    await storeBaseline(scope, snapshot);
    await storeHypervisorFindings(scope, snapshot);
    await storeSignOfLife(scope, snapshot);
    await storeDeleted(scope, snapshot);
    return summarizePoll(snapshot);
  });
  let rowsLeft = pollSummary.rows;
  for (let batch = 1; rowsLeft > 0; batch += 1) {
    let writtenIds: readonly string[] = [];
    const options = { effect: 'read', label: 'Store the findings' } as const;
    rowsLeft = await ctx.step(`remember ${batch}`, options, async (scope) => {
      const snapshot = await polls.see(scope, pollSummary);
      writtenIds = writeRows(scope, snapshot, ROWS_AT_ONCE);
      return snapshot.historiesToWrite.size - writtenIds.length;
    });
    // Rows count as written only once the step has succeeded. A step that is answered from the journal writes none.
    for (const id of writtenIds) polls.seen?.historiesToWrite.delete(id);
  }
  return pollSummary;
}

/** Writes up to `limit` rows when the step ends, and returns their server ids. */
export function writeRows(
  scope: StepScope,
  { historiesToWrite, records }: PollSnapshot,
  limit: number,
): string[] {
  const { table } = scope;
  const batch = [...historiesToWrite].slice(0, limit);
  for (const [id, row] of batch)
    if (row === null) table(PATCH_CASES).delete(id);
    else table(PATCH_CASES).set(id, row);
  const ids = batch.map(([id]) => id);
  writeRecords(scope, records, ids);
  return ids;
}

async function pollAndEvaluate(
  ctx: Ctx,
  scope: StepScope,
  firstPoll: PollSummary | undefined,
): Promise<PollSnapshot> {
  const { feed, doubtAt } = ctx.options;
  const rows = await scope.table(PATCH_CASES).all(historyInterner());
  const begun = await readBegunPeriods(scope, rows);
  const histories = adoptFindings(feed, new Map([...rows, ...begun]), (name) => hasFeed(ctx, name));
  const baseline = await scope.table(PATCH_FEEDS).get(feed);
  const request = {
    open: openAdvisories(histories, feed),
    checkpoint: baseline?.checkpoint,
    listedClean: baseline?.listsClean,
  };
  const { hosts, ...polled } = await ctx.feed(feed).poll(scope.signal, request);
  const pollFacts = { ...polled, takenAt: firstPoll?.takenAt ?? polled.takenAt };
  const servers = await ctx.cloud.allServers();
  const { risk, warnings: riskWarnings } = await readRisk(ctx, scope, hosts);
  const exemptions = await recordExemptions(ctx, scope);
  const zone = ctx.zone ?? 'UTC';
  const now = scope.now();
  const policy = withoutExpired(ctx.options.policy, { now, zone });
  const accepted = firstPoll === undefined ? await isAccepted(scope, feed) : firstPoll.accepted === true;
  const lastReport = await scope.table(PATCH_REPORTS).get(feed);
  const input = {
    poll: { ...pollFacts, hosts },
    servers,
    policy,
    siteRules: readOtherSiteRules(ctx),
    exemptions,
    baseline,
    projectNames: await readProjectNames(ctx, [...policy.exemptions, ...exemptions], servers),
    risk,
    zone,
    now,
    doubt: accepted ? undefined : doubtAt,
    reportedAt: lastReport?.takenAt,
  };
  const { next: changed, ...evaluation } = await runCooperatively(scope, evaluatePoll(histories, input));
  const next = new Map([...begun, ...changed]);
  const { doubted } = evaluation;
  // `nobody` names the hosts of the feed that match no server. They may be hypervisors.
  const hypervisors = evaluation.nobody.length === 0 ? [] : await ctx.cloud.hypervisorNames();
  const hypervisorMatches = findHypervisors(hosts, evaluation.nobody, hypervisors);
  const references = [...referencesOfArmed(ctx.armed), ...referencesOfOptions(ctx.options)];
  const mismatches = await readMismatches(ctx.cloud, references);
  const warnings = [
    ...(hosts.length === 0 ? [NO_HOSTS] : []),
    ...mismatches.map(({ text }) => text),
    ...pollFacts.warnings,
    ...evaluation.warnings,
  ];
  const poll = { ...pollFacts, warnings, complete: pollFacts.complete && doubted === undefined };
  const scannedAt = newestReportIn(input.poll);
  return {
    poll,
    scannedAt,
    riskWarnings,
    accepted,
    breaker: doubted && (await openBreaker(scope, feed, doubted)),
    servers: new Map(servers.map((server) => [server.id, server])),
    evaluation: { ...evaluation, nobody: hypervisorMatches.unmatched },
    onHypervisors: hypervisorMatches.findings,
    reportingStrangers: stillReporting(hypervisorMatches.unmatched, hosts, scannedAt),
    zone: workingTimeOf(policy, zone).zone,
    ...(await prepareRecords(ctx, scope, { input, before: histories, evaluation: { ...evaluation, next } })),
  };
}

async function readBegunPeriods({ table, now }: StepScope, rows: Histories): Promise<Histories> {
  const stored = await table(PATCH_NOTICES).all(noticeRowInterner());
  const { log } = afterDelivery(stored, await table(PATCH_RECEIPTS).all(), now());
  const share = historyInterner();
  return new Map(
    beginPeriods(rows, log)
      .entries()
      .map(([id, row]) => [id, share(row)]),
  );
}

/** Those of the names whose hosts have reported within a day of the latest scan. */
function stillReporting(
  names: readonly string[],
  hosts: Poll['hosts'],
  scannedAt: string | undefined,
): readonly string[] {
  if (names.length === 0 || scannedAt === undefined) return names;
  const isSilent = ({ lastReport = scannedAt }: ReportedHost) =>
    Date.parse(scannedAt) - Date.parse(lastReport) >= DAY_MS;
  const reporting = new Set(hosts.filter((host) => !isSilent(host)).map(hostName));
  return names.filter((name) => reporting.has(name));
}

function openAdvisories(rows: Histories, feed: string): Set<string> {
  const open = rows
    .values()
    .flatMap(({ cases }) => cases.filter(({ seenBy, counted }) => !counted && seenBy.includes(feed)));
  return new Set(open.map(({ id }) => id));
}

/** Asks the cloud only if an exemption names a project by something other than its id. */
async function readProjectNames(
  { cloud }: Ctx,
  exemptions: readonly Exemption[],
  servers: readonly Server[],
) {
  const ids = new Set(servers.map(({ projectId }) => projectId));
  const isNeeded = exemptions.some(({ project }) => project !== undefined && !ids.has(project));
  return isNeeded ? await cloud.projectNames([...ids]) : {};
}

async function storeBaseline(
  { table }: StepScope,
  { poll, evaluation: { baseline } }: PollSnapshot,
): Promise<void> {
  if (baseline === undefined) return;
  const stored = await table(PATCH_FEEDS).get(poll.feed);
  if (JSON.stringify(stored) !== JSON.stringify(baseline)) table(PATCH_FEEDS).set(poll.feed, baseline);
}

/** A list without times says nothing about its age. */
async function storeSignOfLife(scope: StepScope, snapshot: PollSnapshot): Promise<void> {
  const { poll, scannedAt } = snapshot;
  const at = latestTime([scannedAt, poll.taggedAt]);
  if (at === undefined && summarizePoll(snapshot).hosts > 0) return;
  await recordSignOfLife(scope, watchedFeed(poll.feed), at === undefined ? undefined : Date.parse(at));
}

/** The row of a deleted server goes at once, so the next report to operators learns of it here. */
async function storeDeleted({ table }: StepScope, { poll, records }: PollSnapshot): Promise<void> {
  const gone = [...records.closed.values()].filter(({ findings }) => findings[0]?.outcome === 'deleted');
  const lastReport = gone.length === 0 ? undefined : await table(PATCH_REPORTS).get(poll.feed);
  if (lastReport === undefined) return;
  const deleted = { ...lastReport.deleted, ...Object.fromEntries(gone.map(({ id, name }) => [id, name])) };
  table(PATCH_REPORTS).set(poll.feed, { ...lastReport, deleted });
}

/** An incomplete list adds findings and removes none. */
async function storeHypervisorFindings(
  { table }: StepScope,
  { poll, onHypervisors }: PollSnapshot,
): Promise<void> {
  const stored = (await table(HYPERVISOR_FINDINGS).get(poll.feed)) ?? {};
  const findings = poll.complete ? onHypervisors : { ...stored, ...onHypervisors };
  if (JSON.stringify(findings) !== JSON.stringify(stored))
    table(HYPERVISOR_FINDINGS).set(poll.feed, findings);
}

function hasFeed(ctx: Ctx, name: string): boolean {
  try {
    ctx.feed(name);
    return true;
  } catch {
    return false;
  }
}

/** Whether an operator has confirmed a list that had shrunk, by resetting the breaker of the feed. */
async function isAccepted({ table }: StepScope, feed: string): Promise<boolean> {
  return (await table(BREAKERS).get(feedBreaker(feed)))?.state === 'closed';
}

/** The breaker for a suspicious list; keeps the time when it first opened. */
async function openBreaker(
  { table, now }: StepScope,
  feed: string,
  doubted: FeedShrinkage,
): Promise<BreakerRecord> {
  const stored = await table(BREAKERS).get(feedBreaker(feed));
  return breakerFor(feed, doubted, stored?.state === 'open' ? new Date(stored.since) : now());
}

/** Stores the open breaker, and deletes it, open or closed, after the next complete list that is not suspicious. */
async function updateFeedBreaker({ table }: StepScope, snapshot: PollSnapshot): Promise<void> {
  const { poll } = snapshot;
  const breaker = snapshot.breaker && parseInstants(snapshot.breaker, { since: true });
  const name = feedBreaker(poll.feed);
  const stored = await table(BREAKERS).get(name);
  if (breaker !== undefined && JSON.stringify(stored) !== JSON.stringify(breaker))
    table(BREAKERS).set(name, breaker);
  if (breaker === undefined && poll.complete && stored !== undefined) table(BREAKERS).delete(name);
}

function summarizePoll({
  poll,
  accepted,
  evaluation: { counts },
  historiesToWrite,
}: PollSnapshot): PollSummary {
  const { matched, ambiguous, nobody } = counts.hosts;
  return {
    takenAt: poll.takenAt,
    complete: poll.complete,
    accepted: accepted ? true : undefined,
    warnings: poll.warnings.slice(0, MAX_WARNINGS).map((warning) => plainName(warning, MAX_WARNING_LENGTH)),
    servers: counts.servers,
    hosts: matched + ambiguous + nobody,
    open: counts.open,
    rows: historiesToWrite.size,
  };
}
