/** Determines the state of a server and the due dates of its findings from stored rows and the current poll. */
import type { Server } from '../../openstack/fleet/cloud.ts';
import { findingStateAt } from '../findings/finding-dates.ts';
import {
  awaitsNotice,
  type Counts,
  type EvaluatedFinding,
  type EvaluatedServer,
  isUrgent,
  type ServerHistory,
  type TrackedFinding,
  unknownSince,
} from '../findings/finding-history.ts';
import { type MatchedFinding, type PollContext, toIsoSeconds } from '../findings/finding-lifecycle.ts';
import { overdueTimesOf } from '../findings/overdue-times.ts';
import { type Exemption, type GrantLookup, grantsBy, withoutExpired } from '../policy/exemptions.ts';
import {
  type ComplianceState,
  type FindingKind,
  type Policy,
  STATES,
  workingTimeOf,
} from '../policy/policy.ts';
import { type CompiledRule, cachedDueDates, compileRules } from '../policy/policy-rules.ts';

/** State of a server by the kind of its worst finding, the worst first. */
const STATE_BY_KIND: readonly (readonly [FindingKind, ComplianceState])[] = [
  ['silence', 'not-reporting'],
  ['advisory', 'vulnerable'],
  ['updates', 'outdated'],
  ['reboot', 'reboot-pending'],
];

export interface FindingContext {
  /** The finding in the current poll, if any. */
  readonly shown?: MatchedFinding | undefined;
  readonly compiledRules: readonly CompiledRule[];
  readonly grantOf: GrantLookup;
}

type Today = Pick<PollContext, 'now' | 'dueOf'>;

/** The due date is never before the end of an exemption, even after it has ended. */
function evaluatedFinding(
  known: TrackedFinding,
  { shown, compiledRules, grantOf }: FindingContext,
  { now, dueOf }: Today,
): EvaluatedFinding {
  const {
    id,
    kind,
    since,
    worseAt,
    urgentAt,
    reopenedAt,
    renewedAt,
    resolvedAt,
    outcome = 'unlisted',
  } = known;
  const compiledRule = shown?.compiledRule ?? compiledRules.find(({ key }) => key === known.rule);
  const rule = compiledRule?.rule;
  const grant = grantOf(known, {
    isUrgent: rule === undefined ? known.hasUrgentRule === true : isUrgent({ rule }),
  });
  const whileUnresolved = grant?.stands ? 'exempt' : 'open';
  const granted = grant === undefined ? '' : toIsoSeconds(grant.endsAt);
  const due = granted > known.due ? granted : known.due;
  const isSimple = grant === undefined && known.settled === undefined && known.due >= (reopenedAt ?? since);
  const times = isSimple ? undefined : overdueTimesOf(known, { history: { cases: [] }, grantOf });
  const lateFrom = times !== undefined && times.due > due ? times.due : undefined;
  const missedDue = times?.overdue[0]?.due;
  const isWaiting = awaitsNotice(known) && resolvedAt === undefined;
  const dueIfNotified = isWaiting && compiledRule ? dueOf(toIsoSeconds(now), compiledRule) : due;
  return {
    id,
    kind,
    package: known.package,
    standing: resolvedAt === undefined ? whileUnresolved : 'resolved',
    since,
    due: dueIfNotified > due ? dueIfNotified : due,
    ...(isWaiting && { notNotified: { dueFromFirstSeen: due } }),
    ...(worseAt !== undefined && { worseAt }),
    ...(urgentAt !== undefined && { urgentAt }),
    ...(reopenedAt !== undefined && { reopenedAt }),
    ...(renewedAt !== undefined && { renewedAt }),
    ...(resolvedAt !== undefined && { resolvedAt, outcome }),
    ...(rule && { rule }),
    ...(shown && { shown: shown.finding }),
    ...(shown?.compiledRule.isExploited(id) && { exploited: true }),
    ...(grant?.stands && { exempt: grant.exemption, exemptUntil: granted }),
    ...(grant?.stands === false && { exemptionEndedAt: granted }),
    ...(missedDue !== undefined && missedDue < (lateFrom ?? due) && { missedDue }),
    ...(lateFrom !== undefined && { lateFrom }),
    ...(times && { overdue: times.overdue }),
    ...(unknownSince(known) !== undefined && { isUnknown: true }),
  };
}

/** Returns an evaluation function that shares one object for equal results, as many servers have the same findings. */
export function cachedEvaluation(
  compiledRules: readonly CompiledRule[],
  today: Today,
): (known: TrackedFinding, seen: Omit<FindingContext, 'compiledRules'>) => EvaluatedFinding {
  const evaluated = new Map<TrackedFinding, EvaluatedFinding[]>();
  return (known, { shown, grantOf }) => {
    const finding = evaluatedFinding(known, { shown, compiledRules, grantOf }, today);
    const alike = evaluated.get(known) ?? [];
    const same = alike.find((each) => isAlike(each, finding));
    if (same !== undefined) return same;
    evaluated.set(known, [...alike, finding]);
    return finding;
  };
}

/** Compares results for the same stored finding; the other fields follow from these. */
function isAlike(a: EvaluatedFinding, b: EvaluatedFinding): boolean {
  return (
    a.shown === b.shown &&
    a.rule === b.rule &&
    a.due === b.due &&
    a.standing === b.standing &&
    a.exempt === b.exempt &&
    a.exemptUntil === b.exemptUntil &&
    JSON.stringify(a.overdue) === JSON.stringify(b.overdue) &&
    a.lateFrom === b.lateFrom &&
    a.exemptionEndedAt === b.exemptionEndedAt
  );
}

/** Returns a function that evaluates the stored findings of a server without a poll; none of them is `shown`. */
export function rowEvaluator(about: {
  policy: Policy;
  exemptions: readonly Exemption[];
  zone: string;
  now: Date;
}): (row: ServerHistory, server: Pick<Server, 'id' | 'projectId' | 'image'>) => EvaluatedFinding[] {
  const { policy, exemptions, now } = about;
  const grantsOf = grantsBy([...withoutExpired(policy, about).exemptions, ...exemptions], {
    now,
    zone: policy.timezone ?? about.zone,
  });
  const compiledRules = compileRules(policy);
  const today = { now, dueOf: cachedDueDates(workingTimeOf(policy, about.zone)) };
  return (row, server) => {
    const grantOf = grantsOf(server, row.exemptAs);
    return row.cases.map((known) => evaluatedFinding(known, { compiledRules, grantOf }, today));
  };
}

/** The state of a server; exempt findings count. `unknown`: why the state is unknown if there are no findings. */
export function stateOf(findings: readonly EvaluatedFinding[], unknown: string | undefined): ComplianceState {
  const kinds = new Set(findings.filter(({ standing }) => standing !== 'resolved').map(({ kind }) => kind));
  const worst = STATE_BY_KIND.find(([kind]) => kinds.has(kind));
  return worst?.[1] ?? (unknown === undefined ? 'compliant' : 'unknown');
}

/** Counts servers by state, and findings. Changes count from the poll at `reportedAt`; see `EvaluationInput`. */
export function tally(servers: Iterable<EvaluatedServer>, now: Date, reportedAt = ''): Omit<Counts, 'hosts'> {
  const states = Object.fromEntries(STATES.map((state) => [state, 0])) as Record<ComplianceState, number>;
  const counts = { servers: 0, leftAlone: 0, open: 0, overdue: 0, exempt: 0, opened: 0, resolved: 0 };
  let withdrawn = 0;
  for (const { state, leftAlone, findings } of servers) {
    counts.servers += 1;
    states[state] += 1;
    if (leftAlone !== undefined) counts.leftAlone += 1;
    for (const finding of findings) {
      const { standing, since, reopenedAt, resolvedAt, outcome } = finding;
      if (standing === 'open') counts.open += 1;
      if (standing === 'open' && findingStateAt(finding, now) === 'overdue') counts.overdue += 1;
      if (standing === 'exempt') counts.exempt += 1;
      if (standing !== 'resolved' && (reopenedAt ?? since) > reportedAt) counts.opened += 1;
      if (resolvedAt === undefined || resolvedAt <= reportedAt) continue;
      if (outcome === 'withdrawn') withdrawn += 1;
      else counts.resolved += 1;
    }
  }
  return { states, ...counts, ...(withdrawn > 0 && { withdrawn }) };
}
