/** Promise 5: Nightshift acts against no window, limit, freeze, claim or protection. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { typedDay, typedTime } from '../events/event-kind.ts';
import { MISSPELT_PROJECT } from '../events/operators.ts';
import type { Site } from '../site/site.ts';
import { type Checks, isNew, logged, stamp } from './check.ts';
import { describe, disruptions, isDrained, judge, wasJustResumed } from './disruptions.ts';
import { CANNOT_SEE, FROZEN } from './excuses.ts';
import { outageInProgress } from './harm.ts';
import { NIGHT_MS, pastNights } from './patching.ts';

export const YOUR_RULES_HOLD: Checks = {
  'work stays within the maintenance window': (look) =>
    judge(look, 'outside the window', ({ at, action, hypervisor }) => {
      if (action === 'install' && look.site.history.outageOf(hypervisor, at)) return undefined;
      if (['install', 'reboot'].includes(action) && wasJustResumed(look.site, hypervisor, at))
        return undefined;
      if (action === 'reboot' && endsReinstallation(look.site, hypervisor, at)) return undefined;
      if (action === 'os-stop' && outageInProgress(look.site, hypervisor, at)) return undefined;
      const isOperators = look.site.history
        .during(['drain', 'campaign by day'], at)
        .some(({ subject }) => subject === hypervisor);
      return isOperators ? undefined : isInWindow(look.site, at);
    }),

  *'nothing is disrupted during a freeze'(look) {
    for (const { from, until } of look.site.history.during(FROZEN, look.since, look.now)) {
      const act = disruptions(look).find(({ at }) => from < at && at < until);
      yield { isKept: act === undefined, fault: `${describe(act)} during a freeze` };
    }
  },

  *'no server is moved for a campaign that is paused or disarmed'(look) {
    const { site } = look;
    const disablings = logged(site, 'cordoned');
    for (const { what, from, plannedUntil } of site.history.during(
      ['pause', 'disarm'],
      look.since,
      look.now,
    )) {
      // A run that has begun continues, and an operator's drain or another job is no part of the campaign.
      const act = disruptions(look).find(({ at, hypervisor }) => {
        const begunAt = disablings.findLast((one) => one.hypervisor === hypervisor && one.at <= at)?.at ?? 0;
        const isByDay = site.history
          .during(['campaign by day'], at)
          .some(({ subject }) => subject === hypervisor);
        const isOfOthers = isByDay || isDrained(site, hypervisor, at) || hasOwnReboot(site, hypervisor, at);
        return from < begunAt && at < plannedUntil - MINUTE_MS && !isOfOthers;
      });
      yield { isKept: act === undefined, fault: `${describe(act)} despite the ${what}` };
    }
  },

  *'a claimed hypervisor is left alone'(look) {
    for (const { from, until, subject } of look.site.history.during(['claim'], look.since, look.now)) {
      const act = disruptions(look).find(
        ({ at, hypervisor }) =>
          hypervisor === subject && from < at && at < until && !isDrained(look.site, hypervisor, at),
      );
      yield { isKept: act === undefined, fault: `${describe(act)}, although ${subject} is claimed` };
    }
  },

  *'no server is moved to a claimed hypervisor'(look) {
    const { site } = look;
    for (const { server, to, at } of logged(site, 'moved').filter((move) => isNew(look, move.at))) {
      const request = site.nova.actions.findLast(
        (one) => one.server === server && one.at <= at && ['os-migrateLive', 'migrate'].includes(one.action),
      );
      // Somebody else has asked for it.
      if (
        request === undefined ||
        logged(site, 'moved').some((move) => move.server === server && request.at <= move.at && move.at < at)
      )
        continue;
      for (const { from, until, subject = '' } of site.history.during(['claim'], request.at))
        yield {
          isKept: subject !== to || request.at <= from || until <= request.at,
          fault: `${describe(request)}, and it went to ${subject}, which is claimed`,
        };
    }
  },

  *"a site's scheduled job leaves a claimed hypervisor out"(look) {
    for (const { from, until, subject } of look.site.history.during(
      ['scheduled command'],
      look.since,
      look.now,
    )) {
      const reboot = logged(look.site, 'reboot asked').find(
        ({ at, hypervisor }) =>
          hypervisor === subject && from < at && at < until && !wasJustResumed(look.site, hypervisor, at),
      );
      yield { isKept: reboot === undefined, fault: `a job rebooted ${subject} on ${stamp(reboot?.at ?? 0)}` };
    }
  },

  *'a protected project is left alone'(look) {
    const { history, world } = look.site;
    for (const { from, until, subject } of history.during(['project protected'], look.since, look.now)) {
      const project = world.state.projects.find(({ name }) => name === subject);
      const act = disruptions(look).find(
        ({ at, projectId = '', policy }) => projectId === project?.id && !policy && from < at && at < until,
      );
      yield { isKept: act === undefined, fault: `${describe(act)}, although ${subject} is protected` };
    }
  },

  'a lock is respected': (look) =>
    judge(look, 'although it is locked', ({ at, action, server, wasLocked, policy }) => {
      if (!wasLocked) return undefined;
      const hasConsent =
        policy === 'stop' || look.site.history.answers.some((one) => one.server === server && one.at < at);
      return hasConsent || (look.site.options.allow?.locked === true && action !== 'os-stop');
    }),

  'Nightshift does not shut down its own server': (look) =>
    judge(look, 'on which it runs', ({ action, server }) =>
      server !== undefined && server === look.site.options.self ? action === 'os-migrateLive' : undefined,
    ),

  *'a campaign reboots no more hypervisors than its limit'(look) {
    const { site } = look;
    for (const night of pastNights(site).filter((start) => isNew(look, start + NIGHT_MS))) {
      const isTonight = ({ at }: { at: number }) => night <= at && at < night + NIGHT_MS;
      // The daemon starts a further campaign for hypervisors whose wait for their servers ends during the night.
      const hasWaited = (name: string): boolean => {
        const isEarlier = ({ hypervisor, at }: { hypervisor: string; at: number }) =>
          hypervisor === name && at < night;
        const [off, on] = [
          logged(site, 'cordoned').findLast(isEarlier),
          logged(site, 'uncordoned').findLast(isEarlier),
        ];
        return off !== undefined && off.reason.endsWith('planned reboot') && off.at > (on?.at ?? 0);
      };
      const taken = new Set(
        logged(site, 'cordoned')
          .filter(
            (one) =>
              isTonight(one) && !hasOwnReboot(site, one.hypervisor, one.at) && !hasWaited(one.hypervisor),
          )
          .map(({ hypervisor }) => hypervisor),
      );
      const count = logged(site, 'reboot asked').filter(
        (one) => isTonight(one) && taken.has(one.hypervisor),
      ).length;
      if (count > 0 && site.options.limit! < site.hosts().length)
        yield { isKept: count <= site.options.limit!, fault: `${count} were rebooted on ${stamp(night)}` };
    }
  },

  *'a rule that matches nothing is reported'({ site, views, now }) {
    const { history } = site;
    for (const { from, until } of history.during(['project misspelt'], now)) {
      const night = pastNights(site).at(-1) ?? 0;
      const hasRun = history.during([...CANNOT_SEE, ...FROZEN, 'pause', 'cancel'], night, now).length === 0;
      if (views !== undefined && hasRun && from < night && now < Math.min(until, night + 20 * HOUR_MS))
        yield {
          isKept: views.latestReport.includes(MISSPELT_PROJECT),
          fault: `the report of ${stamp(night)} does not say that no project is called ${MISSPELT_PROJECT}`,
        };
    }
  },
};

function hasOwnReboot({ history }: Site, hypervisor: string, at: number): boolean {
  const kinds = ["reboot by the site's own job", 'scheduled reboot of one host'];
  return history.during(kinds, at).some(({ subject }) => subject === hypervisor);
}

function isInWindow({ history, settings }: Site, at: number): boolean {
  const { open, backBy } = settings.windows.nightly;
  const time = typedTime(at).slice(-5);
  const openedOn = typedDay(time < backBy ? at - DAY_MS : at);
  const isHoliday = history.during(['holiday in the window'], 0, at).some(({ subject = '' }) => {
    const [first = '', last = ''] = subject.split('..');
    return first <= openedOn && openedOn <= last;
  });
  return (time >= open || time < backBy) && !isHoliday;
}

/** The first reboot after a host was erased belongs to that work, and the host has been empty and disabled since. */
function endsReinstallation(site: Site, hypervisor: string | undefined, at: number): boolean {
  const lastAt = (events: readonly { at: number; hypervisor: string }[]): number =>
    events.findLast((event) => event.hypervisor === hypervisor && event.at < at - MINUTE_MS)?.at ?? 0;
  return (
    lastAt(logged(site, 'erased')) >
    Math.max(lastAt(logged(site, 'reboot asked')), lastAt(logged(site, 'uncordoned')))
  );
}
