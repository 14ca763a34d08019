/** Escalates findings to project contacts and operators after their owners have been warned. */

import type { Owner } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { isUrgent } from '../findings/finding-history.ts';
import type { EscalationStep } from '../policy/policy.ts';
import {
  byDue,
  type Draft,
  type DraftContext,
  type NoticeReason,
  noticeFindingFor,
  worstFirst,
} from './notice-draft.ts';
import { type DeadlineState, deadlineState, observedAt } from './notice-evidence.ts';
import {
  askedSince,
  contactRow,
  findNoticeTimes,
  keptOf,
  NO_ROW,
  type NoticeRow,
  ownerRow,
} from './notice-log.ts';
import { answeredUntil } from './notice-replies.ts';
import { isNotifiable } from './notice-triggers.ts';
import type {
  Escalated,
  NoticeFinding,
  NoticeServer,
  PastDeadline,
  ServerWithOwner,
} from './notice-types.ts';

/** The row of an owner after this run's decisions. */
export type RowOf = (key: string) => NoticeRow;

/** A finding that has reached an escalation step, and when. */
interface EscalatedFinding extends NoticeFinding {
  readonly steps: readonly EscalationStep[];
  /** When the first and the last of them took effect, milliseconds since 1970. */
  readonly since: number;
  readonly last: number;
}

interface EscalatedServer {
  readonly owned: ServerWithOwner;
  readonly findings: EscalatedFinding[];
}

/** Notices to project contacts that contain something new. */
export function contactDrafts(rowOf: RowOf, context: DraftContext): Draft[] {
  const steps = context.policy.escalation.filter(({ to }) => to.includes('projectContacts'));
  const readers = new Map<string, { to: Owner; escalated: EscalatedServer[] }>();
  for (const owned of context.owned) {
    const to = context.contacts[owned.server.projectId];
    if (to === undefined || mailKey(to.email) === mailKey(owned.owner.email)) continue;
    // A reply pauses the escalation to contacts, but never that to operators.
    const findings = findEscalated(owned, steps, { rowOf, context }).filter(
      ({ finding }) => answeredUntil(finding, owned) <= context.now.getTime(),
    );
    if (findings.length === 0) continue;
    const reader = readers.getOrInsertComputed(contactRow(to), () => ({ to, escalated: [] }));
    reader.escalated.push({ owned, findings });
  }
  return [...readers]
    .map(([key, { to, escalated }]) => contactDraft(key, to, escalated, context))
    .filter(({ news }) => news.length > 0);
}

function contactDraft(
  key: string,
  to: Owner,
  escalated: readonly EscalatedServer[],
  context: DraftContext,
): Draft {
  const before = context.log.get(key);
  const row = contactRowNow(before ?? NO_ROW, context);
  const news = escalated.flatMap(({ owned: { server }, findings }) =>
    paceSetters(findings).flatMap(({ finding, last }): NoticeReason[] => {
      const notified = findNoticeTimes(row, server.id, finding);
      if (notified !== undefined && Date.parse(notified.at) >= last) return [];
      const critical = isUrgent(finding);
      return [
        { kind: 'contact', critical, finding: finding.id, server: server.name, why: 'has been escalated' },
      ];
    }),
  );
  const servers = escalated.map(
    ({ owned, findings: open }): NoticeServer => ({ ...owned, open, resolved: [] }),
  );
  const idle = { hold: 'grace', why: 'the contact has already been notified' } as const;
  return { key, to, before, row, servers: servers.toSorted(worstFirst), news, idle };
}

/** A contact hears of the steps of a server's oldest request, and of its urgent findings. */
function paceSetters(findings: readonly EscalatedFinding[]): EscalatedFinding[] {
  const oldest = findings.reduce((first, one) => (one.since < first.since ? one : first));
  return findings.filter((one) => one === oldest || isUrgent(one.finding));
}

/** Servers that are escalated to operators; listed every day until resolved. */
export function escalatedTo(
  operatorSteps: readonly EscalationStep[],
  rowOf: RowOf,
  context: DraftContext,
): Escalated[] {
  return context.owned.flatMap((owned): Escalated[] => {
    const findings = findEscalated(owned, operatorSteps, { rowOf, context });
    if (findings.length === 0) return [];
    const since = Math.min(...findings.map((one) => one.since));
    const propose = [
      ...new Set(findings.flatMap(({ steps }) => steps.flatMap((step) => step.propose ?? []))),
    ];
    return [{ owned, findings, propose, since: new Date(since).toISOString() }];
  });
}

/** The servers whose owners were warned of a deadline that is now in this state. */
export function pastDeadline(
  state: Exclude<DeadlineState, 'ahead'>,
  rowOf: RowOf,
  { owned: all, clock, polledAtMs }: DraftContext,
): PastDeadline[] {
  return all.flatMap((owned) => {
    const row = rowOf(ownerRow(owned.owner));
    const findings = owned.evaluated.findings.flatMap((finding) => {
      if (finding.due > clock.at || !isNotifiable(finding)) return [];
      const notified = findNoticeTimes(row, owned.server.id, finding);
      const observed = observedAt(finding, owned.evaluated, polledAtMs);
      return deadlineState(finding, notified, { clock, observed }) === state
        ? noticeFindingFor(finding, notified, clock)
        : [];
    });
    return findings.length === 0 ? [] : [{ owned, findings: findings.toSorted(byDue) }];
  });
}

/**
 * The findings that the owner was notified of and that have reached one of the steps. Once the deadline has passed, a
 * finding counts only if a later scan still shows it.
 */
function findEscalated(
  { server, evaluated, owner }: ServerWithOwner,
  steps: readonly EscalationStep[],
  { rowOf, context }: { rowOf: RowOf; context: DraftContext },
): EscalatedFinding[] {
  if (steps.length === 0 || context.pilot?.has(server.projectId) === false) return [];
  const row = rowOf(ownerRow(owner));
  const { clock } = context;
  const found: EscalatedFinding[] = [];
  for (const finding of evaluated.findings) {
    const notified = findNoticeTimes(row, server.id, finding);
    if (notified === undefined || !isNotifiable(finding)) continue;
    const observed = observedAt(finding, evaluated, context.polledAtMs);
    if (deadlineState(finding, notified, { clock, observed }) === 'needs scan') continue;
    const momentOf = ({ at }: EscalationStep) =>
      clock.escalatesAt(at, finding, askedSince(notified, finding, clock.at));
    const reached = steps.filter((step) => momentOf(step) <= clock.now.getTime());
    if (reached.length === 0) continue;
    const moments = reached.map(momentOf);
    found.push({
      ...noticeFindingFor(finding, notified, clock),
      steps: reached,
      since: Math.min(...moments),
      last: Math.max(...moments),
    });
  }
  return found.toSorted(byDue);
}

/** The row without deleted servers and resolved findings. */
export function contactRowNow(row: NoticeRow, { evaluated, partial }: DraftContext): NoticeRow {
  return keptOf(row, (server, id) => {
    const found = evaluated.get(server);
    if (found === undefined) return partial === true;
    const isOpen = found.findings.some((finding) => finding.id === id && finding.standing !== 'resolved');
    return isOpen || found.leftAlone !== undefined;
  });
}
