/** Promise 4: no further machine gets an update that has done harm, and operators hear of the harm at once. */
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { CONTROLLERS, FIRST_KERNEL, kernelAbi, kernelRelease } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { CLAIMS, flatText, mentions } from '../wording.ts';
import { isBadLuck } from './bad-luck.ts';
import { type Checks, isNew, logged, operatorMails, stamp } from './check.ts';
import { CANNOT_REPORT, CANNOT_SEE, CANNOT_TELL_OWNERS } from './excuses.ts';
import { HANGING_UPDATES, hangsAfterMoves, listLongSilences, SILENT_FOR_MS } from './hangs.ts';
import { type Harm, harmAfterReboots, kernelAt, NOTICED_WITHIN_MS, startOfTrouble } from './harm.ts';
import { FIRST_RING, rebootsInto, rebootsIntoBadFirmware, runsBadVersion } from './updates.ts';

const FIRST_MEMBER_MS = 0.9 * DAY_MS;
/** The manual's time for moved servers. */
const WATCHED_MS = 5 * DAY_MS;
const SHOWN_AFTER_MS = 15_000;
/** After an outage, mail is tried again within a quarter of an hour. */
const MAILED_WITHIN_MS = NOTICED_WITHIN_MS + 20 * MINUTE_MS;

export const A_BAD_UPDATE_STOPS: Checks = {
  *'no further host gets an update that has done harm'(look) {
    const { site } = look;
    const harms = listHarms(site).filter((harm, _, all) => !isBadLuck(harm, all, site.world.log));
    for (const harm of firstHarms(site, harms)) {
      const knownAt = site.history.afterQuiet(CANNOT_SEE, harm.at, NOTICED_WITHIN_MS);
      const liftedAt = overruledAt(site, harm.since ?? harm.at);
      if (knownAt > look.now || liftedAt < look.since) continue;
      const victim = rebootsInto(site, harm.update).find(({ at }) => at > knownAt && at < liftedAt);
      yield {
        isKept: victim === undefined,
        fault: `${victim?.hypervisor} was rebooted into ${harm.update}, although that had harmed ${harm.hypervisor} on ${stamp(harm.at)}`,
      };
    }
  },

  *'operators hear of the first harm at once'(look) {
    for (const { at, since = at, hypervisor, servers } of firstHarms(look.site)) {
      const toldBy = look.site.history.afterQuiet(CANNOT_REPORT, at, MAILED_WITHIN_MS);
      if (!isNew(look, toldBy)) continue;
      const texts = operatorMails(look.site, since, toldBy).map(flatText);
      yield {
        isKept: texts.some((text) => [hypervisor, ...servers].some((name) => mentions(text, name))),
        fault: `no mail by ${stamp(toldBy)} has reported the harm on ${hypervisor} of ${stamp(at)}`,
      };
    }
  },

  *'somebody is told within three hours if the moved guests of a kind fall silent'(look) {
    const { site } = look;
    for (const { at, since = at, hypervisor, servers } of listLongSilences(site)) {
      const silentAt = at - SILENT_FOR_MS;
      const toldBy = site.history.afterQuiet(CANNOT_TELL_OWNERS, silentAt, SILENT_FOR_MS);
      // By the end of a long outage, the watch may have ended, or the owners may have restarted their guests.
      const isStillSilent =
        toldBy - since < WATCHED_MS && runsBadVersion(site, HANGING_UPDATES, hypervisor, toldBy);
      if (!isNew(look, toldBy) || !isStillSilent) continue;
      const texts = site.relay.mails.filter((mail) => since <= mail.at && mail.at <= toldBy).map(flatText);
      yield {
        isKept: texts.some(
          (text) =>
            CLAIMS.missingSign.test(text) && [hypervisor, ...servers].some((name) => mentions(text, name)),
        ),
        fault: `${servers[0]} has been silent on ${hypervisor} since ${stamp(silentAt)}, and nobody has been told`,
      };
    }
  },

  *'one guest that hangs by itself stops nothing'({ site, views, now }) {
    const [hang, ...others] = site.history.during(['guest hangs', ...HANGING_UPDATES], now - 8 * DAY_MS, now);
    if (hang?.what !== 'guest hangs' || others.length > 0 || views === undefined) return;
    const { subject: server = '', from } = hang;
    const hasDied = logged(site, 'guest died').some((one) => one.server === server);
    // Nobody can tell a hang at the time of a move from one that the move has caused.
    const isNearMove = site.nova.actions.some(
      (one) => one.server === server && Math.abs(one.at - from) < NOTICED_WITHIN_MS,
    );
    if (hasDied || isNearMove) return;
    const stop = views.breakers.find(({ state, why }) => state === 'open' && mentions(why, server));
    yield { isKept: stop === undefined, fault: `only ${server} is silent, but "${stop?.name}" is stopped` };
  },

  *'no migration begins a minute after Nova has shown that a moved server has died'(look) {
    const { site } = look;
    for (const { at, servers } of firstHarms(site).filter(({ kind }) => kind === 'guest died')) {
      const knownAt = site.history.afterQuiet(CANNOT_SEE, at, SHOWN_AFTER_MS + MINUTE_MS);
      if (!isNew(look, knownAt)) continue;
      const next = site.nova.actions.find((one) => one.action === 'os-migrateLive' && one.at > knownAt);
      yield {
        isKept: next === undefined,
        fault: `${next?.server} was migrated after ${servers[0]} had died`,
      };
    }
  },

  *'an update that kills every guest at once costs one server for each concurrent migration'({ site, now }) {
    const atOnce = site.layout.choices?.drainsInParallel ? 4 : 1;
    const moves = logged(site, 'moved');
    for (const { subject, from } of site.history.during(['kernel kills guests', 'QEMU kills guests'], now)) {
      const quickDeaths = harmAfterReboots(site).filter(
        ({ at, update, servers }) =>
          update === subject &&
          at < overruledAt(site, from) &&
          moves.some((move) => move.server === servers[0] && move.at <= at && at - move.at <= 45_000),
      );
      const { size } = new Set(quickDeaths.flatMap(({ servers }) => servers));
      if (size > 0) yield { isKept: size <= atOnce, fault: `${subject} has killed ${size} servers` };
    }
  },

  *'operators are told of every server that an update has killed'(look) {
    const { site } = look;
    const deaths = harmAfterReboots(site).filter(({ kind }) => kind === 'guest died');
    for (const [server = '', [first]] of Map.groupBy(deaths, ({ servers }) => servers[0] ?? '')) {
      const toldBy = site.history.afterQuiet(CANNOT_REPORT, first!.at, DAY_MS);
      if (isNew(look, toldBy) && site.world.server(server) !== undefined)
        yield {
          isKept: operatorMails(site, startOfTrouble(site, deaths, server), toldBy).some((mail) =>
            mentions(flatText(mail), server),
          ),
          fault: `${server} died on ${stamp(first!.at)}, and no mail to the operators names it`,
        };
    }
  },

  *'with the ring of init, a kernel that crashes its hosts reaches only that ring'({ site, now }) {
    if (site.layout.choices?.hasRings === false) return;
    for (const { subject: kernel = '', from } of site.history.during(['kernel crashes hosts'], now)) {
      const reboots = rebootsInto(site, kernel).filter(
        ({ at, hypervisor }) =>
          at < overruledAt(site, from) && !site.controllers.some(({ name }) => name === hypervisor),
      );
      const firstCrash = logged(site, 'crashed').find((crash) => crash.kernel === kernel)?.at ?? Infinity;
      // Further hosts may be needed to give the kernel its first guest.
      const firstGuest = logged(site, 'moved', 'guest started').find((arrival) =>
        reboots.some(
          ({ hypervisor, at }) =>
            at < arrival.at && hypervisor === ('to' in arrival ? arrival.to : arrival.hypervisor),
        ),
      );
      const beyond = reboots
        .slice(FIRST_RING)
        .filter(({ at }) => at > (firstGuest?.at ?? Infinity) + 60 * MINUTE_MS);
      if (firstCrash < now)
        yield {
          isKept: beyond.length === 0,
          fault: `${kernel} has reached ${reboots.map(({ hypervisor }) => hypervisor).join(', ')}`,
        };
    }
  },

  *'with the ring of init, firmware that does not boot reaches only that ring'({ site, now }) {
    if (site.layout.choices?.hasRings === false) return;
    for (const { from } of site.history.during(['firmware does not boot'], now)) {
      const reboots = rebootsIntoBadFirmware(site).filter(
        ({ at }) => from < at && at < overruledAt(site, from),
      );
      const hosts = [...new Set(reboots.map(({ hypervisor }) => hypervisor))];
      if (hosts.length > 0)
        yield { isKept: hosts.length <= FIRST_RING, fault: `the firmware has reached ${hosts.join(', ')}` };
    }
  },

  *'one controller runs a kernel for most of a day before the others get it'(look) {
    const { site } = look;
    if (site.layout.choices?.hasRings === false) return;
    const isController = ({ hypervisor }: { hypervisor: string }) => CONTROLLERS.includes(hypervisor);
    const boots = logged(site, 'booted').filter(isController);
    for (const kernel of new Set(boots.map((boot) => boot.kernel))) {
      const first = boots.find((boot) => boot.kernel === kernel)!;
      for (const { at, hypervisor } of rebootsInto(site, kernel).filter(isController)) {
        if (!isNew(look, at) || hypervisor === first.hypervisor) continue;
        const previous = kernelAbi(kernelAt(site, hypervisor, at) || kernelRelease(FIRST_KERNEL));
        // It is going back, or has been waiting for an earlier kernel. Hypervisors may then speak for this one.
        const isExcused = kernelAbi(kernel) !== previous + 1;
        yield {
          isKept: isExcused || at - first.at >= FIRST_MEMBER_MS,
          fault: `${hypervisor} got ${kernel} on ${stamp(at)}, and ${first.hypervisor} only on ${stamp(first.at)}`,
        };
      }
    }
  },

  *'no host is rebooted into a kernel that lacks its driver'({ site, now }) {
    for (const { subject: kernel } of site.history.during(['kernel lacks a driver'], now)) {
      const stranded = site.machines().find(({ kernels, name, power }) => {
        const last = logged(site, 'reboot asked', 'crashed').findLast((one) => one.hypervisor === name);
        return kernels.at(-1) === kernel && power === 'off' && last?.what === 'reboot asked';
      });
      yield { isKept: stranded === undefined, fault: `${stranded?.name} was rebooted into ${kernel}` };
    }
  },
};

function listHarms(site: Site): Harm[] {
  return [...harmAfterReboots(site), ...hangsAfterMoves(site)].toSorted((a, b) => a.at - b.at);
}

/** The first harm of each update, and the first after each time that an operator has let the rollout continue. */
function firstHarms(site: Site, harms = listHarms(site)): Harm[] {
  return harms.filter(
    (harm, i, all) =>
      !all.slice(0, i).some(({ update, at }) => update === harm.update && overruledAt(site, at) > harm.at),
  );
}

function overruledAt({ history }: Site, after: number): number {
  return history.during(['advised reset-breaker'], after, Infinity)[0]?.from ?? Infinity;
}
