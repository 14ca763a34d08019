/** Puts one mail to an owner into the outbox, with the link by which she can reply. For use inside a step. */

import { shortHash } from '../../../../../common/text/short-hash.ts';
import { formatInstants, toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { MailLinks } from '../../../../../core/mail/owner-mail.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import type { AskedServer } from '../../../../openstack/owners/linked-mail.ts';
import { prepareOwnerMail } from '../../../../openstack/owners/steps/owner-mail.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { ENTRY_INSTANTS } from '../../../names/list-entry.ts';
import { NOTICE_RECEIPTS } from '../../../tables/owner-notices.ts';
import { dependsOnDelivery } from '../delayed-mail.ts';
import { sortList } from '../describe-list.ts';
import { type EntryToMail, type OwnerMail } from './entry-to-mail.ts';
import { type OwnerTemplate, renderWithRevisions } from './render-owner-mail.ts';

/** Returns the key of the receipt, if anything depends on the delivery of this mail. */
export async function postOwnerMail(
  ctx: Context<unknown>,
  scope: StepScope,
  template: OwnerTemplate,
  { to, news, round }: OwnerMail,
): Promise<string | undefined> {
  const entries = sortList(news.map(({ entry }) => entry));
  const postedAt = scope.now().getTime();
  const render = (links: MailLinks) =>
    renderWithRevisions(ctx, template, { to, news, round }, { links, writtenAt: postedAt });
  const servers = news.flatMap((one) => toAskedServer(ctx, one));
  // A mail about a round alone may go to a mailing list, so it gets no link to anybody's servers.
  const isOnlyAboutRound = news.length === 0;
  const isContact = news.some(({ owner }) => owner?.by === 'project');
  const onlyServers = isContact ? entries.map(({ server }) => server.id) : undefined;
  const question = isOnlyAboutRound
    ? undefined
    : ({ topic: 'reboot', servers, onlyServers, job: CAMPAIGN_JOB } as const);
  const mail = await prepareOwnerMail(ctx, scope, { to: [to], question }, render);
  if (isOnlyAboutRound) {
    mail.send(`round ${shortHash(mail.subject)} ${to}`);
    return undefined;
  }

  const key = `${toIso(postedAt)} ${entries[0]!.server.id} ${shortHash(`${template} ${mailKey(to)}`)}`;
  if (entries.some(dependsOnDelivery)) {
    scope.table(NOTICE_RECEIPTS).set(key, { state: 'waiting', postedAt, at: postedAt });
    mail.send(`notice ${key}`, { receipt: { table: NOTICE_RECEIPTS.name, key, postedAt: toIso(postedAt) } });
    return key;
  }
  mail.send(`outcome ${key}`, { id: idOfOutcomeMail({ to, news, round }) });
  return undefined;
}

/** The id follows from the content, so that runs which notice the same outcomes at the same moment send one mail. */
function idOfOutcomeMail({ news, round }: OwnerMail): string {
  const entries = sortList(news.map(({ entry }) => entry));
  const noticeTimes = news.map(({ follows, maintenance }) => toIso(follows?.at ?? maintenance?.earlierAt));
  const content = JSON.stringify([formatInstants(entries, ENTRY_INSTANTS), noticeTimes, round?.subject]);
  return `outcome.${entries[0]!.server.id}.${shortHash(content)}`;
}

/** Returns the server if its owner can reply to this entry. */
function toAskedServer(
  { runId }: Context<unknown>,
  { entry, follows, run = runId }: EntryToMail,
): AskedServer[] {
  const { id, name } = entry.server;
  if (entry.kind === 'question') return [{ id, name, deadline: toIso(entry.deadline), run }];
  const announced = entry.kind === 'delayed' ? follows?.entry : entry;
  if (announced?.kind !== 'restart') return [];
  return [
    { id, name, restartAt: toIso(announced.from), deadline: toIso(announced.lastChoice ?? announced.from) },
  ];
}
