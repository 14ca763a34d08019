/** The stored status of an owner: their servers with findings, and why a due notice is held. */

import { joinClauses } from '../../../common/text/sentence.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type Remedy, remediesForShown } from '../findings/remedy.ts';
import type { Hold, NoticeDecision, ServerWithOwner } from '../notices/notice-types.ts';

/** What is stored about a server. */
export type OwnedServer = {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  readonly image?: string;
  /** The time of its last report, if the latest poll has one. */
  readonly reportedAt?: string;
  /** What its owner has to do about the findings of the latest poll, which only a poll can tell. */
  readonly remedies?: readonly Remedy[];
};

export type OwnerStatus = {
  readonly email: string;
  readonly name?: string;
  readonly by: Owner['by'];
  /** Servers with findings. */
  readonly servers: readonly OwnedServer[];
  /** Why a due notice is not sent; absent if none is due or it was sent. */
  readonly held?: { readonly verdict: string; readonly why: string };
  /** When the status last changed, and by which run. */
  readonly at: string;
  readonly run: string;
};

/** Verdicts by hold; the others need none, as the log of notices explains them. */
const HOLD_VERDICTS: Readonly<Partial<Record<Hold, string>>> = {
  'not shown': 'not told',
  contradictory: 'not told',
  answered: 'not told',
  pilot: 'not told',
  digest: 'told later',
  'quiet hours': 'told later',
  bounced: 'not reached',
  undelivered: 'not reached',
  'too many': 'told later',
  'too new': 'told later',
  'needs scan': 'told later',
  broken: 'not told',
};

/** The status after a decision about one owner. `acting`: false in a dry run. */
export function ownerStatusAfter(
  decision: NoticeDecision,
  owned: readonly ServerWithOwner[],
  { acting, now, run }: { readonly acting: boolean; readonly now: Date; readonly run: string },
): OwnerStatus {
  const { to } = decision;
  const held = heldBy(decision, acting);
  return {
    email: to.email,
    ...(to.name !== undefined && { name: to.name }),
    by: to.by,
    servers: owned.map(storedServer),
    ...(held && { held }),
    at: now.toISOString(),
    run,
  };
}

function heldBy(decision: NoticeDecision, acting: boolean): OwnerStatus['held'] {
  const { why } = decision;
  if (!('hold' in decision))
    return acting
      ? undefined
      : {
          verdict: 'not told',
          why: joinClauses('a notice is due, but a dry run or a test does not send it', why),
        };
  const verdict = HOLD_VERDICTS[decision.hold];
  return verdict === undefined ? undefined : { verdict, why };
}

function storedServer({
  server: { id, name, projectId, image },
  evaluated: { report, findings },
}: ServerWithOwner): OwnedServer {
  const reportedAt = report?.scanFailed ? undefined : report?.lastReport;
  const remedies = remediesForShown(
    findings.filter(({ shown }) => shown !== undefined),
    report,
  );
  return { id, name, projectId, image, reportedAt, remedies: remedies.length > 0 ? remedies : undefined };
}

/** Rows that differ from the stored ones; null: to be deleted. Without a new status, only an owner's servers change. */
export function changedOwnerStatuses(
  known: ReadonlyMap<string, OwnerStatus>,
  statuses: readonly OwnerStatus[],
  ownedBy: ReadonlyMap<string, readonly ServerWithOwner[]>,
): Map<string, OwnerStatus | null> {
  const rows = new Map<string, OwnerStatus | null>(statuses.map((status) => [mailKey(status.email), status]));
  for (const [key, before] of known) {
    const status = rows.get(key);
    const polled = status?.servers ?? ownedBy.get(key)?.map(storedServer);
    const servers = polled && withEarlierRemedies(polled, before);
    if (status && !isSameStatus(before, status)) rows.set(key, { ...status, servers: servers! });
    else if (JSON.stringify(servers) === JSON.stringify(before.servers)) rows.delete(key);
    else rows.set(key, servers ? { ...before, servers } : null);
  }
  return rows;
}

/** A poll that shows no finding of a server, such as that of another feed, says nothing about what is left to do. */
function withEarlierRemedies(servers: readonly OwnedServer[], before: OwnerStatus): OwnedServer[] {
  const earlier = new Map(before.servers.map(({ id, remedies }) => [id, remedies]));
  return servers.map((server) => ({ ...server, remedies: server.remedies ?? earlier.get(server.id) }));
}

/** A new report of a server does not change the status. */
function isSameStatus(a: OwnerStatus, b: OwnerStatus): boolean {
  const [first, second] = [a, b].map((status) =>
    JSON.stringify({ ...status, servers: status.servers.map(({ id }) => id), at: '', run: '' }),
  );
  return first === second;
}
