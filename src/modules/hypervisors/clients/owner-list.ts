/** What is planned for the servers of one owner, and what has happened to them. The link in the owner's mails shows it. */

import type { Present } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type ListRequest, type OwnerList, serversBehindLink } from '../../openstack/owners/owner-list.ts';
import { readLists } from '../notices/clients/read-lists.ts';
import { describeList, describeRestartEffects } from '../notices/mails/describe-list.ts';
import { mentionOtherWork, summarizeList } from '../notices/mails/summarize-list.ts';
import { parseSite } from '../options/site.ts';

export default async function readOwnerList(
  engine: Engine,
  address: string,
  { now, zone, config, mail }: Present & Partial<ListRequest>,
): Promise<OwnerList> {
  const mayShow = mail ? serversBehindLink(mail.question) : () => true;
  const isHers = (email: string): boolean => mailKey(email) === mailKey(address);
  const list = await readLists(engine, isHers, now, parseSite(config, zone));
  const { shown = [], hidden = [] } = Object.groupBy(list, ({ entry }) =>
    mayShow(entry.server.id) ? 'shown' : 'hidden',
  );
  const [entries, others] = [shown.map(({ entry }) => entry), hidden.map(({ entry }) => entry)];
  const openRestarts = shown.flatMap(({ entry, findChoice }) => {
    const choice = findChoice?.();
    return choice ? [[entry.server.id, choice] as const] : [];
  });
  return {
    summary: [...summarizeList(entries, zone), ...mentionOtherWork(others, zone)],
    sections: describeList(entries, zone),
    effects: describeRestartEffects(entries),
    openRestarts: new Map(openRestarts),
    outages: new Map(
      entries.flatMap((entry) => (entry.kind === 'outage' ? [[entry.server.id, entry.from]] : [])),
    ),
  };
}
