/** Operator actions on the replies that owners give by link. */

import { z } from 'zod';
import { formatInstant } from '../../../common/format.ts';
import { plainName, serverName } from '../../../common/names.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { formatInstants } from '../../../common/time/instant.ts';
import { type ActionContext, defineAction, Why } from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import {
  ANSWERS,
  formatReply,
  formatServers,
  groupReplies,
  NO_OPERATOR,
  needsDecision,
  type OwnerReply,
} from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES, REPLY_INSTANTS } from '../../openstack/owners/tables.ts';
import { findEndedRequests } from '../notices/open-requests.ts';
import { exemptionKey } from '../policy/exempting.ts';
import { isOvertaken } from '../policy/exemptions.ts';
import { EXEMPTIONS, PATCH_CASES } from '../tables.ts';
import { exempt, listExemptions } from './exemptions.ts';

const ReplySchema = z
  .object({
    id: z.string(),
    at: Timestamp,
    from: z.string().describe('The mail address to which the reply link was sent'),
    askedAt: Timestamp,
    topic: z.enum(['patch', 'reboot']),
    server: z.object({
      id: z.string(),
      name: z.string(),
      deadline: Timestamp,
      findings: z.array(z.string()).optional(),
      run: z.string().optional(),
      restartAt: Timestamp.optional(),
    }),
    answer: z.enum(ANSWERS),
    time: Timestamp.optional().describe(
      'The time that the owner chose. For a `more-time` reply, it is the requested deadline. For a `may-stop` reply, it is the earliest time at which the server may be stopped',
    ),
    comment: z.string(),
    isDispute: z
      .literal(true)
      .optional()
      .describe(
        'Set if the owner has replied `fixed` for the second time, and the feed still reports the finding',
      ),
    summary: z.string().describe("The server owner's reply, written as a sentence"),
    needsDecision: z.boolean(),
    hasEnded: z
      .literal(true)
      .optional()
      .describe('Set if the request needs no decision because its findings are gone'),
    isWithdrawn: z
      .literal(true)
      .optional()
      .describe('Set if an operator has ended the time that was granted'),
    group: z
      .object({
        id: z
          .string()
          .describe(
            "The ID with which you can accept or decline the owner's replies for all of these servers at once",
          ),
        servers: z.int(),
        names: z.string(),
      })
      .optional()
      .describe(
        'The group of replies that this reply belongs to. Only set if the owner gave the same answer for several servers at once',
      ),
    decision: z
      .object({ verdict: z.enum(['accepted', 'declined']), by: z.string(), why: z.string(), at: Timestamp })
      .optional(),
  })
  .meta({ id: 'Reply', description: "An owner's reply about one server" });
export type ShownReply = RecordOf<typeof ReplySchema>;

const params = z.object({ id: z.string().min(1).max(100) });
/** A finding that operators agree to be wrong is exempt for this long. */
const WRONG_CHECK_DAYS = 90;
const OWNER_IS_TOLD = 'The next run of patch-compliance will notify the owner.';

export const LIST_REPLIES = defineAction({
  id: 'replies',
  route: [
    'GET',
    '/replies',
    'List replies from server owners, newest first, with replies that need a decision at the top',
  ],
  result: z.array(ReplySchema),
  run: (_, context) => listReplies(context),
  description:
    'Lists the replies that owners have sent through the links in patch notices and in requests to stop a server for a reboot.',
  print(replies, { config }) {
    if (replies.length === 0) {
      const hint =
        config.http.publicUrl === undefined ? ' To add reply links to mails, set http.publicUrl.' : '';
      return [`No owner has replied.${hint}`];
    }
    return [
      {
        columns: ['id', 'when', 'server', 'from', 'decision', 'answer'],
        rows: oncePerAnswer(replies).map(rowOf),
      },
    ];
  },
});

export const ACCEPT_REPLY = defineAction({
  id: 'acceptReply',
  history: 'It concerns the patching of servers, whose cases have their own history.',
  route: ['POST', '/replies/:id/accept', 'Accept a request for more time, or an offer to stop a server'],
  params,
  body: z
    .strictObject({
      why: z
        .string()
        .max(1000)
        .optional()
        .describe('The reason for your decision, which is shown to the server owner'),
    })
    .prefault({}),
  result: ReplySchema,
  async run({ id, why = '' }, context) {
    const servers = (await findReplies(id, context)).map(({ server }) => server);
    const { recheckOwners } = await import('../../openstack/clients/recheck-owners.ts');
    // This declines the replies of somebody who has left, so they are read again.
    await recheckOwners(context.engine, servers);
    const replies = await findReplies(id, context);
    const [reply] = replies;
    if (!needsDecision(reply, context.now))
      throw refusal(id, 'does not need a decision, or its date has already passed');
    if (reply.topic === 'patch' && reply.answer !== 'may-stop') await grantTime(replies, context);
    return decide(replies, { verdict: 'accepted', why }, context);
  },
  description:
    'Accepts a reply from a server owner. Accepting "more time" exempts the findings in the notice until the requested date, and also later findings of the same packages, unless they are urgent. Accepting a repeated "I have fixed it" exempts them for 90 days. Accepting "you may stop it" only records that you will stop the server yourself. Nightshift never stops a server because patches are missing inside it.',
  print({ topic, answer, server, time = '', group }, { zone }) {
    if (answer === 'fixed')
      return [
        `The disputed findings of ${group?.names ?? serverName(server)} are exempt for ${WRONG_CHECK_DAYS} days.`,
        OWNER_IS_TOLD,
      ];
    const when = formatInstant(new Date(time), zone);
    if (topic === 'reboot')
      return [
        `${group?.names ?? serverName(server)} will not be restarted before ${when}.`,
        'The next reboot campaign will notify the owner.',
      ];
    if (group !== undefined) {
      const outcome =
        answer === 'more-time'
          ? `now have until ${when}`
          : `may be stopped from ${when}; \`nightshift replies --json\` lists their IDs`;
      return [`${group.names} ${outcome}.`, OWNER_IS_TOLD];
    }
    return [
      answer === 'more-time'
        ? `${serverName(server)} now has until ${when}.`
        : `Accepted. From ${when}, stop ${server.name} with: ${asTyped(['openstack', 'server', 'stop', server.id])}`,
      OWNER_IS_TOLD,
    ];
  },
});

export const DECLINE_REPLY = defineAction({
  id: 'declineReply',
  history: 'It concerns the patching of servers, whose cases have their own history.',
  route: ['POST', '/replies/:id/decline', 'Decline a reply, so that the owner receives notices again'],
  params,
  body: z.strictObject({
    why: Why.describe('The reason for your decision, which is shown to the server owner'),
  }),
  result: ReplySchema,
  async run({ id, why }, context) {
    const replies = await findReplies(id, context);
    const [reply] = replies;
    if (reply.topic === 'reboot' && reply.answer !== 'not-mine' && !needsDecision(reply, context.now))
      throw refusal(id, 'is about stopping a server for a reboot, which only the owner can decide');
    return decide(replies, { verdict: 'declined', why }, context);
  },
  description:
    'Declines a reply to a patch notice, a request for an exception from an announced restart, or any "not my server" reply. The owner then receives notices about the server again.',
  print: (reply) =>
    reply.topic === 'reboot' && reply.answer === 'more-time'
      ? [
          `Declined. The next reboot campaign will send ${reply.from} your reason, with a new date for the restart of ${serversOf(reply)}.`,
        ]
      : [`Declined: ${reply.from} will receive notices about ${serversOf(reply)} again.`, OWNER_IS_TOLD],
});

export async function listReplies(context: ActionContext): Promise<ShownReply[]> {
  const replies = [...(await context.control.rows(OWNER_REPLIES)).values()];
  const ended = await readEndedRequests(replies, context);
  const withdrawn = await readWithdrawn(replies, context);
  const shown = toShownReplies(replies, context, ended).map((reply) =>
    withdrawn.has(reply.id) ? { ...reply, isWithdrawn: true as const } : reply,
  );
  return shown.toSorted(
    (a, b) => Number(b.needsDecision) - Number(a.needsDecision) || compareText(b.at, a.at),
  );
}

/** The IDs of the accepted requests whose exemptions were all ended early. */
async function readWithdrawn(
  replies: readonly OwnerReply[],
  { control }: ActionContext,
): Promise<Set<string>> {
  const granted = Map.groupBy(
    (await control.rows(EXEMPTIONS)).values(),
    ({ exemption: { server, grantedAt } }) => `${server} ${Date.parse(grantedAt ?? '')}`,
  );
  const isWithdrawn = ({ server, decision }: OwnerReply): boolean =>
    granted.get(`${server.id} ${decision?.at}`)?.every(({ ended }) => ended !== undefined) ?? false;
  return new Set(replies.filter(isWithdrawn).map(({ id }) => id));
}

function readEndedRequests(
  replies: readonly OwnerReply[],
  { control, now }: ActionContext,
): Promise<Set<string>> {
  return findEndedRequests(replies, (server) => control.row(PATCH_CASES, server), now);
}

/** An answer about several servers is listed once, under the id that decides for all of them. */
export function oncePerAnswer(replies: readonly ShownReply[]): ShownReply[] {
  const byId = Map.groupBy(replies, ({ id, group }) => group?.id ?? id);
  return Array.from(byId, ([id, [first]]) => ({ ...first!, id }));
}

function serversOf({ server, group }: ShownReply): string {
  return group?.names ?? serverName(server);
}

type Replies = readonly [OwnerReply, ...OwnerReply[]];

/**
 * The reply with this id, or those of this group that have not ended. Throws `RefusedError` if there is none, or it is
 * already decided. An accepted offer to stop can still be declined.
 */
async function findReplies(id: string, context: ActionContext): Promise<Replies> {
  const repliesById = await context.control.rows(OWNER_REPLIES);
  const [reply = repliesById.get(id), ...others] =
    groupReplies(repliesById.values()).find((group) => group.id === id)?.replies ?? [];
  if (reply === undefined)
    throw new RefusedError(`there is no reply ${id}; to list the replies, run: nightshift replies`);
  const isRevocable = reply.answer === 'may-stop' && reply.decision?.verdict === 'accepted';
  if (reply.decision && !isRevocable) throw refusal(id, `was already ${describeDecision(reply.decision)}`);
  const ended = await readEndedRequests([reply, ...others], context);
  const [first, ...rest] = [reply, ...others].filter((one) => !ended.has(one.id));
  if (first === undefined) throw refusal(id, 'needs no decision, because its findings are gone');
  return [first, ...rest];
}

function refusal(id: string, why: string): RefusedError {
  return new RefusedError(`reply ${id} ${why}; nothing was changed`);
}

/**
 * Exempts the findings that the owner was notified of, and shortens no exemption. More time is granted for their
 * packages, because one update will fix their later findings too. A check that is wrong says nothing about those.
 */
async function grantTime(replies: Replies, { control, by, now }: ActionContext): Promise<void> {
  const { time, isDispute } = replies[0];
  const until = new Date(time ?? now.getTime() + WRONG_CHECK_DAYS * DAY_MS);
  const reason = isDispute ? 'the owner has shown the check to be wrong' : 'requested by the owner';
  const exemptions = await listExemptions(control, now);
  const longer = new Map(
    exemptions.filter((exemption) => new Date(exemption.until) >= until).map((one) => [one.key, one]),
  );
  for (const { server } of replies) {
    const { cases = [] } = (await control.row(PATCH_CASES, server.id)) ?? {};
    for (const cve of server.findings ?? []) {
      const subject = { server: server.id, cve };
      const [finding, existing] = [cases.find(({ id }) => id === cve), longer.get(exemptionKey(subject))];
      if (existing !== undefined && !isOvertaken(existing, finding?.urgentAt)) continue;
      const marks = isDispute ? {} : { grantedAt: now.toISOString(), coversPackage: finding?.package };
      await exempt(control, { subject, until, reason, by, ...marks }, now);
    }
  }
}

async function decide(
  replies: Replies,
  { verdict, why }: Pick<NonNullable<OwnerReply['decision']>, 'verdict' | 'why'>,
  context: ActionContext,
): Promise<ShownReply> {
  const { control, by, now, zone } = context;
  const decided = replies.map(
    (reply): OwnerReply => ({ ...reply, decision: { verdict, by, why, at: now.getTime() } }),
  );
  await Promise.all(
    decided.map((value) => {
      const did = `${verdict} the reply "${formatReply(value, zone)}" about ${plainName(value.server.name)}`;
      return control.setRow({ table: OWNER_REPLIES, key: value.id, value }, { by, why, did });
    }),
  );
  return toShownReplies(decided, context)[0]!;
}

function toShownReplies(
  stored: readonly OwnerReply[],
  { now, zone }: ActionContext,
  ended: ReadonlySet<string> = new Set(),
) {
  return groupReplies(stored).flatMap(({ id, first, replies }) => {
    const open = replies.filter((reply) => !ended.has(reply.id));
    const named = open.length > 0 ? open : replies;
    const group = replies.length > 1 && {
      group: { id, servers: named.length, names: formatServers({ replies: named }) },
    };
    const shared = { summary: formatReply(first, zone), ...group };
    return replies.map((reply) => ({
      ...formatInstants(reply, REPLY_INSTANTS),
      ...shared,
      needsDecision: needsDecision(reply, now) && !ended.has(reply.id),
      ...(ended.has(reply.id) && { hasEnded: true as const }),
    }));
  });
}

/** What has become of a reply that needs no decision. */
export function describeReplyOutcome({ decision, hasEnded, isWithdrawn }: ShownReply): string | undefined {
  if (decision && isWithdrawn) return `${describeDecision(decision)}, and ended early`;
  if (hasEnded) return 'not needed, the findings are gone';
  return decision && describeDecision(decision);
}

/** An operator's reason is addressed to the owner, but only operators read that of Nightshift. */
function describeDecision({ verdict, by, why }: Omit<NonNullable<OwnerReply['decision']>, 'at'>): string {
  return by === NO_OPERATOR ? `${verdict}, because ${why}` : `${verdict} by ${by}`;
}

function rowOf(reply: ShownReply) {
  const { id, at, from, summary, comment, needsDecision } = reply;
  const decided = describeReplyOutcome(reply) ?? null;
  const answer = comment === '' ? summary : `${summary}: "${comment}"`;
  return [id, { at }, serversOf(reply), from, needsDecision ? 'needs a decision' : decided, answer];
}
