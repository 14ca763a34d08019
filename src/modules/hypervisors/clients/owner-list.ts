/** What is planned for the servers of one owner, and what has happened to them. The link in the owner's mails shows it. */

import { formatInstant } from '../../../common/format.ts';
import type { Present } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { formatText } from '../../../core/reports/text.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { type ListRequest, type OwnerList, serversBehindLink } from '../../openstack/owners/owner-list.ts';
import { isOffForOutage, type ListEntry } from '../names/list-entry.ts';
import { keepShownDates } from '../notices/clients/keep-shown-dates.ts';
import { readLists } from '../notices/clients/read-lists.ts';
import { describeList, describeRestartEffects } from '../notices/mails/describe-list.ts';
import { mentionOtherWork, summarizeList } from '../notices/mails/summarize-list.ts';
import { restartTermsOf } from '../notices/restart-dates/restart-time.ts';
import { parseSite } from '../options/site.ts';
import { readServerHistories } from '../outlook/history/clients/read-history.ts';
import { describeEventForOwner } from '../outlook/history/describe-server-event.ts';
import { sortEvents } from '../outlook/history/event.ts';

const MOST_EVENTS = 30;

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
  return {
    summary: [...summarizeList(entries, zone), ...mentionOtherWork(others, zone)],
    sections: describeList(entries, zone),
    effects: describeRestartEffects(entries),
    history: await readHistory(engine, entries, zone),
    openRestarts: new Map(openRestarts),
    beforeAnswers: (answers) => keepShownDates(engine.control, answers, restartTermsOf(site, now)),
    outages: new Map(
      entries.flatMap((entry) => (isOffForOutage(entry) ? [[entry.server.id, entry.from]] : [])),
    ),
  };
}

/** Only the servers on her list, because that has established whose they are, and that her link may show them. */
async function readHistory(
  engine: Engine,
  entries: readonly ListEntry[],
  zone: string,
): Promise<OwnerList['history']> {
  const servers = [...new Map(entries.map(({ server }) => [server.id, server])).values()];
  const events = (await readServerHistories(engine, servers)).flatMap((history, i) =>
    history.toReversed().flatMap((event) => {
      const text = describeEventForOwner(event);
      return text === undefined ? [] : { at: event.at, server: servers[i]!.name, text };
    }),
  );
  return sortEvents(events)
    .slice(0, MOST_EVENTS)
    .map(({ at, server, text }) => ({ when: formatInstant(at, zone), server, text: formatText(text, zone) }));
}
