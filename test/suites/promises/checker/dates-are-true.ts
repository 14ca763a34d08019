/** Promise 1, for nights and dates: what `status` and the owners' pages say of them agrees with the world. */

import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { statusText } from '../views.ts';
import { ADMISSIONS, CLAIMS, flatText, isNightReport, mentions, readDay, readNews } from '../wording.ts';
import { type Checks, isNew, logged, newsOf, openNotices, operatorMails, stamp } from './check.ts';
import { restarts, shutdowns } from './harm.ts';
import {
  isForeseeable,
  isInService,
  isKnownToBePatched,
  lacks,
  NIGHT_MS,
  openDeadlines,
  pastNights,
} from './patching.ts';
import { isRequested } from './updates.ts';

/** The night of a day ends on the next morning. */
const DAY_WITH_ITS_NIGHT_MS = DAY_MS + 6 * HOUR_MS;
const COMING_DAYS = [CLAIMS.shouldBeMet, CLAIMS.shouldBeDone, CLAIMS.firstRestart, CLAIMS.nextCampaign];

export const DATES_ARE_TRUE: Checks = {
  *'status plans nothing for a day that has passed'({ views, now }) {
    for (const pattern of COMING_DAYS)
      for (const [text, day = ''] of statusText(views).matchAll(pattern))
        yield { isKept: now < readDay(day) + DAY_WITH_ITS_NIGHT_MS, fault: `status says "${text}"` };
  },

  *'"should be met" comes true unless something new happens'(look) {
    const { site } = look;
    for (const { at, text } of look.statuses)
      for (const [claim, day = ''] of text.matchAll(CLAIMS.shouldBeMet)) {
        // A host that a night has found lacking counts as due on the morning after its period.
        const dueBy = readDay(day) + DAY_MS + 8 * HOUR_MS;
        if (!isNew(look, dueBy - 1) || !isForeseeable(site, at, dueBy)) continue;
        // Status may name a deadline that has passed beside the next one, which its claim is about.
        const from = CLAIMS.deadlinePassed.test(text) ? at + NIGHT_MS : 0;
        const late = openDeadlines(site).find(
          ({ host, dueAt }) => from < dueAt && dueAt <= dueBy && isInService(site, host),
        );
        yield {
          isKept: late === undefined,
          fault: `on ${stamp(at)}, status said "${claim}". Nothing has happened since, but ${late?.host.name} is late`,
        };
      }
  },

  *'the hypervisors of tonight need a reboot, and are not claimed for that night'({ site, views }) {
    const text = statusText(views);
    const names = CLAIMS.tonight.exec(text)?.[1] ?? '';
    const [[, day] = []] = text.matchAll(CLAIMS.nextCampaign);
    const nightEnd = day === undefined ? Infinity : readDay(day) + DAY_WITH_ITS_NIGHT_MS;
    const claims = site.history
      .during(['claim'], site.world.now)
      .filter((one) => one.plannedUntil > nightEnd);
    // A required fix may need a reboot for its mitigation before any package has it.
    const needsReboot = (host: SimulatedHypervisor): boolean =>
      !isKnownToBePatched(site, host) ||
      isRequested(site, host.name, site.world.now) ||
      (site.options['reinstall'] !== undefined && host.installations === undefined) ||
      site.history.fixes.some(({ wanted }) => lacks(site, host, wanted));
    for (const host of site.hosts().filter(({ name }) => mentions(names, name)))
      yield {
        isKept: needsReboot(host) && !claims.some(({ subject }) => subject === host.name),
        fault: `status says that the campaign should reboot ${host.name}, which is patched or claimed`,
      };
  },

  *'status counts the reboots and the shutdowns of last night'({ site, views, now }) {
    const [text, ...counts] = CLAIMS.lastNight.exec(statusText(views)) ?? [];
    const night = pastNights(site).at(-1) ?? 0;
    const isCalm = site.history.all.every(
      ({ what, until }) => what === 'campaign by day' || until < night - 12 * HOUR_MS,
    );
    const isBeforeNextNight = now < night + DAY_MS - HOUR_MS;
    if (text === undefined || !isBeforeNextNight || !isCalm) return;
    const isOfTheNight = ({ at }: { at: number }): boolean => at > night - HOUR_MS && at < night + NIGHT_MS;
    const rebooted = logged(site, 'reboot asked')
      .filter(isOfTheNight)
      .filter(({ hypervisor }) => !site.controllers.some(({ name }) => name === hypervisor));
    const real = [
      new Set(rebooted.map(({ hypervisor }) => hypervisor)).size,
      shutdowns(site).filter(isOfTheNight).length,
    ];
    yield {
      isKept: counts.every((count, i) => (Number(count) || 0) === real[i]),
      fault: `status says "${text}", but there were ${real[0]} reboots and ${real[1]} shutdowns`,
    };
  },

  *'a night leaves no hypervisor that could go'(look) {
    for (const mail of operatorMails(look.site, look.since).filter(isNightReport))
      yield {
        isKept: !ADMISSIONS.leftFreeHost.test(flatText(mail)),
        fault: `the night of ${stamp(mail.at)} has left a hypervisor, although nothing was in its way`,
      };
  },

  *"no owner gets a date that the same run's forecast contradicts"({ views }) {
    for (const {
      at,
      server,
      times: [from = 0],
      why,
    } of views?.datedRestarts ?? []) {
      const [claim, , day, time] = CLAIMS.hostOfServer.exec(why) ?? [];
      if (day === undefined) continue;
      const expected = readDay(day) + Date.parse(`1970-01-01T${time}Z`);
      yield {
        isKept: Math.abs(expected - from) < DAY_MS / 2,
        fault: `on ${stamp(at)}, the owner of ${server} was given ${stamp(from)}, but ${claim}`,
      };
    }
  },

  *'no owner is told of a restart whose period has ended'(look) {
    const mailed = look.site.relay.mails.filter(({ at }) => isNew(look, at)).flatMap(readNews);
    const shown = [...(look.views?.ownersPages.values() ?? [])].flat();
    for (const { at, server, kind, times } of [...mailed, ...shown]) {
      const [, until] = times;
      if (kind === 'restart' && until !== undefined)
        yield {
          isKept: at < until,
          fault: `on ${stamp(at)}, the owner of ${server} read that it will be restarted before ${stamp(until)}`,
        };
    }
  },

  *"an owner's page has every restart that her mails have announced"({ site, views }) {
    for (const server of views ? site.servers() : []) {
      const page = views!.ownersPages.get(site.ownerOf(server).email ?? '');
      const notice = openNotices(newsOf(site, server.id, 0)).findLast(({ kind }) => kind === 'restart');
      if (page !== undefined && notice !== undefined)
        yield {
          isKept: page.some((news) => news.server === server.id),
          fault: `the restart of ${server.id} was announced on ${stamp(notice.at)}, but its owner's page lacks it`,
        };
    }
  },

  *"no server is shut down before the time on its owner's page"(look) {
    const shown = [...(look.earlierViews?.ownersPages.values() ?? [])].flat();
    for (const { at, server } of restarts(look.site).filter((one) => isNew(look, one.at))) {
      const [from] = shown.find((news) => news.server === server && news.kind === 'restart')?.times ?? [];
      if (from !== undefined)
        yield {
          isKept: from <= at,
          fault: `${server} was shut down on ${stamp(at)}, but its owner's page said ${stamp(from)}`,
        };
    }
  },
};
