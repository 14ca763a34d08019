/** The form of a check, and what it may look at. No check imports a rule of the product. */

import { memoizeWeakly } from '../../../../src/common/memoize.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import type { DeliveredMail } from '../site/relay.ts';
import { OPERATORS } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import type { Views } from '../views.ts';
import { type News, readNews } from '../wording.ts';

export interface Look {
  readonly site: Site;
  readonly now: number;
  /** The time of the previous look. A check judges each past event at the one look that follows it. */
  readonly since: number;
  /** Absent while the daemon is off. */
  readonly views: Views | undefined;
  /** The views of the previous look. */
  readonly earlierViews: Views | undefined;
  /** What `status` has said at the earlier looks, oldest first. */
  readonly statuses: readonly PastStatus[];
  /** People have followed all advice for as long as it took. */
  readonly isEnd: boolean;
}

export interface PastStatus {
  readonly at: number;
  readonly text: string;
  /** Something needed attention. */
  readonly hasNeeds: boolean;
}

/** A situation that puts the promise to the test. */
export interface Case {
  readonly isKept: boolean;
  /** What is wrong if the promise is not kept. */
  readonly fault: string;
}

/** The checks of one promise, by the sentence that each of them defends. */
export type Checks = Readonly<Record<string, (look: Look) => Iterable<Case>>>;

export function isNew({ since, now }: Look, time: number): boolean {
  return since <= time && time < now;
}

/** The log of a site only grows. Guests that keep dying add thousands of events to it. */
const filteredLogsOf = memoizeWeakly<
  Site['world'],
  Map<string, { read: number; readonly events: LoggedEvent[] }>
>(() => new Map());

export function logged<What extends LoggedEvent['what']>({ world }: Site, ...kinds: What[]) {
  const filteredLogs = filteredLogsOf(world);
  const filtered = filteredLogs.get(kinds.join()) ?? { read: 0, events: [] };
  filteredLogs.set(kinds.join(), filtered);
  for (const event of world.log.slice(filtered.read, (filtered.read = world.log.length)))
    if (kinds.includes(event.what as What)) filtered.events.push(event);
  return filtered.events as (LoggedEvent & { what: What })[];
}

export function operatorMails({ relay }: Site, from: number, until = Infinity): DeliveredMail[] {
  return relay.mails.filter(({ to, at }) => to === OPERATORS && from <= at && at <= until);
}

const newsOfMails = new WeakMap<DeliveredMail, News[]>();

/** What has reached the owner of this server about it, oldest first. The owner of a deleted server is not known. */
export function newsOf(
  { relay, world, ownerOf, history }: Site,
  id: string,
  from: number,
  until = Infinity,
): News[] {
  const server = world.server(id);
  const owner = server && ownerOf(server).email;
  const creator = world.state.users.find((user) => user.id === server?.userId)?.email;
  // What was announced to a creator no longer counts a day after she has left.
  const isOutdated = ({ kind }: News) =>
    (kind === 'restart' || kind === 'question') &&
    Math.min(until, world.now) > history.leftAt(server!) + DAY_MS;
  return relay.mails
    .filter(
      ({ to, at }) =>
        (owner ? to === owner || to === creator : to !== OPERATORS) && from <= at && at <= until,
    )
    .flatMap((mail) => {
      const news = newsOfMails.getOrInsertComputed(mail, () => withNoticesLast(readNews(mail)));
      return owner && mail.to !== owner ? news.filter((one) => !isOutdated(one)) : news;
    })
    .filter((news) => news.server === id)
    .filter((news, i, all) => !isOvertaken(news, all.slice(0, i)));
}

/** One mail can say that a server is running again, and announce its next restart. */
function withNoticesLast(news: readonly News[]): News[] {
  return news.toSorted((a, b) => Number(a.kind === 'restart') - Number(b.kind === 'restart'));
}

/** A delayed mail that withdraws a date says that a later date holds, if the owner has had one. */
function isOvertaken({ kind, times: [missed] }: News, earlier: readonly News[]): boolean {
  if (kind !== 'withdrawn' || missed === undefined) return false;
  return openNotices(earlier).some(({ times: [from = 0] }) => from > missed);
}

/** The announcements and questions that no later news has ended. */
export function openNotices(news: readonly News[]): News[] {
  const lastEnd = news.findLastIndex(({ kind }) => ['withdrawn', 'running', 'down'].includes(kind));
  return news.slice(lastEnd + 1).filter(({ kind }) => kind === 'restart' || kind === 'question');
}

export function stamp(time: number): string {
  return new Date(time).toUTCString().replace(/ \d{4}|:\d\d GMT|,/g, '');
}
