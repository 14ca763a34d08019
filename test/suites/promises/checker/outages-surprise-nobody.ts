/** Promise 3, for planned outages: owners know the period in time, servers are off no longer, and owners hear of a delay and of the end. */
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { PlannedOutage } from '../site/history.ts';
import type { Site } from '../site/site.ts';
import type { News } from '../wording.ts';
import { type Checks, isNew, logged, newsOf, stamp } from './check.ts';
import { CANNOT_MAIL, CANNOT_REPORT, CANNOT_SEE, FROZEN } from './excuses.ts';
import { outageInProgress, shutdowns } from './harm.ts';
import { canBeTold, NOTICE_MS } from './no-owner-is-surprised.ts';

/** The boot of the host, its checks and the starts. A daemon that has just returned may also have to wait for its turn. */
const RETURN_MS = 3 * HOUR_MS;
/** With these alone, nothing but the power can keep a server off. */
const HARMLESS = new Set(['planned outage', 'kernel', ...CANNOT_REPORT, ...FROZEN]);

export const OUTAGES_SURPRISE_NOBODY: Checks = {
  *'a server is shut down for an outage only in a period that was announced in time'(look) {
    const { site } = look;
    if (site.options.owners === false) return;
    for (const { at, server, outage } of shutdowns(site))
      if (outage !== undefined && isNew(look, at) && canBeTold(site, server, at))
        yield {
          isKept: newsOf(site, server, outage.plannedAt, at - NOTICE_MS).some((news) =>
            announces(news, outage, at),
          ),
          fault: `${server} was shut down on ${stamp(at)} without a notice of 48 hours that names the outage`,
        };
  },

  *'no server loses its power unannounced'(look) {
    const { site } = look;
    for (const { at, server, outage } of listKilled(site).filter((one) => isNew(look, one.at))) {
      const hasJustBegun = logged(site, 'guest started', 'evacuated').some(
        (one) => one.server === server && at - HOUR_MS < one.at && one.at <= at,
      );
      if (!hasJustBegun && canBeTold(site, server, at) && isQuiet(site, CANNOT_REPORT, outage.plannedAt, at))
        yield {
          isKept: newsOf(site, server, outage.plannedAt, at).some((news) => announces(news, outage, at)),
          fault: `${server} lost its power on ${stamp(at)}, and its owner had not been told`,
        };
    }
  },

  *'a server that ran before an outage runs again once the power is back'(look) {
    const { site } = look;
    for (const { server, outage, endedAt } of listOff(site)) {
      const runningBy = site.history.afterQuiet([...CANNOT_SEE, ...FROZEN], outage.endsAt, RETURN_MS);
      const isUndisturbed = site.history.all.every(
        ({ what, from }) => HARMLESS.has(what) || from > runningBy,
      );
      // Masakari disables a host that dies with its guests, and only a person enables that again.
      const hasWokenMasakari = site.world.state.masakari !== undefined && listKilled(site).length > 0;
      if (isNew(look, runningBy) && isUndisturbed && !hasWokenMasakari)
        yield {
          isKept: endedAt <= runningBy,
          fault: `the power has been back since ${stamp(outage.endsAt)}, but ${server} was still off on ${stamp(runningBy)}`,
        };
    }
  },

  *'an owner hears that an outage lasts longer than announced'(look) {
    const { site } = look;
    for (const { server, outage, endedAt } of listOff(site)) {
      // Nova's absence is no excuse.
      const toldBy = site.history.afterQuiet(CANNOT_MAIL, outage.until, RETURN_MS);
      if (isNew(look, toldBy) && endedAt > toldBy && canBeTold(site, server, outage.until))
        yield {
          isKept: newsOf(site, server, outage.from, toldBy).some(({ kind }) => kind === 'down'),
          fault: `${server} should have run again on ${stamp(outage.until)}, and its owner has not heard of the delay`,
        };
    }
  },

  *'an owner who has heard of an outage hears how it ended'({ site, isEnd }) {
    for (const { id } of isEnd ? site.servers() : []) {
      const news = newsOf(site, id, 0);
      const last = news.findLastIndex(({ kind }) => kind === 'outage');
      if (last !== -1 && canBeTold(site, id, news[last]!.at))
        yield {
          isKept: news.slice(last).some(({ kind }) => ['spared', 'running', 'down', 'harmed'].includes(kind)),
          fault: `the owner of ${id} was told of an outage on ${stamp(news[last]!.at)}, and never heard how that ended`,
        };
    }
  },
};

function announces(
  { kind, times: [from = Infinity, until] }: News,
  outage: PlannedOutage,
  at: number,
): boolean {
  return kind === 'outage' && from <= at && until === outage.until;
}

function isQuiet({ history }: Site, kinds: readonly string[], from: number, until: number): boolean {
  return history.during(kinds, from, until).length === 0;
}

/** The servers that were still running when the power went. */
function listKilled(site: Site) {
  const ends = logged(site, 'guest started', 'guest resumed', 'server went', 'evacuated');
  return logged(site, 'went down').flatMap(({ at, hypervisor, guests }) => {
    const outage = outageInProgress(site, hypervisor, at);
    if (outage === undefined) return [];
    return guests.map((server) => {
      const endedAt = ends.find((one) => one.server === server && one.at > at)?.at ?? Infinity;
      return { at, server, outage, endedAt };
    });
  });
}

function listOff(site: Site) {
  const stopped = shutdowns(site).flatMap(({ outage, ...rest }) => (outage ? { ...rest, outage } : []));
  return [...stopped, ...listKilled(site)];
}
