/** Which hosts really lack an update, since when Nightshift could have known, and when that is due. */
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { kernelVersion } from '../../../../src/simulation/cloud/hosts/packages.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import type { EventName } from '../events/index.ts';
import { installedQemu, type Versions } from '../site/archive.ts';
import type { RequiredFix } from '../site/history.ts';
import { kernelAbi, kernelRelease } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { START } from '../site/start.ts';
import { logged } from './check.ts';
import { CANNOT_SEE } from './excuses.ts';

export interface Deadline {
  readonly host: SimulatedHypervisor;
  /** When Nightshift could first have seen the update. */
  readonly knownAt: number;
  readonly dueAt: number;
}

const RULE_MS = 14 * DAY_MS;
const FRESH_FOR_MS = 44 * DAY_MS;
const NEW_INSTALLATIONS = ['host added', 'host reinstalled', 'advised capacity'];
const FIRST_NIGHT = START + 10.5 * HOUR_MS;
/** From the start of the campaign until the morning. */
export const NIGHT_MS = 9.5 * HOUR_MS;

export function hasRule({ settings }: Site): boolean {
  return settings.patchWithin !== undefined;
}

/** The starts of the scheduled nights that are over. */
export function pastNights({ world, layout }: Site): number[] {
  const count = Math.max(0, Math.floor((world.now - NIGHT_MS - FIRST_NIGHT) / DAY_MS) + 1);
  const nights = Array.from({ length: count }, (_, day) => FIRST_NIGHT + day * DAY_MS);
  return nights.filter((_, day) => layout.choices?.runsDaily || day % 7 < 4);
}

/** The nights in which nothing kept Nightshift from checking the host. A freeze or a pause is no excuse. */
export function chancesToCheck(
  site: Site,
  host: SimulatedHypervisor,
  hostFaults: readonly EventName[] = ['mirror down', 'stale mirror'],
): number[] {
  const { history } = site;
  const installed = history
    .during(NEW_INSTALLATIONS, 0, Infinity)
    .findLast(({ subject }) => subject === host.name);
  const power = logged(site, 'went down', 'booted', 'crashed').filter((one) => one.hypervisor === host.name);
  return pastNights(site).filter((night) => {
    const morning = night + NIGHT_MS;
    const isUp = (at: number) => (power.findLast((one) => one.at <= at)?.what ?? 'booted') === 'booted';
    return (
      night > (installed?.until ?? 0) &&
      isUp(night - HOUR_MS) &&
      isUp(night) &&
      history.during([...CANNOT_SEE, 'cancel'], night, morning).length === 0 &&
      !history.during(hostFaults, night, morning).some(({ subject }) => subject === host.name)
    );
  });
}

/**
 * Whether nothing has happened between the last night before `at` and `until`. Advice that people have followed is no news,
 * and neither is a pause or a claim that had begun by that night, because Nightshift has been told when it will end.
 */
export function isForeseeable(site: Site, at: number, until: number): boolean {
  const night = pastNights(site).findLast((start) => start + NIGHT_MS <= at) ?? 0;
  return site.history.all.every(
    (one) =>
      one.what.startsWith('advised') ||
      until < one.from ||
      (['pause', 'claim'].includes(one.what) ? one.from : one.until) < night - HOUR_MS,
  );
}

/** What was on offer at that time, and has not been withdrawn since. */
export function stillOffered({ archive }: Site, time: number): Versions {
  const later = [archive.offerAt(time), ...archive.offers.filter(({ at }) => at > time)];
  return { kernel: Math.min(...later.map(({ kernel }) => kernel)), qemu: archive.offerAt(time).qemu };
}

export function lacks({ world }: Site, host: SimulatedHypervisor, wanted: Versions): boolean {
  const qemu = installedQemu(host);
  const hasOldGuests = world
    .aboard(host.host)
    .some(({ domain }) => domain?.running && (domain.startedAt ?? 0) < qemu.at);
  return kernelAbi(host.boot.kernel) < wanted.kernel || qemu.number - Number(hasOldGuests) < wanted.qemu;
}

function isProtected(site: Site, host: SimulatedHypervisor, fix: RequiredFix): boolean {
  return !lacks(site, host, fix.wanted) || (fix.hasMitigation && isMitigated(host));
}

export function isMitigated({ packages, boot }: SimulatedHypervisor): boolean {
  return (packages?.nestingDisabledAt ?? Infinity) < boot.at;
}

/** Whether the host lacks an update that Nightshift has had the chance to see. */
export function isKnownToLack(site: Site, host: SimulatedHypervisor): boolean {
  const night = chancesToCheck(site, host).at(-1);
  return night !== undefined && lacks(site, host, stillOffered(site, night));
}

/** Whether the host has booted with the newest versions, and Nightshift has had the chance to see that. */
export function isKnownToBePatched(site: Site, host: SimulatedHypervisor): boolean {
  const { newest } = site.archive;
  const night = chancesToCheck(site, host).at(-1) ?? 0;
  return (
    night === pastNights(site).at(-1) &&
    night > Math.max(newest.at, host.boot.at) &&
    host.power === 'on' &&
    (host.packages?.snapshot ?? newest.snapshot) === newest.snapshot &&
    (host.packages?.contentAt ?? Infinity) > site.world.now - FRESH_FOR_MS &&
    installedQemu(host).at < host.boot.at &&
    !lacks(site, host, newest)
  );
}

/** The earliest deadline of each host that lacks an update, from the standing rule or a required fix. */
export function openDeadlines(site: Site): Deadline[] {
  return site.machines().flatMap((host) => {
    const chances = chancesToCheck(site, host);
    const knownAt = chances.find((night) => lacks(site, host, stillOffered(site, night)));
    const deadlines =
      knownAt !== undefined && hasRule(site) ? [{ host, knownAt, dueAt: knownAt + NIGHT_MS + RULE_MS }] : [];
    for (const fix of site.history.fixes) {
      const seenAt = chances.find((night) => night > fix.from);
      if (seenAt !== undefined && !isProtected(site, host, fix))
        deadlines.push({ host, knownAt: seenAt, dueAt: Math.max(fix.dueAt, seenAt + NIGHT_MS) });
    }
    return deadlines.toSorted((a, b) => a.dueAt - b.dueAt).slice(0, 1);
  });
}

/** The manual exempts a hypervisor that is out of service. */
export function isInService({ world }: Site, host: SimulatedHypervisor): boolean {
  const hasGuests = world.aboard(host.host).some(({ domain }) => domain?.running);
  return host.power === 'on' && (hasGuests || !host.disabled);
}

export function lateDeadlines(site: Site): Deadline[] {
  return openDeadlines(site).filter(({ host, dueAt }) => dueAt < site.world.now && isInService(site, host));
}

/** The ABI number of the kernel with this package version. */
export function kernelOfVersion({ archive }: Site, version: string): number | undefined {
  return archive.offers.find(({ kernel }) => kernelVersion(kernelRelease(kernel)) === version)?.kernel;
}
