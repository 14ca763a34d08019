/** Which hypervisors start test servers, what those are made of, and on which hosts a failure is compared. */

import { type Armed, whyNotArmed } from '../../../../common/dry-run.ts';
import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import type { Firmware, TestServerParts } from '../../../openstack/fleet/test-servers.ts';
import { judgeBoot } from '../../harm/trial/watched-boots.ts';
import type { UntriedStarts } from '../../names/untried-starts.ts';
import { listNewVersions, listVersions, type Update } from '../../names/update.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import type { WatchedBoot, WatchedMachines } from '../../tables/watched-machines.ts';

/**
 * A boot loader writes a block or two, and a Linux that has mounted its disk writes far more. The measurements are in
 * test/suites/real-hypervisors/README.md.
 */
export const WRITTEN_BY_BOOT = 64 * 1024;

/** Many images declare no minimum, and do not boot with less. */
const LEAST_RAM_MB = 1024;

type Canary = RebootSettings['canary'];

export type TestServerSpec = { readonly image: string; readonly imageName: string; readonly flavor: string };

/** A job that is armed only for some projects has no permission to create a server in Nightshift's own. */
export function startsTestServers(canary: Canary, armed: Armed): boolean {
  return canary === undefined ? typeof armed !== 'object' || !('projects' in armed) : canary !== false;
}

/** Whether the update still lacked hosts when this one got it. `machines` must not have those that have failed. */
export function isRingHost(boot: WatchedBoot, machines: WatchedMachines): boolean {
  const { stage } = judgeBoot(boot, machines, boot.since - 1);
  return stage === 'first ring' || stage === 'later ring';
}

/** One for each firmware in use, unless the site has named an image. */
export function chooseTestServers(
  parts: TestServerParts,
  { hypervisors, servers }: Pick<Fleet, 'hypervisors' | 'servers'>,
  name: string,
  written: { readonly image?: string | undefined; readonly flavor?: string | undefined } = {},
): (TestServerSpec | UntriedStarts)[] {
  const host = hypervisors.find((one) => one.name === name);
  const likeness = new Map(hypervisors.map((other) => [other.name, rateLikeness(host, other)]));
  // What runs on like hosts meets their aggregates and their architecture.
  const rate = (users: readonly Server[] = []): number =>
    users.reduce((best, { hypervisor }) => Math.max(best, likeness.get(hypervisor) ?? 0), 0);
  const byFlavor = Map.groupBy(servers, ({ flavor }) => flavor?.name);
  const byImage = Map.groupBy(servers, ({ image }) => image);
  const flavors = parts.flavors
    .map((flavor) => ({ ...flavor, rating: rate(byFlavor.get(flavor.name)) }))
    .toSorted((a, b) => b.rating - a.rating || a.ramMb - b.ramMb);
  const images = parts.images
    .map((image) => ({
      ...image,
      rating: rate(byImage.get(image.id)),
      uses: byImage.get(image.id)?.length ?? 0,
    }))
    .toSorted((a, b) => b.rating - a.rating || b.uses - a.uses);

  function fit(image: Omit<TestServerParts['images'][number], 'firmware'>): TestServerSpec | [] {
    const fitting = flavors.find(
      ({ ramMb, diskGb }) =>
        ramMb >= Math.max(image.ramMb, LEAST_RAM_MB) && (diskGb === 0 || diskGb >= image.diskGb),
    );
    const flavor = written.flavor ?? fitting?.id;
    return flavor === undefined ? [] : { image: image.id, imageName: image.name, flavor };
  }

  if (written.image !== undefined) {
    const unknown = { id: written.image, name: written.image, ramMb: 0, diskGb: 0 };
    return [
      [images.find(({ id }) => id === written.image) ?? unknown].flatMap(fit)[0] ?? { code: 'no-flavor' },
    ];
  }
  const inUse = new Set<Firmware>(servers.map(({ usesUefi }) => (usesUefi ? 'UEFI' : 'BIOS')));
  const firmwares = inUse.size > 0 ? [...inUse].toSorted() : [images[0]?.firmware];
  return firmwares.map((firmware) => {
    const ofFirmware = images.filter((image) => image.firmware === firmware);
    return (
      ofFirmware.flatMap(fit)[0] ?? { code: ofFirmware.length === 0 ? 'no-image' : 'no-flavor', firmware }
    );
  });
}

interface Comparison {
  readonly name: string;
  /** Absent if the hypervisor has got none, as after a maintenance. */
  readonly update: Update | undefined;
  readonly machines: WatchedMachines;
  readonly armed: Armed;
  readonly claimed: readonly string[];
}

/** The hypervisors in service that lack the update: first those with the least of it, then the most alike and the emptiest. */
export function listHostsToCompare(
  hypervisors: readonly Hypervisor[],
  { name, update, machines, armed, claimed }: Comparison,
): string[] {
  const host = hypervisors.find((one) => one.name === name);
  const versions = update === undefined ? [] : listNewVersions(update);
  return hypervisors
    .filter((other) => other !== host && other.up && other.disabled === undefined)
    .filter((other) => !claimed.includes(other.name) && whyNotArmed(armed, other.aggregates) === undefined)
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
function rateLikeness(host: Hypervisor | undefined, other: Hypervisor): number {
  if (host === undefined) return 0;
  const hasSameType = host.properties?.toSorted().join() === other.properties?.toSorted().join();
  return 2 * Number(hasSameType) + Number(kindOf(host) === kindOf(other));
}
