/** Mails about replies: operators hear of each reply once, and owners of each decision once. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { asksForException, needsDecision, type OwnerReply } from '../replies.ts';
import { decidedRepliesMail, newRepliesMail } from '../reply-mails.ts';
import { OWNER_REPLIES, REPLIES_MAILED } from '../tables.ts';
import { sendServiceNotice } from './owner-mail.ts';

/** Replies that are new or newly decided. */
export async function unmailedReplies({ table }: StepScope): Promise<OwnerReply[]> {
  const mailed = await table(REPLIES_MAILED).all();
  const replies = await table(OWNER_REPLIES).all();
  return [...replies.values()].filter((reply) => mailed.get(reply.id) !== stageOf(reply));
}

/** The replies of which operators have not heard. The reply page mails a request for an exception itself. */
export async function newReplies(scope: StepScope): Promise<OwnerReply[]> {
  const unmailed = await unmailedReplies(scope);
  return unmailed.filter((reply) => reply.decision === undefined && !asksForException(reply, reply.at));
}

export function markAsMailed({ table }: StepScope, replies: readonly OwnerReply[]): void {
  for (const reply of replies) table(REPLIES_MAILED).set(reply.id, stageOf(reply));
}

/**
 * Mails decisions to owners, and new replies to operators if one of them needs a decision. Otherwise those are left to
 * the caller's next report. If `toOwners` is false, a later run mails the decisions. `ended` has the ids of requests
 * that are no longer wanted.
 */
export async function mailReplies(
  ctx: Context<unknown>,
  scope: StepScope,
  { toOwners, ended }: { readonly toOwners: boolean; readonly ended: ReadonlySet<string> },
): Promise<void> {
  const unmailed = await unmailedReplies(scope);
  const forOperators = (await newReplies(scope)).filter(({ id }) => !ended.has(id));
  if (ctx.operators.length > 0 && forOperators.some((reply) => needsDecision(reply, scope.now()))) {
    scope.mail('new replies', newRepliesMail(ctx, forOperators, scope.now()));
    markAsMailed(scope, forOperators);
  }
  const exceptions = unmailed.filter(
    (reply) => reply.decision === undefined && asksForException(reply, reply.at),
  );
  markAsMailed(scope, exceptions);
  const decided = unmailed.filter(({ decision }) => toOwners && decision !== undefined);
  await mailDecisions(ctx, scope, decided);
}

/** An owner whose exception from a restart was declined learns that from the next notice instead. */
export async function mailAcceptedExceptions(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  const unmailed = await unmailedReplies(scope);
  const accepted = unmailed.filter(
    ({ topic, decision }) => topic === 'reboot' && decision?.verdict === 'accepted',
  );
  await mailDecisions(ctx, scope, accepted);
}

async function mailDecisions(
  ctx: Context<unknown>,
  scope: StepScope,
  decided: readonly OwnerReply[],
): Promise<void> {
  for (const [to, repliesOfOwner] of Map.groupBy(decided, ({ from }) => from))
    await sendServiceNotice(ctx, scope, `decision to ${to}`, {
      to: [to],
      ...decidedRepliesMail(repliesOfOwner, ctx.zone ?? 'UTC'),
    });
  markAsMailed(scope, decided);
}

function stageOf({ decision }: OwnerReply): string {
  return decision?.verdict ?? 'received';
}
