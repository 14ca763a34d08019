/** What is planned for the servers of one owner, and what has happened to them. The link in the owner's mails shows it. */

import type { Present } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type ListRequest, type OwnerList, serversBehindLink } from '../../openstack/owners/owner-list.ts';
import { readLists } from '../notices/clients/read-lists.ts';
import { describeList } from '../notices/mails/describe-list.ts';
import { parseSite } from '../options/site.ts';

export default async function readOwnerList(
  engine: Engine,
  address: string,
  { now, zone, config, mail }: Present & Partial<ListRequest>,
): Promise<OwnerList> {
  const mayShow = mail ? serversBehindLink(mail.question) : () => true;
  const isForThisOwner = (email: string, id: string): boolean =>
    mailKey(email) === mailKey(address) && mayShow(id);
  const list = await readLists(engine, isForThisOwner, now, parseSite(config, zone));
  const openRestarts = list.flatMap(({ entry, openRestart }) =>
    openRestart ? [[entry.server.id, openRestart] as const] : [],
  );
  return {
    sections: describeList(
      list.map(({ entry }) => entry),
      zone,
    ),
    openRestarts: new Map(openRestarts),
  };
}
