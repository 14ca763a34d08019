/** Decides which owners and project contacts get a patch notice now, and of which kind. */
import { type Cooperative, runToEnd } from '../../../common/cooperative.ts';
import { forecastShortfall, withoutHold, withTimeToAct } from './daily-limit.ts';
import { type NoticeClock, noticeClock } from './notice-clock.ts';
import { countOwnersMailedToday, decideOn } from './notice-decision.ts';
import {
  cachedNoticeFinding,
  type Draft,
  type DraftContext,
  ownerDraft,
  worstFirst,
} from './notice-draft.ts';
import { contactDrafts, contactRowNow, escalatedTo, pastDeadline } from './notice-escalation.ts';
import { isContactRow, isSpent, keptOf, NO_ROW, type NoticeRow, ownerRow } from './notice-log.ts';
import type { NoticeDecision, NoticeRound, PatchNotices, ServerWithOwner } from './notice-types.ts';

/** Owners drafted before yielding to the event loop. */
const BATCH_SIZE = 100;

/**
 * Decides for every owner, and for project contacts if the policy escalates to them. Deciding again with the
 * resulting rows sends nothing twice; deciding again with the previous rows gives the same mails with the same ids.
 */
export function decideNotices(round: NoticeRound): PatchNotices {
  return runToEnd(decideNoticesCooperatively(round));
}

/** As `decideNotices`, but yields between batches. */
export function* decideNoticesCooperatively(round: NoticeRound): Cooperative<PatchNotices> {
  const { log, policy } = round;
  const clock = noticeClock(policy, round.zone, round.now);
  const owned = withExtendedDeadlines(round, clock);
  const context: DraftContext = {
    ...round,
    owned,
    clock,
    polledAtMs: round.polledAt === undefined ? round.now.getTime() : Date.parse(round.polledAt),
    entryFor: cachedNoticeFinding(clock),
    evaluated: new Map(owned.map(({ evaluated }) => [evaluated.id, evaluated])),
  };
  const byOwner = Map.groupBy(owned, ({ owner }) => ownerRow(owner));
  const drafts: Draft[] = [];
  for (const [key, servers] of byOwner) {
    if (drafts.length % BATCH_SIZE === 0) yield;
    drafts.push(ownerDraft(key, servers, context));
  }
  const owners = decideOn(drafts, context);
  yield;
  const rows = new Map(owners.map(({ key, row }) => [key, row]));
  const rowOf = (key: string): NoticeRow => {
    const row = rows.get(key);
    return (row === undefined ? log.get(key) : row) ?? NO_ROW;
  };
  const contacts = decideOn(contactDrafts(rowOf, context), context);
  yield;
  const operators = policy.escalation.filter(({ to, propose }) => to.includes('operators') || propose);
  const readers = new Set([...log.keys(), ...rows.keys()]);
  const mailedToday = countOwnersMailedToday(
    Array.from(readers, (key) => [key, rowOf(key)] as const),
    clock,
  );
  return {
    ...inOneMail(owners, contacts),
    shortfall: forecastShortfall(drafts, owners, { limit: round.maxOwnersPerDay, mailedToday, clock }),
    operators: escalatedTo(operators, rowOf, context),
    overdue: pastDeadline('missed', rowOf, context),
    needsScan: pastDeadline('needs scan', rowOf, context),
    spent: spentRows(context, new Set([...owners, ...contacts].map(({ key }) => key))),
  };
}

function withExtendedDeadlines({ owned, log }: NoticeRound, clock: NoticeClock): ServerWithOwner[] {
  return owned.map((one) => {
    const { evaluated } = one;
    const row = log.get(ownerRow(one.owner));
    if (row === undefined) return one;
    const findings = evaluated.findings.map((finding) =>
      withTimeToAct(finding, { row, server: evaluated.id }, clock),
    );
    return findings.some(({ extendedTo }) => extendedTo)
      ? { ...one, evaluated: { ...evaluated, findings } }
      : one;
  });
}

/** A project contact who gets a notice about their own servers reads about those of others in the same mail. */
function inOneMail(
  owners: readonly NoticeDecision[],
  contacts: readonly NoticeDecision[],
): Pick<PatchNotices, 'owners' | 'contacts'> {
  const unmerged = new Map(contacts.map((contact) => [ownerRow(contact.to), contact]));
  const merged = owners.map((own): NoticeDecision => {
    const contact = unmerged.get(own.key);
    if (!('send' in own) || !contact?.row || !('send' in contact)) return own;
    unmerged.delete(own.key);
    const kind = own.send.kind === 'resolved' ? 'contact' : own.send.kind;
    const servers = [...own.send.servers, ...contact.send.servers].toSorted(worstFirst);
    return { ...own, send: { ...own.send, kind, servers }, contactRow: contact.row };
  });
  return { owners: merged, contacts: [...unmerged.values()] };
}

function spentRows(
  context: DraftContext,
  decided: ReadonlySet<string>,
): ReadonlyMap<string, NoticeRow | null> {
  const spent = new Map<string, NoticeRow | null>();
  for (const [key, row] of context.log) {
    if (decided.has(key)) continue;
    const ofOwner = context.partial
      ? row
      : keptOf(withoutHold(row), (server) => context.retried?.has(server) === true);
    const kept = isContactRow(key) ? contactRowNow(row, context) : ofOwner;
    if (isSpent(kept, context.clock.period)) spent.set(key, null);
    else if (kept !== row) spent.set(key, kept);
  }
  return spent;
}
