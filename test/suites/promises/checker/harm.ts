/** The harm that has really happened, and the servers that Nightshift has really shut down. */
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { STOP_LEAD_MS } from '../events/outages.ts';
import type { PlannedOutage } from '../site/history.ts';
import type { DeliveredMail } from '../site/relay.ts';
import { OPERATORS } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import { CLAIMS, flatText, mentions, readNews } from '../wording.ts';
import { logged, operatorMails } from './check.ts';
import { blamedUpdateAt, rebootsIntoBadFirmware, runsBadVersion, updateAt } from './updates.ts';

export interface Harm {
  readonly at: number;
  readonly hypervisor: string;
  readonly update: string;
  readonly servers: readonly string[];
  readonly kind: 'host crashed' | 'guest died' | 'guest hung';
  /** If `at` is only the time by which it must have shown: the earliest time at which it could. */
  readonly since?: number;
}

export interface Shutdown {
  readonly at: number;
  readonly server: string;
  readonly hypervisor: string;
  /** When it ran again, or was deleted. Infinite while it is off. */
  readonly endedAt: number;
  /** The planned outage for which it was shut down. */
  readonly outage: PlannedOutage | undefined;
}

const KILLING_UPDATES = ['kernel kills guests', 'kernel kills some guests', 'QEMU kills guests'];
/** A little less than the week of the manual, so that no check depends on its last minutes. */
const WATCHED_MS = 6.5 * DAY_MS;
/** Nova needs a minute to report a host as down, the daemon looks every five, and its turns here are coarse. */
export const NOTICED_WITHIN_MS = 9 * MINUTE_MS;

/** Crashes of hosts in the week after Nightshift has rebooted them, and guests that a bad update has killed. */
export function harmAfterReboots(site: Site): Harm[] {
  const reboots = logged(site, 'reboot asked');
  const downs = logged(site, 'went down');
  const crashes = logged(site, 'crashed').flatMap(({ at, hypervisor }): Harm[] => {
    const rebootedAt = reboots.findLast((one) => one.hypervisor === hypervisor && one.at < at)?.at ?? 0;
    const servers = downs.find((one) => one.hypervisor === hypervisor && one.at === at)!.guests;
    const isOperators =
      site.history.during(['claim', 'drain'], at).some((one) => one.subject === hypervisor) ||
      outageInProgress(site, hypervisor, at) !== undefined ||
      (servers.length === 0 && isLeftDisabled(site, hypervisor, at));
    return at - rebootedAt < WATCHED_MS && !isOperators
      ? [{ at, hypervisor, update: updateAt(site, hypervisor, at), servers, kind: 'host crashed' }]
      : [];
  });
  const arrivals = site.nova.actions.filter(({ action }) => /migrate|os-start/.test(action));
  const deaths = logged(site, 'guest died').flatMap(({ at, hypervisor, server }): Harm[] => {
    const isByUpdate = runsBadVersion(site, KILLING_UPDATES, hypervisor, at);
    const isWithHost = downs.some((one) => one.hypervisor === hypervisor && one.at === at);
    const wasMoved = arrivals.some((one) => one.server === server && one.at < at && at - one.at < DAY_MS);
    if (!isByUpdate || !wasMoved || isWithHost) return [];
    const update = blamedUpdateAt(site, KILLING_UPDATES, hypervisor, at);
    return [{ at, hypervisor, update, servers: [server], kind: 'guest died' }];
  });
  return [...crashes, ...deaths].toSorted((a, b) => a.at - b.at);
}

export function tellsOfHarm(mail: DeliveredMail): boolean {
  if (mail.to === OPERATORS) return CLAIMS.harm.test(flatText(mail));
  return readNews(mail).some(({ kind }) => kind === 'harmed');
}

/** The mails that tell operators of harm and name nothing that has come to any, or an owner of harm to a healthy server. */
export function falseAlarms(site: Site, since = 0): DeliveredMail[] {
  const failures = site.history.during(['reboot fails', 'server fails'], 0, Infinity);
  const victims = [
    ...logged(site, 'crashed', 'guest died').map((one) => ({
      at: one.at,
      name: 'server' in one ? one.server : one.hypervisor,
    })),
    ...logged(site, 'went down')
      .filter(({ hypervisor, at }) => outageInProgress(site, hypervisor, at))
      .flatMap(({ at, guests }) => guests.map((name) => ({ at, name }))),
    ...rebootsIntoBadFirmware(site).map(({ at, hypervisor }) => ({ at, name: hypervisor })),
    ...failures.map(({ from, subject = '' }) => ({ at: from, name: subject })),
  ];
  return site.relay.mails.filter((mail) => {
    if (mail.at < since || !tellsOfHarm(mail)) return false;
    const harmed = new Set(victims.filter(({ at }) => at <= mail.at).map(({ name }) => name));
    const text = flatText(mail);
    if (CLAIMS.lossOnHost.test(text))
      for (const { at, hypervisor } of logged(site, 'guest died')) if (at <= mail.at) harmed.add(hypervisor);
    if (mail.to === OPERATORS) return !harmed.values().some((name) => mentions(text, name));
    return readNews(mail).some(({ kind, server }) => kind === 'harmed' && !harmed.has(server));
  });
}

/** At a site with good updates: the mails whose subject doubts a server's signs of life, although none that they name has hung. */
export function falseSuspicions(site: Site): DeliveredMail[] {
  return site.relay.mails.filter((mail) => {
    const hangs = site.history.during(['guest hangs'], 0, mail.at);
    return (
      CLAIMS.missingSign.test(mail.subject) &&
      !hangs.some(({ subject }) => mentions(flatText(mail), subject!))
    );
  });
}

/** After a failed reboot, operators have been asked to repair the host, which they may do by rebooting it. */
function isLeftDisabled(site: Site, hypervisor: string, at: number): boolean {
  const change = logged(site, 'cordoned', 'uncordoned').findLast(
    (one) => one.hypervisor === hypervisor && one.at < at,
  );
  if (change?.what !== 'cordoned') return false;
  return operatorMails(site, change.at, at).some((mail) =>
    flatText(mail).includes(`nightshift resume ${hypervisor}`),
  );
}

/** Nobody needs a second mail if a server keeps dying, even if it first died of something else that day. */
export function startOfTrouble(site: Site, harms: readonly Harm[], server: string): number {
  const firstHarm = harms.find(({ servers }) => servers.includes(server))!.at;
  const death = logged(site, 'guest died').find(
    (one) => one.server === server && one.at > firstHarm - DAY_MS,
  );
  return Math.min(firstHarm, death?.at ?? Infinity);
}

/** Empty before its first boot in the story. */
export function kernelAt(site: Site, hypervisor: string, time: number): string {
  return (
    logged(site, 'booted').findLast((one) => one.hypervisor === hypervisor && one.at <= time)?.kernel ?? ''
  );
}

export function shutdowns(site: Site): Shutdown[] {
  const ends = logged(site, 'guest started', 'server went', 'evacuated');
  return site.nova.actions
    .filter(({ action, wasRunning }) => action === 'os-stop' && wasRunning)
    .map(({ at, server, hypervisor }) => ({
      at,
      server,
      hypervisor,
      endedAt: ends.find((one) => one.server === server && one.at > at)?.at ?? Infinity,
      outage: outageInProgress(site, hypervisor, at),
    }));
}

/** The shutdowns for a reboot. */
export function restarts(site: Site): Shutdown[] {
  return shutdowns(site).filter(({ outage }) => outage === undefined);
}

export function outageInProgress(
  { history }: Site,
  hypervisor: string,
  at: number,
): PlannedOutage | undefined {
  const outage = history.outageOf(hypervisor, at);
  return outage !== undefined && at >= outage.from - STOP_LEAD_MS ? outage : undefined;
}
