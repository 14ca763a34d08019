/**
 * A stream of security advisories, and servers that live under it. The rates are those at which AlmaLinux 9 published
 * updates for its base packages from May to August 2026. Ids and versions are made up. It imports no rule of the product.
 */
import { pickIndex, randomFrom } from '../../src/common/random.ts';
import { DAY_MS, HOUR_MS } from '../../src/common/time/duration.ts';
import type { SimulatedPakiti } from '../../src/simulation/pakiti.ts';

export interface Advisory {
  readonly at: number;
  readonly package: string;
  /** Pakiti's administrators tag only the serious ones. */
  readonly tag: 'High' | 'EGI-Critical' | undefined;
  readonly cves: readonly string[];
}

const OTHER_PACKAGES = ['openssl', 'openssh', 'glibc', 'python3', 'sudo', 'libxml2', 'curl', 'vim', 'rsync'];
/** The mean number of days from one advisory to the next, and the mean number of CVEs in each. */
const RATES = [
  { packages: ['kernel'], tag: 'High', days: 5, cves: 6 },
  { packages: ['kernel'], tag: undefined, days: 36, cves: 6 },
  { packages: OTHER_PACKAGES, tag: 'High', days: 4, cves: 3 },
  { packages: OTHER_PACKAGES, tag: undefined, days: 5, cves: 2 },
] as const;
const OS = 'AlmaLinux 9.8';

/** In the order of time. `monday` is the midnight at which the first day begins. Advisories come on working days. */
export function drawAdvisories(seed: number, { monday, days }: { monday: number; days: number }): Advisory[] {
  const random = randomFrom(seed);
  let number = 10_000;
  const workingDays = Array.from({ length: days }, (_, day) => day).filter((day) => day % 7 < 5);
  return workingDays.flatMap((day) =>
    RATES.filter((rate) => random() < 7 / 5 / rate.days).map(({ packages, tag, cves }) => ({
      at: monday + day * DAY_MS + 5 * HOUR_MS,
      package: packages[pickIndex(random, packages.length)]!,
      tag,
      cves: Array.from({ length: 1 + pickIndex(random, 2 * cves - 1) }, () => `CVE-2027-${(number += 1)}`),
    })),
  );
}

/** Automatic updates install everything within a day, but a kernel takes effect only after a reboot. */
export function lackedAt(advisories: readonly Advisory[], bootedAt: number, now: number): Advisory[] {
  return advisories.filter(
    ({ at, package: name }) =>
      at <= now && at > (name === 'kernel' ? bootedAt : Math.max(bootedAt, now - DAY_MS)),
  );
}

/** Returns a function that brings Pakiti up to date: it tags the new advisories, and lets each server report. */
export function reporterTo(
  pakiti: Pick<SimulatedPakiti, 'tag' | 'vulnerable' | 'report'>,
  advisories: readonly Advisory[],
): (servers: Iterable<{ readonly name: string; readonly bootedAt: number }>, now: number) => void {
  const untagged = new Set(advisories);
  return (servers, now) => {
    for (const advisory of untagged) {
      const { at, tag, cves } = advisory;
      if (at > now || !untagged.delete(advisory) || tag === undefined) continue;
      pakiti.tag(...cves.map((cve) => ({ cve, tag, at: new Date(at) })));
      pakiti.vulnerable(
        ...cves.map((cve) => ({ cve, os: OS, package: advisory.package, fixed: `${at / 1000}-1` })),
      );
    }
    for (const { name, bootedAt } of servers) {
      const cves = lackedAt(advisories, bootedAt, now).flatMap((advisory) => advisory.cves);
      pakiti.report({ host: name, os: OS, at: new Date(now), cves });
    }
  };
}
