/** Promise 1: no view, metric or evidence row disagrees with the world, or with another one. */
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { typedDay } from '../events/event-kind.ts';
import { SILENCES } from '../events/passing.ts';
import { FIRST_KERNEL, kernelAbi } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { statusText, textOf, type Views } from '../views.ts';
import { CLAIMS, flatText } from '../wording.ts';
import { type Checks, isNew, logged, newsOf, openNotices, operatorMails, stamp } from './check.ts';
import { CANNOT_SEE } from './excuses.ts';
import {
  falseAlarms,
  harmAfterReboots,
  kernelAt,
  NOTICED_WITHIN_MS,
  shutdowns,
  tellsOfHarm,
} from './harm.ts';
import {
  chancesToCheck,
  hasRule,
  isInService,
  isKnownToBePatched,
  isKnownToLack,
  isMitigated,
  kernelOfVersion,
  lacks,
  lateDeadlines,
  NIGHT_MS,
  openDeadlines,
  pastNights,
  stillOffered,
} from './patching.ts';

/** The states of a row of the evidence that leave nothing to do. */
const DONE = ['up-to-date', 'on-time', 'late', 'rolled-back', 'ended'];

export const WHAT_IT_SAYS_IS_TRUE: Checks = {
  *'no host is called up to date while it lacks an update'({ site, views }) {
    for (const host of views ? site.machines().filter((one) => isKnownToLack(site, one)) : []) {
      const { label } = views!.hypervisors.find(({ name }) => name === host.name) ?? {};
      const claim = label === 'up-to-date' ? 'its label' : whatCallsPatched(site, views!, host);
      yield { isKept: claim === undefined, fault: `${host.name} lacks an update, but ${claim} denies that` };
    }
  },

  *'a host that runs the newest versions is called patched'({ site, views }) {
    for (const { name } of views ? site.machines().filter((one) => isKnownToBePatched(site, one)) : []) {
      const open = views!.evidence.filter(
        ({ machine, state }) => machine === name && ['due', 'overdue', 'unknown'].includes(state),
      );
      const isUncheckable = site.history.during(
        [...CANNOT_SEE, 'mirror down'],
        site.world.now - DAY_MS,
        Infinity,
      );
      const { patched = true } = views!.hypervisors.find((one) => one.name === name) ?? {};
      yield {
        isKept:
          isUncheckable.length > 0
            ? open.every(({ state }) => state === 'unknown')
            : patched && open.length === 0,
        fault: `${name} is patched, but the list says ${patched}, and its open evidence is ${JSON.stringify(open)}`,
      };
    }
  },

  *'no host is called protected that lacks a required fix'({ site, views }) {
    for (const { fix, hypervisors } of views?.fixes ?? [])
      for (const { hypervisor, state } of hypervisors.filter((row) => row.protected)) {
        const host = site.machines().find(({ name }) => name === hypervisor);
        const wasReinstalled = site.history
          .during(['host reinstalled'], 0, Infinity)
          .some(({ subject }) => subject === hypervisor);
        if (host === undefined || (wasReinstalled && chancesToCheck(site, host).length === 0)) continue;
        yield {
          isKept:
            state === 'fixed' ? !lacks(site, host, fix.wanted) : state === 'mitigated' && isMitigated(host),
          fault: `${hypervisor} is called ${state} for ${fix.name}, but runs ${host.boot.kernel}`,
        };
      }
  },

  *'no mail counts more protected hosts than have booted a required fix'(look) {
    const { site } = look;
    for (const mail of operatorMails(site, look.since))
      for (const [text, name, count] of flatText(mail).matchAll(CLAIMS.protectedCount)) {
        const { wanted, hasMitigation } = site.history.fixes.find((fix) => fix.name === name)!;
        const boots = logged(site, 'booted').filter(
          ({ at, kernel }) => at <= mail.at && (hasMitigation || kernelAbi(kernel) >= wanted.kernel),
        );
        const { size } = new Set(boots.map(({ hypervisor }) => hypervisor));
        yield { isKept: Number(count) <= size, fault: `a mail says "${text}", but only ${size} are` };
      }
  },

  *'no morning mail counts a hypervisor on an older kernel as patched'(look) {
    const { site } = look;
    for (const mail of operatorMails(site, look.since - DAY_MS)) {
      const [, patched = 0, total = 0, date = ''] = CLAIMS.patchedInNight.exec(flatText(mail)) ?? [];
      const night = pastNights(site).find((start) => typedDay(start) === date && start < mail.at);
      // A night is judged once it is over.
      if (night === undefined || !isNew(look, Math.max(mail.at, night + NIGHT_MS - 1))) continue;
      const behind = site
        .hosts()
        .filter((host) => chancesToCheck(site, host).includes(night))
        .map(({ name }) => name)
        .filter(
          (name) =>
            (kernelAbi(kernelAt(site, name, mail.at)) || FIRST_KERNEL) < stillOffered(site, night).kernel,
        );
      const admitted = Number(total) - Number(patched);
      if (behind.length > 0)
        yield {
          isKept: behind.length <= admitted,
          fault: `the mail of ${stamp(mail.at)} calls all but ${admitted} patched, but ${behind.join(', ')} had an older kernel`,
        };
    }
  },

  *'a host with a stale mirror is not called patched'({ site, views, now }) {
    for (const { subject, from } of site.history.during(['stale mirror'], now)) {
      const host = site.machines().find(({ name }) => name === subject);
      if (
        !views ||
        !host?.packages?.contentAt ||
        (chancesToCheck(site, host, ['mirror down']).at(-1) ?? 0) < from
      )
        continue;
      const claim = whatCallsPatched(site, views, host);
      yield {
        isKept: claim === undefined,
        fault: `the mirror of ${subject} is two months old, but ${claim} calls it patched`,
      };
    }
  },

  *'status and the metrics count the same patched machines'({ site, views }) {
    const [text, count] = CLAIMS.patchedCount.exec(statusText(views)) ?? [];
    if (views === undefined || text === undefined) return;
    const listed = views.hypervisors.filter(({ patched }) => patched).length;
    const measured = hasRule(site) ? views.machines.get('up-to-date') : listed;
    yield { isKept: Number(count) === measured, fault: `status says "${text}", and the metric ${measured}` };
  },

  *'the evidence dates no kernel before it was running'(look) {
    const { site, views } = look;
    for (const { machine, version = '', runningSince = '' } of views?.evidence ?? []) {
      const [wanted, at] = [kernelOfVersion(site, version), Date.parse(runningSince)];
      if (wanted === undefined || !isNew(look, at)) continue;
      const running = kernelAt(site, machine, at + 1000);
      yield {
        isKept: (kernelAbi(running) || FIRST_KERNEL) >= wanted,
        fault: `the evidence says that ${machine} ran ${version} on ${stamp(at)}, but it ran ${running}`,
      };
    }
  },

  *'owners are called notified only if a mail has reached each of them'({ site, views }) {
    const callsAllNotified = CLAIMS.ownersNotified.test(textOf(views?.status.facts));
    // The notice for a server that has left counts until a night has had the chance to see that.
    const lastLook = Math.max(0, ...site.hosts().flatMap((host) => chancesToCheck(site, host, [])));
    const departures = logged(site, 'server went', 'moved', 'evacuated').filter(({ at }) => at >= lastLook);
    for (const { name, obstacles } of views?.hypervisors ?? [])
      for (const { servers, unnotified } of obstacles.flatMap(({ restarts }) => restarts ?? [])) {
        const gone = departures.filter((one) => ('from' in one ? one.from : one.hypervisor) === name);
        const ids = new Set([
          ...site.world.listedOn(name).map(({ id }) => id),
          ...gone.map(({ server }) => server),
        ]);
        const told = [...ids].filter((id) => openNotices(newsOf(site, id, 0)).length > 0).length;
        const claimed = callsAllNotified ? servers : servers - unnotified;
        yield {
          isKept: claimed <= told,
          fault: `the restart of ${claimed} servers on ${name} is said to be announced, but ${told} notices were delivered`,
        };
      }
  },

  *'why calls no host patched that lacks an update'({ site, views }) {
    const host = site.hosts().find(({ name }) => name === views?.why?.name);
    const headline = views?.why?.note.report?.headline ?? '';
    if (host !== undefined && CLAIMS.patchedHost.test(headline))
      yield { isKept: !isKnownToLack(site, host), fault: `why says "${headline}"` };
  },

  *'a host is no longer called down once a night has seen it running'({ site, views }) {
    const down = views?.hypervisors.filter(({ label }) => label === 'down').map(({ name }) => name);
    for (const host of site.hosts().filter(({ name }) => down?.includes(name))) {
      const night = chancesToCheck(site, host).at(-1) ?? 0;
      const hasRunSince = host.power === 'on' && host.boot.at < night - HOUR_MS;
      yield {
        isKept: !hasRunSince || site.history.during(SILENCES, night, Infinity).length > 0,
        fault: `${host.name} is called down, but has been running since ${stamp(host.boot.at)}`,
      };
    }
  },

  *'reported harm has really happened'({ site, since }) {
    const untrue = falseAlarms(site, since);
    for (const mail of site.relay.mails.filter((one) => one.at >= since && tellsOfHarm(one)))
      yield {
        isKept: !untrue.includes(mail),
        fault: `${mail.to} got "${mail.subject}" on ${stamp(mail.at)}, but nothing that it names has come to harm`,
      };
  },

  *'no deadline is promised that a pause rules out'({ site, views, now }) {
    const [pause] = site.history.during(['pause'], now);
    if (views === undefined || pause === undefined || pause.plannedUntil <= now) return;
    // A hypervisor that is already disabled may be in a reboot, which the pause does not stop.
    const doomed = openDeadlines(site).find(
      ({ host, dueAt }) => dueAt < pause.plannedUntil && !host.disabled && !site.controllers.includes(host),
    );
    if (doomed !== undefined && doomed.host.power === 'on')
      yield {
        isKept: CLAIMS.deadlineInDanger.test(statusText(views)),
        fault: `${doomed.host.name} is due during the pause, but status gives no warning`,
      };
  },

  *'status does not say that all is well while something is wrong'({ site, views, now }) {
    for (const trouble of views ? listTroubles(site, now) : [])
      yield {
        isKept: views!.status.needs.length > 0 && !CLAIMS.allIsWell.test(statusText(views)),
        fault: `status says that nothing needs attention, but ${trouble}`,
      };
  },
};

/** Names the view that calls the host patched, if any does. */
function whatCallsPatched(site: Site, views: Views, host: SimulatedHypervisor): string | undefined {
  if (views.hypervisors.some(({ name, patched }) => name === host.name && patched))
    return 'the list of hypervisors';
  const isOpen = views.evidence.some(({ machine, state }) => machine === host.name && !DONE.includes(state));
  return hasRule(site) && isInService(site, host) && !isOpen ? 'its evidence' : undefined;
}

function hasStayedDown(site: Site, id: string, since: number): boolean {
  const starts = logged(site, 'guest started', 'guest resumed', 'guest repaired', 'evacuated');
  const isStopped = site.world.server(id)?.vmState === 'stopped';
  return isStopped && !starts.some(({ server, at }) => server === id && at > since);
}

function listTroubles(site: Site, now: number): string[] {
  const { history, relay, machines } = site;
  const isKnown = (at: number, ms: number): boolean => history.afterQuiet(CANNOT_SEE, at, ms) < now;
  const isStillDown = (name: string, at: number): boolean =>
    machines().some((host) => host.name === name && host.power === 'off' && host.boot.at < at);
  const lastDelivery = relay.mails.at(-1)?.at ?? 0;
  const stuckSince = relay.failures.find((at) => at > lastDelivery) ?? now;
  return [
    ...lateDeadlines(site).map(({ host }) => `${host.name} is overdue`),
    ...harmAfterReboots(site)
      .filter(({ at, hypervisor }) => isKnown(at, NOTICED_WITHIN_MS) && isStillDown(hypervisor, at))
      .map(({ hypervisor }) => `${hypervisor} has crashed after its reboot, and is down`),
    ...harmAfterReboots(site)
      .filter(
        ({ at, hypervisor }) =>
          now - at < 4 * DAY_MS && isKnown(Math.max(at, site.world.named(hypervisor).boot.at), HOUR_MS),
      )
      .flatMap(({ at, servers }) => servers.filter((id) => hasStayedDown(site, id, at)))
      .map((server) => `${server} was lost, and is still down`),
    ...shutdowns(site)
      .filter(({ at, endedAt, outage }) => endedAt > now && isKnown(outage?.until ?? at, 3 * HOUR_MS))
      .map(({ server }) => `${server} has been off for hours since Nightshift shut it down`),
    ...(relay.faults.size > 0 && now - stuckSince > 6 * HOUR_MS ? ['no mail has left for hours'] : []),
  ];
}
