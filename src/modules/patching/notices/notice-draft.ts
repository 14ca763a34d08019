/** Drafts the notice to an owner: which servers and findings it lists, and what has changed since the last notice. */

import { formatCount } from '../../../common/format.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import {
  type EvaluatedFinding,
  type EvaluatedServer,
  isUrgent,
  steadyDue,
} from '../findings/finding-history.ts';
import { comesInTime } from './announced-restart.ts';
import type { NoticeClock } from './notice-clock.ts';
import { observedAt } from './notice-evidence.ts';
import {
  askedSince,
  findNoticeTimes,
  keptOf,
  NO_ROW,
  type NoticeKind,
  type NoticeRow,
  type NoticeTimes,
} from './notice-log.ts';
import { type PatchRequest, paceTriggers } from './notice-pace.ts';
import { answeredUntil } from './notice-replies.ts';
import { findNoticeTrigger, type NoticeTrigger, type QuietReason } from './notice-triggers.ts';
import type { Hold, NoticeFinding, NoticeRound, NoticeServer, ServerWithOwner } from './notice-types.ts';

/** The input of the decisions, with the clock and the evaluated servers by id. */
export interface DraftContext extends NoticeRound {
  readonly clock: NoticeClock;
  readonly polledAtMs: number;
  readonly evaluated: ReadonlyMap<string, EvaluatedServer>;
  /** Builds the entry with which a notice lists a finding. */
  readonly entryFor: ReturnType<typeof cachedNoticeFinding>;
}

export interface NoticeReason {
  readonly kind: NoticeKind;
  readonly critical: boolean;
  readonly finding: string;
  readonly server: string;
  /** Completes "CVE-2026-1234 on web-1 …". */
  readonly why: string;
}

/** A notice before it is decided whether it is sent. */
export interface Draft {
  readonly key: string;
  readonly to: Owner;
  /** The row in the log, if any. */
  readonly before: NoticeRow | undefined;
  /** The row without servers and findings that no longer exist. */
  readonly row: NoticeRow;
  readonly servers: readonly NoticeServer[];
  /** The reasons to send it. */
  readonly news: readonly NoticeReason[];
  /** The most urgent finding whose present deadline is new to the owner. */
  readonly warnsOf?: EvaluatedFinding | undefined;
  /** Why there is nothing to send if `news` is empty. */
  readonly idle: { readonly hold: Hold; readonly why: string };
  readonly nextAt?: number;
}

/** `owned`: all servers of one owner. */
export function ownerDraft(key: string, owned: readonly ServerWithOwner[], context: DraftContext): Draft {
  const before = context.log.get(key);
  const row = keptOf(before ?? NO_ROW, isStillTracked(owned, context));
  const inPilot = owned.filter(({ server }) => context.pilot?.has(server.projectId) ?? true);
  const drafts = inPilot.map((ownedServer) => draftServer(ownedServer, row, context));
  const servers = drafts.map(({ server }) => server);
  const triggers = drafts.flatMap((draft) => draft.triggers);
  const reasons = drafts.flatMap((draft) => draft.reasons);
  const nextAt = findNextNoticeTime(triggers);
  // Resolved findings get no mail of their own while an open finding will lead to one, because that mail lists them.
  // A finding that is waiting for a scan does not count, because the scan may never happen.
  // Servers outside the pilot have no triggers, so each of their open findings counts as a mail to come.
  const allOpen = owned.flatMap(({ evaluated }) =>
    evaluated.stopped ? [] : evaluated.findings.filter(({ standing }) => standing === 'open'),
  );
  const awaitingScanCount = countQuiet(triggers, 'needs scan');
  const isMailToCome = allOpen.length > awaitingScanCount;
  return {
    key,
    to: owned[0]!.owner,
    before,
    row,
    servers: servers.filter(({ open, resolved }) => open.length + resolved.length > 0).toSorted(worstFirst),
    news: isMailToCome ? reasons.filter(({ kind }) => kind !== 'resolved') : reasons,
    warnsOf: findMostUrgent(drafts.flatMap((draft) => draft.warnings)),
    idle: whyIdle(triggers, owned.length - inPilot.length),
    nextAt,
  };
}

/** Returns the server as the notice lists it, the trigger of each finding, and the reasons for a mail among those. */
function draftServer(owned: ServerWithOwner, row: NoticeRow, context: DraftContext) {
  const requests = owned.evaluated.findings.map((finding) => requestFor(finding, owned, row, context));
  const triggers = paceTriggers(requests, context.now);
  const reasons: NoticeReason[] = [];
  const open: NoticeFinding[] = [];
  const resolved: EvaluatedFinding[] = [];
  const warnings: EvaluatedFinding[] = [];
  for (const [n, { entry }] of requests.entries()) {
    const { finding } = entry;
    const trigger = triggers[n]!;
    if ('quiet' in trigger) {
      // Such a finding is no reason for a mail, but a mail that is sent anyway lists it.
      if (trigger.quiet === 'grace' || trigger.quiet === 'too new') open.push(entry);
      continue;
    }
    const { news: kind, why } = trigger;
    if (kind === 'resolved') resolved.push(finding);
    else open.push(entry);
    if (kind !== 'resolved' && entry.notifiedAt === context.clock.at) warnings.push(finding);
    const critical = isUrgent(finding) && kind !== 'resolved';
    reasons.push({ kind, critical, finding: finding.id, server: owned.server.name, why });
  }
  const server: NoticeServer = { ...owned, open: open.toSorted(byDue), resolved };
  return { server, triggers, reasons, warnings };
}

function requestFor(
  finding: EvaluatedFinding,
  owned: ServerWithOwner,
  row: NoticeRow,
  { clock, policy, polledAtMs, entryFor }: DraftContext,
): PatchRequest {
  const notified = findNoticeTimes(row, owned.server.id, finding);
  const observed = observedAt(finding, owned.evaluated, polledAtMs);
  const trigger = findNoticeTrigger(finding, notified, {
    policy,
    clock,
    observed,
    answeredUntil: answeredUntil(finding, owned),
  });
  const news = 'news' in trigger ? trigger.news : undefined;
  const entry = entryFor(finding, notified, news);
  // Nobody is reminded of a reboot that we are going to do for her.
  const isLeftToUs = finding.kind === 'reboot' && comesInTime(owned.restart, entry.askedBy);
  if (isLeftToUs && news === 'reminder')
    return {
      entry: entryFor(finding, notified, undefined),
      trigger: { quiet: 'grace', nextAt: owned.restart?.until },
      isAwaited: false,
    };
  const isAsked = 'news' in trigger ? news !== 'resolved' : ['grace', 'needs scan'].includes(trigger.quiet);
  return { entry, trigger, isAwaited: isAsked && notified !== undefined && !isLeftToUs };
}

/** An urgent finding counts before an earlier due date. */
function findMostUrgent(findings: readonly EvaluatedFinding[]): EvaluatedFinding | undefined {
  let worst: EvaluatedFinding | undefined;
  for (const finding of findings)
    if (
      worst === undefined ||
      (Number(isUrgent(worst)) - Number(isUrgent(finding)) ||
        compareText(steadyDue(finding), steadyDue(worst))) < 0
    )
      worst = finding;
  return worst;
}

/** Earliest due date first. */
export function byDue(a: NoticeFinding, b: NoticeFinding): number {
  return compareText(a.finding.due, b.finding.due) || compareText(a.finding.id, b.finding.id);
}

/** Servers by their earliest due date; those without open findings last. */
export function worstFirst(a: NoticeServer, b: NoticeServer): number {
  return (
    compareText(dueOf(a), dueOf(b)) || b.open.length - a.open.length || compareText(a.server.id, b.server.id)
  );
}

export function dueOf({ open: [first] }: NoticeServer): string {
  return first?.finding.due ?? '9999';
}

/** Tells whether a row entry is still needed: the owner has the server, and the finding is stored. */
function isStillTracked(owned: readonly ServerWithOwner[], { partial, retried }: NoticeRound) {
  const known = new Map(owned.map(({ evaluated }) => [evaluated.id, evaluated]));
  return (server: string, id: string): boolean => {
    const evaluated = known.get(server);
    // A partial round may lack servers that the owner still has. Dropping their entries would repeat their notices.
    if (evaluated === undefined) return partial === true || retried?.has(server) === true;
    // A server that was not evaluated lists no findings, although they may still be open.
    if (evaluated.leftAlone !== undefined) return true;
    return evaluated.findings.some((finding) => finding.id === id);
  };
}

/** Returns `noticeFindingFor` with a cache, so that equal findings of many servers share one object. */
export function cachedNoticeFinding(clock: NoticeClock) {
  const known = new Map<EvaluatedFinding, NoticeFinding[]>();
  return (
    finding: EvaluatedFinding,
    notified: NoticeTimes | undefined,
    news: NoticeFinding['news'] | undefined,
  ): NoticeFinding => {
    const alike = known.get(finding) ?? [];
    const notifiedAt = askedSince(notified, finding, clock.at);
    const same = alike.find((each) => each.notifiedAt === notifiedAt && each.news === news);
    if (same !== undefined) return same;
    const entry = { ...noticeFindingFor(finding, notified, clock), news };
    known.set(finding, [...alike, entry]);
    return entry;
  };
}

/** `notified`: when its owner was notified; undefined means now. */
export function noticeFindingFor(
  finding: EvaluatedFinding,
  notified: NoticeTimes | undefined,
  clock: NoticeClock,
): NoticeFinding {
  const notifiedAt = askedSince(notified, finding, clock.at);
  return {
    finding,
    askedBy: clock.askedBy(finding, notifiedAt),
    notifiedAt,
    overdue: finding.due <= clock.at,
  };
}

function countQuiet(triggers: readonly NoticeTrigger[], reason: QuietReason): number {
  return triggers.filter((one) => 'quiet' in one && one.quiet === reason).length;
}

function findNextNoticeTime(triggers: readonly NoticeTrigger[]): number | undefined {
  let first: number | undefined;
  for (const trigger of triggers)
    if ('nextAt' in trigger && trigger.nextAt && trigger.nextAt < (first ?? Infinity)) first = trigger.nextAt;
  return first;
}

/** Why an owner gets no notice, given the number of findings with that reason. The first reason that applies counts. */
const IDLE_REASONS: readonly (readonly [QuietReason & Hold, (count: number) => string])[] = [
  ['grace', (n) => `no reminder is due for ${formatCount(n, 'open finding')}`],
  [
    'needs scan',
    (n) => `the deadline of ${formatCount(n, 'finding')} has passed, but there has been no scan since`,
  ],
  ['too new', (n) => `automatic updates may still fix ${formatCount(n, 'new finding')}`],
  ['answered', (n) => `the owner has replied about ${formatCount(n, 'finding')}`],
  ['contradictory', (n) => `the feed names the installed version as the fix of ${formatCount(n, 'finding')}`],
  [
    'not shown',
    (n) => `the latest report does not show ${formatCount(n, 'open finding')} on a running server`,
  ],
  ['exempt', (n) => `${formatCount(n, 'finding is', 'findings are')} exempt`],
];

function whyIdle(triggers: readonly NoticeTrigger[], serversOutsidePilot: number): Draft['idle'] {
  for (const [hold, describe] of IDLE_REASONS) {
    const count = countQuiet(triggers, hold);
    if (count > 0) return { hold, why: describe(count) };
  }
  if (serversOutsidePilot > 0)
    return {
      hold: 'pilot',
      why: `${formatCount(serversOutsidePilot, 'server is', 'servers are')} outside the projects that the job is armed for`,
    };
  return { hold: 'nothing', why: 'the owner has no open findings' };
}
