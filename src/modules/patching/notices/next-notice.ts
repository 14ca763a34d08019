/** Predicts the next notice to an owner, and when it is sent if nothing changes. */
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { RepliesOf } from '../../openstack/owners/replies.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import type { Policy } from '../policy/policy.ts';
import type { OwnedServer, OwnerStatus } from '../reports/owner-status.ts';
import { type NoticeRow, ownerRow } from './notice-log.ts';
import type { NoticeDecision, NoticeRound, ServerWithOwner } from './notice-types.ts';
import { decideNotices } from './notices.ts';
import type { PatchNoticeData } from './patch-notice-data.ts';
import { noticeData } from './patch-notice-view.ts';

/** What is stored about an owner between polls. */
export interface RememberedOwner {
  readonly standing: OwnerStatus;
  /** The findings at a given time: exemptions end. */
  readonly findingsOf: (server: OwnedServer, now: Date) => readonly EvaluatedFinding[];
  readonly repliesOf?: RepliesOf;
  readonly notices?: NoticeRow | undefined;
  /** Why mail to them does not arrive. */
  readonly unreachable?: string | undefined;
  /** Why no mails are sent at all. */
  readonly broken?: string | undefined;
}

export interface NextNotice {
  /** Sent by the first run after this time. */
  readonly at: Date;
  readonly why: string;
  readonly facts: PatchNoticeData;
}

/** Limit on consecutive holds; more than two are rare. */
const MAX_HOLDS = 5;

/**
 * Assumes that every future report shows the same findings as the latest one. Only their ids and dates are stored, so
 * packages, operating systems, addresses, project names and contacts are left out. `askedAt`: when the feed was last
 * polled, ISO 8601 in UTC. `none`: why no notice is due.
 */
export function nextNotice(
  owner: RememberedOwner,
  about: { readonly policy: Policy; readonly zone: string; readonly now: Date; readonly askedAt: string },
): NextNotice | { readonly none: string } {
  // Decides as a run would. While the notice is held back, it skips to the end of that hold and decides again.
  let at = about.now;
  let why = 'the owner has no open findings';
  for (let holds = 0; holds < MAX_HOLDS; holds += 1) {
    const round = roundAt(at, owner, about);
    const [decision] = decideNotices(round).owners;
    if (decision === undefined) return { none: why };
    if ('send' in decision) {
      const facts = noticeData(round, { askedAt: about.askedAt })(decision.send);
      return { at, why: decision.why, facts };
    }
    if (holds === 0) why = decision.why;
    const next = afterHold(decision);
    if (next === undefined || next <= at) return { none: why };
    at = next;
  }
  return { none: why };
}

function afterHold(decision: NoticeDecision): Date | undefined {
  if ('until' in decision && decision.until !== undefined) return decision.until;
  return decision.nextAt === undefined ? undefined : new Date(decision.nextAt);
}

function roundAt(
  now: Date,
  { standing, findingsOf, repliesOf, notices, unreachable, broken }: RememberedOwner,
  { policy, zone }: { readonly policy: Policy; readonly zone: string },
): NoticeRound {
  const { email, name, by, servers } = standing;
  const owner = { email, by, ...(name !== undefined && { name }) };
  return {
    owned: servers.map((server): ServerWithOwner => {
      const findings = findingsOf(server, now).map(assumeShown);
      const replies = repliesOf?.(server.id, owner) ?? [];
      return { server, owner, replies, evaluated: { id: server.id, state: 'unknown', findings } };
    }),
    log: new Map(notices === undefined ? [] : [[ownerRow(owner), notices]]),
    policy,
    zone,
    now,
    contacts: {},
    unreachable: new Map(unreachable === undefined ? [] : [[mailKey(email), unreachable]]),
    maxOwnersPerDay: 1,
    ...(broken !== undefined && { broken }),
  };
}

function assumeShown(finding: EvaluatedFinding): EvaluatedFinding {
  return finding.standing === 'resolved' ? finding : { ...finding, shown: { id: finding.id, tags: [] } };
}
