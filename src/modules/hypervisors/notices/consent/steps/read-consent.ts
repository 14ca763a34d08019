/** The notices and answers that count for questions about stopping servers. */

import type { Clients, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { indexReplies, isDisowned } from '../../../../openstack/owners/replies.ts';
import { isFormerOwner } from '../../../../openstack/owners/steps/departures.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_QUESTIONS, OWNER_REPLIES } from '../../../../openstack/owners/tables.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import { OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { stillCounts } from '../../owner-notices.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import {
  findAnswer,
  judgeConsent,
  type NoticeAndAnswer,
  noticeAsKnownToOwner,
  replyToQuestion,
} from '../consent.ts';

type ConsentScope = Pick<StepScope, 'table' | 'answer' | 'now'>;

type ConsentLookup = (server: Server, run: string) => Promise<NoticeAndAnswer>;

/**
 * A reply counts only if it is from the server's current owner. A notice to somebody who has left the project or replied
 * "not my server" does not count, so the project's contact is asked next. Keystone is queried only for servers with replies.
 */
export async function loadConsentLookup(
  ctx: Clients,
  { table, answer: readOperatorAnswer, now }: ConsentScope,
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
    const wentToWrongPerson =
      (email !== null && isDisowned(repliesOf(id, { email }))) || (await isFormerOwner({ table }, id, email));
    return wentToWrongPerson ? undefined : trackNotice({ table }, notice);
  };

  return async (server, run) => {
    const reply = await readReply(server, run);
    const notice = await readNotice(server, run);
    const answer = findAnswer(server, await readOperatorAnswer(`stop ${server.id}`, run), reply);
    return { notice: noticeAsKnownToOwner(notice, answer, now().getTime()), answer };
  };
}

/** The consents that allow a restart now, on the hypervisors in `waiting`. An owner can withdraw hers until it is read. */
export async function readConsentsInForce(
  ctx: Clients,
  scope: ConsentScope,
  servers: readonly Server[],
  waiting: Readonly<Record<string, { readonly run: string }>>,
): Promise<Agreements> {
  const candidates = servers.filter(({ hypervisor }) => hypervisor in waiting);
  if (candidates.length === 0) return {};
  const findConsent = await loadConsentLookup(ctx, scope);
  const consents: Record<string, Agreements[string]> = {};
  for (const server of candidates) {
    const question = await scope.table(OWNER_QUESTIONS).get(server.id);
    if (question === undefined || question.run !== waiting[server.hypervisor]?.run) continue;
    const { run, noticeHours, askedIn } = question;
    const known = { ...(await findConsent(server, run)), refusal: undefined };
    const consent = judgeConsent(known, { now: scope.now().getTime(), noticeHours });
    if (consent.kind === 'agreed') consents[server.id] = { by: consent.answer.by, askedIn };
  }
  return consents;
}
