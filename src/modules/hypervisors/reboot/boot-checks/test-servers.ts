/** Which hypervisors start test servers, and on which hosts a failure is compared. */

import { type Armed, whyNotArmed } from '../../../../common/dry-run.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { judgeBoot } from '../../harm/trial/watched-boots.ts';
import { listNewVersions, listVersions, type Update } from '../../names/update.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import type { WatchedBoot, WatchedMachines } from '../../tables/watched-machines.ts';

/**
 * A boot loader writes a block or two, and a Linux that has mounted its disk writes far more. The measurements are in
 * test/suites/real-hypervisors/README.md.
 */
export const WRITTEN_BY_BOOT = 64 * 1024;

type Canary = RebootSettings['canary'];

export type TestServerSpec = {
  readonly image: string;
  readonly imageName: string;
  readonly flavor: string;
  /** No hypervisor with less free disk is given the image. Absent if the site has chosen the image. */
  readonly freeDiskGb?: number;
  readonly exceedsQuota?: boolean;
};

/** A job that is armed only for some projects has no permission to create a server in Nightshift's own. */
export function startsTestServers(canary: Canary, armed: Armed): boolean {
  return canary === undefined ? typeof armed !== 'object' || !('projects' in armed) : canary !== false;
}

/** Whether the update still lacked hosts when this one got it. `machines` must not have those that have failed. */
export function isRingHost(boot: WatchedBoot, machines: WatchedMachines): boolean {
  const { stage } = judgeBoot(boot, machines, boot.since - 1);
  return stage === 'first ring' || stage === 'later ring';
}

export function hasFreeDisk(host: Hypervisor | undefined, diskGb: number): boolean {
  return host !== undefined && host.capacity.diskGb - host.used.diskGb >= diskGb;
}

interface Comparison {
  readonly name: string;
  /** Absent if the hypervisor has got none, as after a maintenance. */
  readonly update: Update | undefined;
  readonly machines: WatchedMachines;
  readonly armed: Armed;
  readonly claimed: readonly string[];
  readonly freeDiskGb?: number | undefined;
}

/** The hypervisors in service that lack the update: first those with the least of it, then the most alike and the emptiest. */
export function listHostsToCompare(
  hypervisors: readonly Hypervisor[],
  { name, update, machines, armed, claimed, freeDiskGb }: Comparison,
): string[] {
  const host = hypervisors.find((one) => one.name === name);
  const versions = update === undefined ? [] : listNewVersions(update);
  return hypervisors
    .filter((other) => other !== host && other.up && other.disabled === undefined)
    .filter((other) => !claimed.includes(other.name) && whyNotArmed(armed, other.aggregates) === undefined)
    .filter((other) => freeDiskGb === undefined || hasFreeDisk(other, freeDiskGb))
    .map((other) => {
      const boot = machines[other.name]?.boot;
      const shared = versions.filter((version) => boot && listVersions(boot).includes(version)).length;
      const freeMb = other.capacity.ramMb - other.used.ramMb;
      return { name: other.name, shared, likeness: rateLikeness(host, other), freeMb };
    })
    .filter(({ shared }) => shared === 0 || shared < versions.length)
    .toSorted((a, b) => a.shared - b.shared || b.likeness - a.likeness || b.freeMb - a.freeMb)
    .map((other) => other.name);
}

/** The aggregates that have metadata decide which flavors a hypervisor takes, so they weigh more than its kind. */
export function rateLikeness(host: Hypervisor | undefined, other: Hypervisor): number {
  if (host === undefined) return 0;
  const hasSameType = host.properties?.toSorted().join() === other.properties?.toSorted().join();
  return 2 * Number(hasSameType) + Number(kindOf(host) === kindOf(other));
}
