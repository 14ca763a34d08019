/** The notices and answers that count for questions about stopping servers. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { indexReplies, isDisowned } from '../../../../openstack/owners/replies.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_REPLIES } from '../../../../openstack/owners/tables.ts';
import { OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { stillCounts } from '../../owner-notices.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { findAnswer, type NoticeAndAnswer, noticeAsKnownToOwner, replyToQuestion } from '../consent.ts';

type ConsentLookup = (server: Server, run: string) => Promise<NoticeAndAnswer>;

/**
 * A reply counts only if it is from the server's current owner. A notice to somebody who replied "not my server" does
 * not count, so the project's contact is asked next. Keystone is queried only for servers with replies.
 */
export async function loadConsentLookup(
  ctx: Context<unknown>,
  { table, answer: readOperatorAnswer, now }: StepScope,
): Promise<ConsentLookup> {
  const notices = await table(OWNER_NOTICES).all();
  const replies = [...(await table(OWNER_REPLIES).all()).values()];
  const repliesOf = indexReplies(replies);
  const readReply = async (server: Server, run: string) => {
    const hasReplies = replies.some((reply) => reply.server.id === server.id);
    const owners = hasReplies ? await responsibleOwners(ctx, { table, now }, [server]) : {};
    return replyToQuestion(repliesOf(server.id, owners[server.id]), { run, now: now().getTime() });
  };

  const readNotice = async ({ id }: Server, run: string) => {
    const notice = notices.get(id);
    if (notice === undefined || !stillCounts(notice, { now: now().getTime(), run })) return undefined;
    const { email } = notice;
    const wentToWrongPerson = email !== null && isDisowned(repliesOf(id, { email }));
    return wentToWrongPerson ? undefined : trackNotice({ table }, notice);
  };

  return async (server, run) => {
    const reply = await readReply(server, run);
    const notice = await readNotice(server, run);
    const answer = findAnswer(server, await readOperatorAnswer(`stop ${server.id}`, run), reply);
    return { notice: noticeAsKnownToOwner(notice, answer, now().getTime()), answer };
  };
}
