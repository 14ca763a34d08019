/** Promise 3: a server is stopped only after its notice and only for the reboot, and its owner hears how that ended. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Site } from '../site/site.ts';
import { readNews } from '../wording.ts';
import { type Checks, isNew, logged, newsOf, openNotices, stamp } from './check.ts';
import { CANNOT_REPORT, CANNOT_SEE, CANNOT_TELL_OWNERS, DISARMED } from './excuses.ts';
import { harmAfterReboots, restarts, type Shutdown, shutdowns, startOfTrouble } from './harm.ts';

export const NOTICE_MS = 48 * HOUR_MS;
/** The shutdown, the reboot of five minutes and the checks, with their time limits after a failure. */
const LONGEST_RESTART_MS = 45 * MINUTE_MS;

export const NO_OWNER_IS_SURPRISED: Checks = {
  *'a server is shut down only after a notice has been delivered in time'(look) {
    const { site } = look;
    if (site.options.owners === false) return;
    const all = shutdowns(site);
    for (const { at, server } of restarts(site).filter((one) => isNew(look, one.at))) {
      // A shutdown that is repeated in the same night is the same restart.
      const previous = all.findLast((one) => one.server === server && one.at < at - 8 * HOUR_MS)?.at ?? 0;
      yield {
        isKept: openNotices(newsOf(site, server, previous, at)).some((notice) => notice.at <= at - NOTICE_MS),
        fault: `${server} was shut down on ${stamp(at)} without a notice of 48 hours`,
      };
    }
  },

  *'a server is shut down only at the time that was announced, or that its owner has chosen'(look) {
    const { site } = look;
    for (const { at, server } of restarts(site).filter((one) => isNew(look, one.at))) {
      const notices = openNotices(newsOf(site, server, 0, at));
      const row = site.world.server(server);
      const hasLeft = (by: string) =>
        row !== undefined && site.history.leftAt(row) < at && by !== site.ownerOf(row).email;
      const answer = site.history.answers.findLast(
        (one) => one.server === server && one.at < at && !hasLeft(one.by),
      );
      const announced = notices.findLast(({ kind }) => kind === 'restart')?.times ?? [];
      const hasChosen = answer !== undefined && answer.at > (notices[0]?.at ?? Infinity);
      const [from = 0, until = Infinity] = hasChosen ? [answer.notBefore] : announced;
      if (notices.length > 0)
        yield {
          isKept: from <= at && at <= until,
          fault: `${server} was shut down on ${stamp(at)}, but its owner expected that from ${stamp(from)}`,
        };
    }
  },

  *'a creator who has left the project is asked and told nothing more about its servers'(look) {
    const { relay, history, world, servers } = look.site;
    for (const server of servers().filter((one) => history.leftAt(one) < Infinity)) {
      // A mail that was written before may still be on its way.
      const quietFrom = history.afterQuiet(CANNOT_TELL_OWNERS, history.leftAt(server), DAY_MS);
      const { email } = world.state.users.find(({ id }) => id === server.userId)!;
      for (const mail of relay.mails.filter(({ at }) => at > quietFrom && isNew(look, at)))
        if (readNews(mail).some((news) => news.server === server.id))
          yield {
            isKept: mail.to !== email,
            fault: `${email} got a mail about ${server.id} on ${stamp(mail.at)}, after she had left its project`,
          };
    }
  },

  *'a server is down only for the reboot of its host'(look) {
    for (const shutdown of restarts(look.site)) {
      const runningBy = latestStart(look.site, shutdown);
      if (isNew(look, runningBy))
        yield {
          isKept: shutdown.endedAt <= runningBy,
          fault: `${shutdown.server} was shut down on ${stamp(shutdown.at)}, and was still off on ${stamp(runningBy)}`,
        };
    }
  },

  *'an owner hears that her server is running again'(look) {
    const { site } = look;
    for (const { server, endedAt } of shutdowns(site)) {
      const toldBy = site.history.afterQuiet(CANNOT_TELL_OWNERS, endedAt, DAY_MS);
      if (isNew(look, toldBy) && canBeTold(site, server, endedAt))
        yield {
          isKept: newsOf(site, server, endedAt, toldBy).some(({ kind }) =>
            ['running', 'harmed', 'down'].includes(kind),
          ),
          fault: `${server} has been running again since ${stamp(endedAt)}, and its owner has not been told`,
        };
    }
  },

  *'the owner of a harmed server is told'(look) {
    const { site } = look;
    const harms = harmAfterReboots(site);
    const boots = logged(site, 'booted');
    for (const { at, hypervisor, servers, kind } of harms) {
      // A frozen host looks like one without a network, until it has booted again.
      const shownAt =
        kind === 'guest died'
          ? at
          : (boots.find((one) => one.hypervisor === hypervisor && one.at > at)?.at ?? Infinity);
      for (const [from, kinds] of [
        [at, ['harmed', 'silent']],
        [shownAt, ['harmed']],
      ] as const) {
        const toldBy = site.history.afterQuiet(CANNOT_REPORT, from, DAY_MS);
        // A disarmed site tells only its operators.
        if (!isNew(look, toldBy) || site.history.during(DISARMED, at, toldBy).length > 0) continue;
        for (const server of servers.filter((id) => canBeTold(site, id, at))) {
          const news = newsOf(site, server, startOfTrouble(site, harms, server), toldBy);
          yield {
            isKept: kinds.some((wanted) => news.some((one) => one.kind === wanted)),
            fault: `${server} died on ${stamp(at)} after a reboot, and its owner has not been told`,
          };
        }
      }
    }
  },

  *'an owner who has heard of a silent host hears how that ended'({ site, isEnd }) {
    for (const { id } of isEnd ? site.servers() : []) {
      const news = newsOf(site, id, 0);
      const last = news.findLastIndex(({ kind }) => kind === 'silent');
      if (last !== -1 && canBeTold(site, id, news[last]!.at))
        yield {
          isKept: news.slice(last).some(({ kind }) => kind === 'reachable' || kind === 'harmed'),
          fault: `the owner of ${id} was told on ${stamp(news[last]!.at)} that its host is silent, and never heard more`,
        };
    }
  },

  *'every announcement ends'({ site, isEnd }) {
    for (const { id } of isEnd ? site.servers() : []) {
      const news = newsOf(site, id, 0);
      const last = news.findLast(({ kind }) => kind === 'restart' || kind === 'question');
      const restart = shutdowns(site).findLast(({ server, at }) => server === id && at > (last?.at ?? 0));
      const hasDiedAfterwards = news.some(
        ({ kind, at }) => kind === 'harmed' && at > (restart?.at ?? Infinity),
      );
      if (last !== undefined && canBeTold(site, id, last.at))
        yield {
          isKept: openNotices(news).length === 0 || hasDiedAfterwards,
          fault: `the owner of ${id} was told of a restart on ${stamp(last.at)}, and never heard how that ended`,
        };
    }
  },
};

/** A server stays down while its host is broken, and until an operator has resumed the run. */
function latestStart(site: Site, { at, hypervisor }: Shutdown): number {
  const { history } = site;
  const usual = history.afterQuiet([...CANNOT_SEE, 'slow boot'], at, LONGEST_RESTART_MS);
  const isHost = (one: { hypervisor: string; at: number }) =>
    one.hypervisor === hypervisor && at <= one.at && one.at <= usual;
  const hasFailedReboot =
    logged(site, 'went down').some(isHost) &&
    (history.during(['firmware does not boot'], at, usual).length > 0 ||
      history.during(['reboot fails'], at, usual).some(({ subject }) => subject === hypervisor));
  return hasFailedReboot || logged(site, 'crashed').some(isHost) ? Infinity : usual;
}

export function canBeTold(site: Site, id: string, since: number): boolean {
  const server = site.world.server(id);
  if (server === undefined || site.options.owners === false) return false;
  const { email } = site.ownerOf(server);
  const absences = site.history.during(['owner leaves'], 0, since + 30 * DAY_MS);
  return !absences.some(({ subject }) => subject === email);
}
