/** Decides which notices are sent, from the evaluation and the log of notices. Decides once per process. */

import { BREAKERS, whyOpen } from '../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { REFUSALS } from '../../../core/mail/refusals.ts';
import { contributions } from '../../../core/module-api/contributions.ts';
import { ADDRESSES } from '../../openstack/owners/delivery-problems.ts';
import { readReplies } from '../../openstack/owners/steps/read-replies.ts';
import { readUnreachable } from '../../openstack/owners/steps/responsible-owners.ts';
import { retriedAddresses } from '../../openstack/owners/undeliverable-addresses.ts';
import { openMailBreaker, PATCH_NOTICES_BREAKER } from '../notices/mail-breaker.ts';
import { afterDelivery } from '../notices/notice-delivery.ts';
import { type NoticeRow, noticeRowInterner, ownerRow } from '../notices/notice-log.ts';
import type { NoticeDecision, NoticeRound, PatchNotices, ServerWithOwner } from '../notices/notice-types.ts';
import { decideNoticesCooperatively } from '../notices/notices.ts';
import { PATCH_MAILED, PATCH_NOTICES, PATCH_RECEIPTS } from '../tables.ts';
import type { PollCache, PollSnapshot, PollSummary } from './evaluate-servers.ts';
import { findRecipients, type Recipients } from './find-recipients.ts';
import type { PatchSettings } from './patch-options.ts';
import { runCooperatively } from './run-cooperatively.ts';

type Ctx = Context<PatchSettings>;
export type NoticeToSend = Extract<NoticeDecision, { send: unknown }>;

/** The decisions, and which of them are still to be carried out. */
export interface DecidedNotices {
  readonly snapshot: PollSnapshot;
  readonly recipients: Recipients;
  readonly round: NoticeRound;
  readonly notices: PatchNotices;
  /** Notices still to send: owners first, the most urgent of them first. */
  readonly queue: NoticeToSend[];
  /** All servers of each owner, by `ownerRow`. */
  readonly ownedBy: ReadonlyMap<string, readonly ServerWithOwner[]>;
  /** Changed rows of people who get no mail now; null: to be deleted. */
  readonly rows: Map<string, NoticeRow | null>;
}

/** The decisions of this process for the run. */
export interface DecisionCache {
  /** Decides on the first call, within the calling step; later calls return the same decisions. */
  decide(scope: StepScope): Promise<DecidedNotices>;
  /** Undefined before the first call of `decide`. */
  readonly decided: DecidedNotices | undefined;
}

export function createDecisionCache(ctx: Ctx, polls: PollCache, pollSummary: PollSummary): DecisionCache {
  let decided: DecidedNotices | undefined;
  return {
    async decide(scope) {
      decided ??= await decide(ctx, scope, await polls.see(scope, pollSummary));
      return decided;
    },
    get decided() {
      return decided;
    },
  };
}

async function decide(ctx: Ctx, scope: StepScope, snapshot: PollSnapshot): Promise<DecidedNotices> {
  const { policy, maxOwnersPerDay } = ctx.options;
  const unreachable = await readUnreachable(scope);
  const restarts = await Promise.all((await contributions('announcedRestarts')).map((read) => read(scope)));
  const recipients = await findRecipients(ctx, scope, snapshot, {
    repliesOf: await readReplies(scope),
    unreachable,
    restarts: new Map(restarts.flatMap((byServer) => [...byServer])),
  });
  const { owned, partial, contacts, pilot } = recipients;
  const broken = await whyNoMails(ctx, scope);
  const retried = retriedAddresses(await scope.table(ADDRESSES).all(), scope.now());
  const round: NoticeRound = {
    owned,
    partial: partial ? true : undefined,
    ...afterDelivery(
      await scope.table(PATCH_NOTICES).all(noticeRowInterner()),
      await scope.table(PATCH_RECEIPTS).all(),
      scope.now(),
    ),
    policy,
    zone: snapshot.zone,
    now: scope.now(),
    contacts,
    unreachable,
    retried: new Set(owned.flatMap(({ server, owner }) => (retried.has(ownerRow(owner)) ? server.id : []))),
    polledAt: snapshot.poll.takenAt,
    pilot,
    maxOwnersPerDay,
    isTest: ctx.options.to !== undefined,
    broken,
  };
  const notices = await runCooperatively(scope, decideNoticesCooperatively(round));
  const all = [...notices.owners, ...notices.contacts];
  const held = all.flatMap((one) =>
    'hold' in one && one.row !== undefined ? [[one.key, one.row] as const] : [],
  );
  return {
    snapshot,
    recipients,
    round,
    notices,
    queue: all.filter((one): one is NoticeToSend => 'send' in one),
    ownedBy: Map.groupBy([...owned, ...recipients.leftOut], ({ owner }) => ownerRow(owner)),
    rows: new Map([...held, ...notices.spent]),
  };
}

/** Why no mails may be sent; undefined if they may. Opens the breaker after too many bounces. */
export async function whyNoMails(ctx: Ctx, { table, now }: StepScope): Promise<string | undefined> {
  const known = await table(BREAKERS).get(PATCH_NOTICES_BREAKER);
  const open = openMailBreaker(
    {
      marks: (await table(ADDRESSES).all()).values(),
      refusals: (await table(REFUSALS).all()).values(),
      mailed: await table(PATCH_MAILED).all(),
      breaker: known,
      now: now(),
    },
    ctx.options.stopAt,
  );
  if (open === undefined) return undefined;
  if (open !== known) table(BREAKERS).set(PATCH_NOTICES_BREAKER, open);
  return whyOpen({ [PATCH_NOTICES_BREAKER]: open }, PATCH_NOTICES_BREAKER, ctx.zone ?? 'UTC');
}
