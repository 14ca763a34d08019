/** The notices and answers that count for questions about stopping servers. */

import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { indexReplies, isDisowned } from '../../../openstack/owners/replies.ts';
import { responsibleOwners } from '../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_REPLIES } from '../../../openstack/owners/tables.ts';
import { OWNER_NOTICES } from '../../tables/owner-notices.ts';
import { findAnswer, type NoticeAndAnswer, noticeAsKnownToOwner, replyToQuestion } from '../consent.ts';
import { unexpiredNotice } from '../owner-notices.ts';
import { trackNotice } from './read-notices.ts';

type ConsentLookup = (server: Server, run: string) => Promise<NoticeAndAnswer>;

/**
 * A reply counts only if it is from the server's current owner. A notice to somebody who replied "not my server" does
 * not count, so the project's contact is asked next. Keystone is queried only for servers with replies.
 */
export async function loadConsentLookup(
  ctx: Context<unknown>,
  { table, answer, now }: StepScope,
): Promise<ConsentLookup> {
  const notices = await table(OWNER_NOTICES).all();
  const replies = [...(await table(OWNER_REPLIES).all()).values()];
  const repliesOf = indexReplies(replies);
  return async (server, run) => {
    const { id } = server;
    const hasReplies = replies.some((reply) => reply.server.id === id);
    const owners = hasReplies ? await responsibleOwners(ctx, { table, now }, [server]) : {};
    const reply = replyToQuestion(repliesOf(id, owners[id]), { run, now: now().getTime() });
    const stored = notices.get(id);
    const tracked = stored === undefined ? {} : { [id]: await trackNotice({ table }, stored) };
    const notice = unexpiredNotice(tracked, id, { now: now().getTime(), run });
    const found = findAnswer(server, await answer(`stop ${id}`, run), reply);
    const isWrongPerson = isDisowned(repliesOf(id, { email: notice?.email ?? '' }));
    return {
      notice: isWrongPerson ? undefined : noticeAsKnownToOwner(notice, found, now().getTime()),
      answer: found,
    };
  };
}
