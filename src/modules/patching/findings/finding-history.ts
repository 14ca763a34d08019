/** Types of the patch evaluation: findings stored from poll to poll, and their evaluation at one poll. */

import { interner } from '../../../common/intern.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { ExposureLookup } from '../policy/compute-exposure.ts';
import type { Exemption, ExemptNames } from '../policy/exemptions.ts';
import type { Exposure } from '../policy/exposure.ts';
import type { ComplianceState, FindingKind, Policy, Rule, RuleSet } from '../policy/policy.ts';
import type { VulnerabilityFacts } from '../policy/vulnerabilities.ts';
import type { FeedCheckpoint, Finding, Poll, ReportedHost } from '../polls/patch-feed.ts';

/**
 * Why a finding was closed.
 * - `fixed`: the packages of the server were examined again, and it was not found.
 * - `unlisted`: a trusted list of vulnerable servers no longer has it. Patched servers leave such a list, but so do
 *   those that were not examined, or that an administrator deletes from it.
 * - `withdrawn`: the feed or the policy no longer checks for it. The server may be as vulnerable as before.
 */
export type FindingOutcome = 'fixed' | 'unlisted' | 'withdrawn';

/** One finding on one server. Kept from when it is first seen until it can no longer reopen with its old due date. */
export type TrackedFinding = {
  /** The finding's id; unique on a server across feeds. */
  readonly id: string;
  readonly kind: FindingKind;
  /** See `packageToUpdate`. Absent if no feed has named one. */
  readonly package?: string;
  /** When a poll first showed it. All times here are ISO 8601 in UTC. */
  readonly since: string;
  /** The start of its grace period, if that is not `since`. */
  readonly start?: string;
  /** The key of the rule that set `due`. */
  readonly rule: string;
  /** Changes only when its owner's period begins, when another rule matches, and while the server is stopped. */
  readonly due: string;
  /** The time for which its due date has waited for the first notice. Until that ends, `due` binds nobody. */
  readonly unnotified?: UnnotifiedTime;
  /** Set once its owner has had a notice. A rule with `clockStart: firstNotice` counts from here. */
  readonly periodStart?: string;
  /** The notices that told its owner of the early end of an exemption, the earliest first. */
  readonly warnings?: readonly Warning[];
  /** Its rule has `critical: true`. Stored, because the policy may lose that rule. */
  readonly hasUrgentRule?: true;
  /** Set once a change would have altered its past: when it was overdue before then. */
  readonly settled?: { readonly at: string; readonly overdue: readonly OverdueTime[] };
  /** When a stricter rule first matched and made it due sooner. */
  readonly worseAt?: string;
  /** When a rule with `critical: true` took over from one without. */
  readonly urgentAt?: string;
  /** When it last came back after it was resolved. */
  readonly reopenedAt?: string;
  /** When it took the place of an earlier finding with its id. Notices from before then were about that one. */
  readonly renewedAt?: string;
  /** The due date, including exemptions, after which a scan still showed it. */
  readonly missedDue?: string;
  /** Feeds that still show it; empty once it is resolved. */
  readonly seenBy: readonly string[];
  /** By feed in `seenBy`: consecutive complete polls without it. */
  readonly missed?: Readonly<Record<string, MissedPolls>>;
  /** Derived from a count or a flag of the host: if that is missing, the finding is not resolved. */
  readonly counted?: true;
  /** Taken over from a feed that was removed, and not shown since: its successor may not check for it. */
  readonly adopted?: true;
  /** When it was closed, and why. */
  readonly resolvedAt?: string;
  readonly outcome?: FindingOutcome;
};

/** When a notice was written, and the deadline that it gave. */
export type Warning = { readonly at: string; readonly due: string };

export type UnnotifiedTime = { readonly from: string; readonly until?: string };

export function awaitsNotice({ unnotified }: TrackedFinding): boolean {
  return unnotified !== undefined && unnotified.until === undefined;
}

/** A stretch of time for which a finding is overdue, with the due date that is in force during it. */
export type OverdueTime = { readonly due: string; readonly from: string; readonly until?: string };

/** No feed shows the finding any more, whether or not it has been closed yet. */
export function isGone({ seenBy, missed }: TrackedFinding): boolean {
  return seenBy.every((feed) => (missed?.[feed]?.polls ?? 0) > 0);
}

/** When an untrusted list first lacked the finding, if no feed has shown it since. Nobody knows whether it is open. */
export function unknownSince({ seenBy, missed }: TrackedFinding): string | undefined {
  if (missed === undefined || seenBy.some((feed) => missed[feed] === undefined)) return undefined;
  return seenBy
    .flatMap((feed) => (missed[feed]!.polls === 0 ? missed[feed]!.at : []))
    .toSorted()
    .at(-1);
}

type MissedPolls = {
  /** 0 if only a list that is not yet confirmed lacks it. */
  readonly polls: number;
  /** When the last of them was taken. */
  readonly at: string;
  /** When the finding was first missing, if that was earlier. */
  readonly since?: string;
  /** Of a flag or a count: one of them has shown it cleared, and did not merely lack it. */
  readonly isFixed?: true;
};

/** The stored row of one server; deleted when empty. */
export type ServerHistory = {
  /** By id. */
  readonly cases: readonly TrackedFinding[];
  /** By feed that lists clean servers too: since when the server is missing there. */
  readonly silentSince?: Readonly<Record<string, string>>;
  /** By feed: the host name under which it was last listed. Kept while findings are open. */
  readonly listedAs?: Readonly<Record<string, string>>;
  /** By feed: the time of a report that the feed still lists although a newer one has replaced it. */
  readonly superseded?: Readonly<Record<string, string>>;
  /** The names by which exemptions refer to it. */
  readonly exemptAs?: ExemptNames;
  /** While the server is stopped: the poll up to which its due dates have been postponed. */
  readonly pausedAt?: string;
  /** While a reboot is pending: the newest kernel that the server was seen running. */
  readonly kernel?: string;
  /** While updates are pending: their number in the last report that had any. */
  readonly updates?: number;
};

/** What is stored of the last trusted list of a feed, to compare the next one with. */
export type FeedBaseline = {
  /** Number of all hosts, including those that match no server. */
  readonly hosts: number;
  readonly listsClean?: boolean;
  /** Names of its last hosts. */
  readonly tail: readonly string[];
  readonly newestReport?: string;
  /** Names of the hosts that matched no server. */
  readonly unmatched: readonly string[];
  /** By server id: hosts that may be this server under a new name. */
  readonly renamed: Readonly<Record<string, readonly string[]>>;
  readonly checkpoint?: FeedCheckpoint;
};

/** Returns a function that makes equal findings of all rows share one object. A cloud has hundreds of thousands. */
export function historyInterner(): (row: ServerHistory) => ServerHistory {
  const share = interner<TrackedFinding>();
  return ({ cases, ...rest }) => ({ cases: cases.map(share), ...rest });
}

/** By server id. */
export type Histories = ReadonlyMap<string, ServerHistory>;

/** When a list that shrank since the last poll is suspicious. */
export interface ShrinkageRule {
  /** The percentage applies to lists of at least this many servers. */
  readonly servers: number;
  /** Percentage that may disappear from one complete poll to the next. */
  readonly vanishedPercent: number;
}

/** How much a list shrank, counted in existing servers that the last complete poll listed. */
export interface FeedShrinkage {
  readonly before: number;
  /** Number of them that this poll lists, too. */
  readonly still: number;
  /** Set if the others are silent rather than missing: for how long they have not reported. */
  readonly silentMs?: number;
  /** Set if the list as a whole is suspicious; the numbers then count all its hosts. */
  readonly symptom?: 'empty' | 'short' | 'cut off' | 'older';
}

/** Input of an evaluation. */
export interface EvaluationInput {
  readonly poll: Poll;
  /** Every server of the cloud: rows of any other are deleted. */
  readonly servers: readonly Server[];
  readonly policy: Policy;
  /** The configured rules, if `policy` has others. Of the two that match a finding, the earlier deadline wins. */
  readonly siteRules?: RuleSet;
  /** In addition to those of the policy. Includes ended ones: the time that they granted still counts. */
  readonly exemptions?: readonly Exemption[];
  /** When a shrunken list is suspicious. Left out: never, or an operator has confirmed the list. */
  readonly doubt?: ShrinkageRule;
  readonly baseline?: FeedBaseline;
  /** By project id; needed for exemptions that name a project. */
  readonly projectNames?: Readonly<Record<string, string>>;
  /** When the last reported poll was taken, to the second: later findings count as new. Left out: all do. */
  readonly reportedAt?: string;
  /** What rules can match apart from the poll. Whatever is left out is unknown. */
  readonly risk?: VulnerabilityFacts & { readonly exposureOf?: ExposureLookup | undefined };
  /** The site's time zone, for a policy that names none. */
  readonly zone: string;
  readonly now: Date;
}

export interface EvaluatedFinding {
  readonly id: string;
  readonly kind: FindingKind;
  readonly package?: string;
  readonly standing: 'open' | 'exempt' | 'resolved';
  /** When it was first seen. All times here are ISO 8601 in UTC. */
  readonly since: string;
  /** The due date, including time that exemptions grant. */
  readonly due: string;
  /**
   * Set until its owner's period begins. `due` is then the date that a notice would give her now, and
   * `dueFromFirstSeen` only says how urgent that notice is.
   */
  readonly notNotified?: { readonly dueFromFirstSeen: string };
  /** The later deadline of an owner whom the daily limit has kept waiting. Set only while notices are decided. */
  readonly extendedTo?: string;
  readonly worseAt?: string;
  readonly urgentAt?: string;
  readonly reopenedAt?: string;
  readonly renewedAt?: string;
  readonly resolvedAt?: string;
  /** Why it was closed; set together with `resolvedAt`. */
  readonly outcome?: FindingOutcome;
  /** The rule that applies; absent if the policy no longer has it and no poll has matched another. */
  readonly rule?: Rule;
  /** As this poll shows it; absent if it does not, or if the server is stopped. Owners are asked only about findings that are shown. */
  readonly shown?: Finding;
  /** It is known to be exploited. Set only if it is `shown`. */
  readonly exploited?: true;
  /** The current exemption and its end; `due` may be later. */
  readonly exempt?: Exemption;
  readonly exemptUntil?: string;
  /** When its latest exemption ended. */
  readonly exemptionEndedAt?: string;
  /** An earlier due date that it has missed. Views get this and the following from `finding-dates.ts`. */
  readonly missedDue?: string;
  /** Later than `due`, because an exemption has ended early and its owner needs a warning. */
  readonly lateFrom?: string;
  /** When it is overdue. Absent if that is simply from `due` on. */
  readonly overdue?: readonly OverdueTime[];
  /** An untrusted list no longer has it. */
  readonly isUnknown?: true;
}

/** Only an urgent finding interrupts the pace of an owner's notices, or the time that she was granted. */
export function isUrgent({ rule }: Pick<EvaluatedFinding, 'rule'>): boolean {
  return rule?.critical === true;
}

/** The due date that orders and times first notices. Unlike `due`, it does not move while a notice is outstanding. */
export function steadyDue({ due, notNotified }: Pick<EvaluatedFinding, 'due' | 'notNotified'>): string {
  return notNotified?.dueFromFirstSeen ?? due;
}

export interface EvaluatedServer {
  readonly id: string;
  readonly state: ComplianceState;
  /** What this poll says about the server, apart from findings; absent if it is not listed. */
  readonly report?: Pick<
    ReportedHost,
    'hostname' | 'os' | 'kernel' | 'lastReport' | 'scanFailed' | 'unexamined'
  >;
  /** Absent if Neutron was not read. */
  readonly exposure?: Exposure;
  /** Why the server is not evaluated for now. */
  readonly leftAlone?: string;
  /** Nobody can log in to it, so its owner is asked nothing. */
  readonly stopped?: true;
  /** Why its state cannot be determined; only in state `unknown`. */
  readonly unknown?: string;
  readonly findings: readonly EvaluatedFinding[];
  /** Number of findings that have no deadline only because they have no fix. */
  readonly awaitingFix?: number;
  /** Number of findings that no rule matches, and whose rating is not understood. */
  readonly unrated?: number;
}

export interface PollEvaluation {
  /** Changed rows; null: to be deleted. */
  readonly next: ReadonlyMap<string, ServerHistory | null>;
  /** Every server, by id. */
  readonly servers: ReadonlyMap<string, EvaluatedServer>;
  readonly counts: Counts;
  /** Set if the list shrank suspiciously: this poll resolves nothing. */
  readonly doubted?: FeedShrinkage;
  /** The baseline for the next poll; absent if this list is incomplete or suspicious. */
  readonly baseline?: FeedBaseline;
  /** For operators: exemptions that apply to no server, and findings that owners are not asked about. */
  readonly warnings: readonly string[];
  /** Hosts that match several servers, for operators. */
  readonly ambiguous: readonly AmbiguousHost[];
  /** Names of hosts that match no server. */
  readonly nobody: readonly string[];
}

/** A host that matches several servers: its name, their ids, and what they have in common. */
export interface AmbiguousHost {
  readonly host: string;
  readonly candidates: readonly string[];
  readonly why: string;
}

export interface Counts {
  readonly servers: number;
  /** Adds up to `servers`. */
  readonly states: Readonly<Record<ComplianceState, number>>;
  /** Number of servers that are not evaluated. */
  readonly leftAlone: number;
  readonly open: number;
  /** Number of open findings past their due date. */
  readonly overdue: number;
  readonly exempt: number;
  /** Since the last report: findings opened or reopened, and findings resolved. */
  readonly opened: number;
  readonly resolved: number;
  /** Findings withdrawn since then, which do not count as resolved; absent if there are none. */
  readonly withdrawn?: number;
  readonly hosts: { readonly matched: number; readonly ambiguous: number; readonly nobody: number };
}
