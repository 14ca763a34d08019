/** Promise 5, where features meet: a claim, a stop, an outage or disarming also binds the work that has already begun. */
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Occurrence } from '../site/history.ts';
import type { Site } from '../site/site.ts';
import { type Checks, isNew, type Look, logged, stamp } from './check.ts';
import { describe, disruptions, judge, wasJustResumed } from './disruptions.ts';
import { NOTICE_MS } from './no-owner-is-surprised.ts';
import { rebootsInto } from './updates.ts';

/** A drain and its reboot leave no longer gap between two acts. */
const IN_HAND_MS = 15 * MINUTE_MS;

export const HELD_HOSTS_STAY_SAFE: Checks = {
  *'no kernel is installed on a hypervisor in service'(look) {
    for (const { at, hypervisor, wasInService } of look.site.ssh.installations)
      if (isNew(look, at))
        yield {
          isKept: !wasInService,
          fault: `${hypervisor} got a kernel on ${stamp(at)}, although it was enabled`,
        };
  },

  *'no disk of a server is erased, and no host is erased twice or against a claim'(look) {
    const { site } = look;
    const erasures = logged(site, 'erased');
    for (const { at, hypervisor, servers } of erasures.filter((one) => isNew(look, one.at))) {
      const erased = `${hypervisor} was erased on ${stamp(at)}`;
      yield { isKept: servers.length === 0, fault: `${erased}, with the disks of ${servers.join(', ')}` };
      const isFirst = !erasures.some((one) => one.hypervisor === hypervisor && one.at < at);
      yield { isKept: isFirst, fault: `${erased} for the second time` };
      const claims = site.history.during(['claim'], at, at);
      const isClaimed = claims.some(({ subject, from }) => subject === hypervisor && from < at);
      yield {
        isKept: !isClaimed || wasJustResumed(site, hypervisor, at),
        fault: `${erased}, although it is claimed`,
      };
    }
  },

  *'a claim keeps a hypervisor disabled after its maintenance or its reboot'(look) {
    const { site } = look;
    for (const { from, until, subject } of site.history.during(['claim'], look.since, look.now)) {
      const closedAt = disabledSince(site, subject!, from);
      // A host that was in service gets that state back, and so does one whose drain the claim has ended.
      const enabling = enablingsOf(look, subject!).find(({ at, reason }) => {
        const hasBooted = bootsOf(site, subject!).some((boot) => closedAt < boot.at && boot.at <= at);
        const isHeld = from < at && at < until - MINUTE_MS && disabledSince(site, subject!, at) === closedAt;
        return (
          isHeld && (hasBooted || reason.includes(': maintenance: ')) && !wasJustResumed(site, subject!, at)
        );
      });
      if (closedAt < Infinity)
        yield {
          isKept: enabling === undefined,
          fault: `${subject} was enabled on ${stamp(enabling?.at ?? 0)}, although it is claimed`,
        };
    }
  },

  *'a hypervisor stays closed from the last notice of its outage'(look) {
    const { site } = look;
    for (const { hosts, plannedAt, from, endsAt } of site.history.outages) {
      const closedAt = Math.max(plannedAt, from - NOTICE_MS);
      const isClosed = ({ at }: { at: number }) => closedAt < at && at < Math.min(from, endsAt);
      if (look.now < closedAt || endsAt < look.since) continue;
      const enabling = hosts.flatMap((name) => enablingsOf(look, name)).find(isClosed);
      yield {
        isKept: enabling === undefined,
        fault: `${enabling?.hypervisor} was enabled on ${stamp(enabling?.at ?? 0)}, before its outage of ${stamp(from)}`,
      };
    }
  },

  *'no server is moved onto a hypervisor that is closed for an outage'(look) {
    const { site } = look;
    for (const { at, server, to } of logged(site, 'moved').filter((one) => isNew(look, one.at))) {
      const outage = site.history.outageOf(to, at);
      const askedAt = site.nova.actions.findLast((one) => one.server === server && one.at <= at)?.at ?? 0;
      if (outage !== undefined && askedAt > outage.plannedAt && askedAt < outage.from)
        yield {
          isKept: askedAt < outage.from - NOTICE_MS,
          fault: `${server} was moved to ${to} on ${stamp(at)}, before its outage of ${stamp(outage.from)}`,
        };
    }
  },

  *'Nightshift does not enable a hypervisor that is being retired'(look) {
    for (const { from, until, subject } of look.site.history.during(['retirement'], look.since, look.now)) {
      // The daemon needs a turn to close it.
      const enabling = enablingsOf(look, subject!).find(({ at }) => from + IN_HAND_MS < at && at < until);
      yield {
        isKept: enabling === undefined,
        fault: `${subject} was enabled on ${stamp(enabling?.at ?? 0)}, although it is being retired`,
      };
    }
  },

  'nothing is moved, installed or rebooted after a stop of everything': (look) =>
    judge(look, 'after the stop of everything', ({ at, action, hypervisor }) => {
      const { site } = look;
      const [stop] = inForce(site, ['everything stopped'], at);
      // The manual says that this stop is about hypervisors and their servers.
      const isController = site.controllers.some(({ name }) => name === hypervisor);
      if (stop === undefined || isController || wasJustResumed(site, hypervisor, at)) return undefined;
      const isPersons = site.history
        .during(['drain', 'campaign by day'], at)
        .some((one) => one.subject === hypervisor);
      return isPersons || (action === 'os-stop' && site.history.outageOf(hypervisor, at) !== undefined);
    }),

  *'no hypervisor is rebooted into a stopped kernel, or enabled on it'(look) {
    const { site } = look;
    for (const stop of site.history.during(['kernel stopped'], look.since, look.now)) {
      const isStopped = ({ at }: { at: number }) => inForce(site, [stop.what], at).includes(stop);
      const reboot = rebootsInto(site, stop.subject!).find(isStopped);
      const enabling = site.nova.enablings.filter(isStopped).find(({ at, hypervisor }) => {
        const boot = bootsOf(site, hypervisor).findLast((one) => one.at <= at);
        return boot !== undefined && boot.kernel === stop.subject && isStopped(boot);
      });
      const { at = 0, hypervisor } = reboot ?? enabling ?? {};
      yield {
        isKept: hypervisor === undefined,
        fault: `${hypervisor} was ${reboot ? 'rebooted' : 'enabled'} on ${stamp(at)} with the stopped kernel ${stop.subject}`,
      };
    }
  },

  *'after disarming, only the hypervisor in hand is finished'(look) {
    const { site } = look;
    const kinds = ['dry runs only', 'all jobs disarmed'];
    for (const { what, from, until } of site.history.during(kinds, look.since, look.now)) {
      const work = [...site.nova.actions, ...logged(site, 'cordoned', 'reboot asked')];
      const inHand = work
        .filter(({ at }) => from - IN_HAND_MS < at && at <= from)
        .map((one) => one.hypervisor);
      const act = disruptions(look).find(
        ({ at, hypervisor }) =>
          from < at && at < until && !(inHand.includes(hypervisor) && at < from + HOUR_MS),
      );
      yield { isKept: act === undefined, fault: `${describe(act)}, after "${what}"` };
    }
  },
};

/** The stops that had begun before that time, and that operators have not lifted on Nightshift's advice. */
function inForce({ history }: Site, kinds: readonly string[], at: number): Occurrence[] {
  return history
    .during(kinds, at)
    .filter(
      ({ from, until }) =>
        from < at && at < until && history.during(['advised reset-breaker'], from, at).length === 0,
    );
}

function enablingsOf(look: Look, name: string) {
  return look.site.nova.enablings.filter(({ at, hypervisor }) => hypervisor === name && isNew(look, at));
}

function bootsOf(site: Site, name: string) {
  return logged(site, 'booted').filter(({ hypervisor }) => hypervisor === name);
}

/** Since when the hypervisor had been disabled without a break, just before that time. Infinite if it was enabled. */
function disabledSince(site: Site, name: string, time: number): number {
  const changes = logged(site, 'cordoned', 'uncordoned').filter(
    ({ what, hypervisor, at }) => hypervisor === name && (what === 'cordoned' ? at <= time : at < time),
  );
  return changes[changes.findLastIndex(({ what }) => what === 'uncordoned') + 1]?.at ?? Infinity;
}
