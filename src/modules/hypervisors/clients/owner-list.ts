/** What is planned for the servers of one owner, and what has happened to them. The link in the owner's mails shows it. */

import { formatInstant } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import type { Present } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { formatText } from '../../../core/reports/text.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type ListRequest, type OwnerList, serversBehindLink } from '../../openstack/owners/owner-list.ts';
import { indexReplies, isDisowned } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import type { ListedServer } from '../names/list-entry.ts';
import { keepShownDates } from '../notices/clients/keep-shown-dates.ts';
import { readLists } from '../notices/clients/read-lists.ts';
import {
  describeForCards,
  describeRestartEffects,
  describeServer,
  findFirstOutages,
} from '../notices/mails/describe-list.ts';
import { mentionOtherWork, summarizeList } from '../notices/mails/summarize-list.ts';
import { restartTermsOf } from '../notices/restart-dates/restart-time.ts';
import { parseSite } from '../options/site.ts';
import { readServerHistories } from '../outlook/history/clients/read-history.ts';
import { describeEventForOwner } from '../outlook/history/describe-server-event.ts';
import { SERVER_LISTS, SERVER_MOVES } from '../tables/servers.ts';

/** For each server. */
const MOST_EVENTS = 6;

export default async function readOwnerList(
  engine: Engine,
  address: string,
  { now, zone, config, mail }: Present & Partial<ListRequest>,
): Promise<OwnerList> {
  const mayShow = mail ? serversBehindLink(mail.question) : () => true;
  const isHers = (email: string): boolean => mailKey(email) === mailKey(address);
  const site = parseSite(config, zone);
  const list = await readLists(engine, isHers, now, site);
  const { shown = [], hidden = [] } = Object.groupBy(list, ({ entry }) =>
    mayShow(entry.server.id) ? 'shown' : 'hidden',
  );
  const [entries, others] = [shown.map(({ entry }) => entry), hidden.map(({ entry }) => entry)];
  const openRestarts = shown.flatMap(({ entry, findChoice }) => {
    const choice = findChoice?.();
    return choice ? [[entry.server.id, choice] as const] : [];
  });
  const showsEvents = mail === undefined || mail.question.showsEvents === true;
  const withEvents = showsEvents
    ? [...(await readMovedServers(engine, address, mayShow)), ...entries.map(({ server }) => server)]
    : [];
  return {
    summary: [...summarizeList(entries, zone), ...mentionOtherWork(others, zone)],
    sections: describeForCards(entries, zone),
    effects: describeRestartEffects(entries),
    history: await readHistory(engine, withEvents, zone),
    openRestarts: new Map(openRestarts),
    beforeAnswers: (answers) => keepShownDates(engine.control, answers, restartTermsOf(site, now)),
    outages: findFirstOutages(entries),
  };
}

/** A live migration needs no mail, so such a server may be on no list. No mail has given her its address either. */
async function readMovedServers(
  { control }: Engine,
  address: string,
  mayShow: (id: string) => boolean,
): Promise<ListedServer[]> {
  const repliesOf = indexReplies((await control.rows(OWNER_REPLIES)).values());
  const hers = [...(await control.rows(SERVER_LISTS)).values()]
    .flat()
    .filter(({ id, recipient }) => mailKey(recipient?.email ?? '') === mailKey(address) && mayShow(id))
    .filter(({ id }) => !isDisowned(repliesOf(id, { email: address })));
  const moves = await Promise.all(hers.map(({ id }) => control.row(SERVER_MOVES, id)));
  return hers
    .filter((_, i) => moves[i] !== undefined)
    .map(({ id, name, project }) => ({ id, name: plainName(name), project: project && plainName(project) }));
}

async function readHistory(
  engine: Engine,
  listed: readonly ListedServer[],
  zone: string,
): Promise<OwnerList['history']> {
  const servers = [...new Map(listed.map((server) => [server.id, server])).values()];
  return (await readServerHistories(engine, servers)).flatMap((history, i) => {
    const about = { id: servers[i]!.id, server: servers[i]!.name, details: describeServer(servers[i]!) };
    const events = history.flatMap((event) => {
      const text = describeEventForOwner(event);
      return text === undefined
        ? []
        : { ...about, when: formatInstant(event.at, zone), text: formatText(text, zone) };
    });
    return events.slice(0, MOST_EVENTS);
  });
}
