/** Mails about replies: operators hear of each reply once, and owners of each decision once. */
import type { Context, StepScope } from '../../../../core/context.ts';
import { asksForException, type OwnerReply } from '../replies.ts';
import { decidedRepliesMail, newRepliesMail } from '../reply-mails.ts';
import { OWNER_REPLIES, REPLIES_MAILED } from '../tables.ts';
import { sendServiceNotice } from './owner-mail.ts';

/** Replies that are new or newly decided. */
export async function unmailedReplies({ table }: StepScope): Promise<OwnerReply[]> {
  const mailed = await table(REPLIES_MAILED).all();
  const replies = await table(OWNER_REPLIES).all();
  return [...replies.values()].filter((reply) => mailed.get(reply.id) !== stageOf(reply));
}

/** Mails new replies to operators, and decisions to owners. If `toOwners` is false, a later run mails the decisions. */
export async function mailReplies(
  ctx: Context<unknown>,
  scope: StepScope,
  { toOwners }: { readonly toOwners: boolean },
): Promise<void> {
  const { operators } = ctx;
  const unmailed = await unmailedReplies(scope);
  const undecided = unmailed.filter(({ decision }) => decision === undefined);
  const decided = unmailed.filter(({ decision }) => toOwners && decision !== undefined);
  // The reply page has mailed the requests for an exception already.
  const forOperators = undecided.filter((reply) => !asksForException(reply, reply.at));
  if (forOperators.length > 0 && operators.length > 0)
    scope.mail('new replies', newRepliesMail(ctx, forOperators, scope.now()));
  for (const reply of undecided) scope.table(REPLIES_MAILED).set(reply.id, stageOf(reply));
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
  for (const reply of decided) scope.table(REPLIES_MAILED).set(reply.id, stageOf(reply));
}

function stageOf({ decision }: OwnerReply): string {
  return decision?.verdict ?? 'received';
}
