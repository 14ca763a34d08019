/** The stored status of an owner: their servers with findings, and why a due notice is held. */

import { joinClauses } from '../../../common/text/sentence.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { Hold, NoticeDecision, ServerWithOwner } from '../notices/notice-types.ts';

/** What is stored about a server. */
export type OwnedServer = {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  readonly image?: string;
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
    servers: owned.map(({ server }) => storedServer(server)),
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

function storedServer({ id, name, projectId, image }: ServerWithOwner['server']): OwnedServer {
  return { id, name, projectId, ...(image !== undefined && { image }) };
}

/** Rows that differ from the stored ones; null: to be deleted. `partial`: missing owners are kept. */
export function changedOwnerStatuses(
  known: ReadonlyMap<string, OwnerStatus>,
  standings: readonly OwnerStatus[],
  { partial }: { readonly partial: boolean },
): Map<string, OwnerStatus | null> {
  const changed = new Map<string, OwnerStatus | null>();
  for (const standing of standings) {
    const before = known.get(mailKey(standing.email));
    if (before === undefined || !isSameStatus(before, standing))
      changed.set(mailKey(standing.email), standing);
  }
  const there = new Set(standings.map(({ email }) => mailKey(email)));
  if (!partial) for (const key of known.keys()) if (!there.has(key)) changed.set(key, null);
  return changed;
}

/** Equal apart from `at` and `run`. */
function isSameStatus(a: OwnerStatus, b: OwnerStatus): boolean {
  return JSON.stringify({ ...a, at: '', run: '' }) === JSON.stringify({ ...b, at: '', run: '' });
}
