/** Which images and flavors a hypervisor tries for its test servers, and in which order. */

import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import type {
  Firmware,
  TestFlavor,
  TestImage,
  TestServerParts,
} from '../../../openstack/fleet/test-servers.ts';
import { LARGEST_IMAGE_GB, type UntriedStarts } from '../../names/untried-starts.ts';
import { hasFreeDisk, rateLikeness, type TestServerSpec } from './test-servers.ts';

/** Many images declare no minimum, and do not boot with less. */
const LEAST_RAM_MB = 1024;
/**
 * A host may hold an image three times: as its download, in its cache, and as the server's disk. Placement books none of
 * these for a flavor without a disk, and does not know what the host's own system takes. So they get half of what is free.
 */
const FREE_DISK_PER_IMAGE_GB = 3 * 2;
export const IMAGES_TRIED = 2;
export const FLAVORS_TRIED = 2;

/** The test servers of one firmware with the best first, or why there is none. */
export type TestServerChoice = readonly TestServerSpec[] | UntriedStarts;

interface Preferences {
  /** The ids that the site has written. No limit applies to its own image. */
  readonly image?: string | undefined;
  readonly flavor?: string | undefined;
  /** The ids of the images that have booted in earlier tests. */
  readonly booted?: readonly string[];
}

type Cloud = Pick<Fleet, 'hypervisors' | 'servers'>;
type ImageNeeds = Omit<TestImage, 'firmware'>;

/** One choice for each firmware in use, unless the site has named an image. */
export function chooseTestServers(
  parts: TestServerParts,
  { hypervisors, servers }: Cloud,
  name: string,
  preferences: Preferences = {},
): TestServerChoice[] {
  const host = hypervisors.find((one) => one.name === name);
  const likeness = new Map(hypervisors.map((other) => [other.name, rateLikeness(host, other)]));
  // What runs on like hosts meets their aggregates and their architecture.
  const rate = (users: readonly Server[] = []): number =>
    users.reduce((best, { hypervisor }) => Math.max(best, likeness.get(hypervisor) ?? 0), 0);
  const byFlavor = Map.groupBy(servers, ({ flavor }) => flavor?.name);
  const byImage = Map.groupBy(servers, ({ image }) => image);
  const hasBooted = ({ id }: TestImage): number => Number(preferences.booted?.includes(id) ?? false);
  const images = parts.images.toSorted(
    (a, b) =>
      rate(byImage.get(b.id)) - rate(byImage.get(a.id)) || hasBooted(b) - hasBooted(a) || a.sizeGb - b.sizeGb,
  );
  const flavors = rankFlavors(parts, host);

  function pair(image: ImageNeeds): TestServerSpec[] {
    const spec = { image: image.id, imageName: image.name };
    if (preferences.flavor !== undefined) return [{ ...spec, flavor: preferences.flavor }];
    const [best, ...others] = flavors.filter((flavor) => holds(flavor, image));
    // Nova may have filters that we cannot see, so the second try is a flavor that like hosts carry.
    const proven = others.toSorted(
      (a, b) =>
        Number(a.exceedsQuota) - Number(b.exceedsQuota) ||
        rate(byFlavor.get(b.name)) - rate(byFlavor.get(a.name)),
    );
    return (best === undefined ? [] : [best, ...proven])
      .slice(0, FLAVORS_TRIED)
      .map(({ id, exceedsQuota }) => ({ ...spec, flavor: id, exceedsQuota }));
  }

  if (preferences.image !== undefined) {
    const { image: id } = preferences;
    const specs = pair(
      images.find((one) => one.id === id) ?? { id, name: id, ramMb: 0, diskGb: 0, sizeGb: 0 },
    );
    return [specs.length > 0 ? specs : { code: 'no-flavor' }];
  }
  const inUse = new Set<Firmware>(servers.map(({ usesUefi }) => (usesUefi ? 'UEFI' : 'BIOS')));
  const firmwares = inUse.size > 0 ? [...inUse].toSorted() : [images[0]?.firmware];
  return firmwares.map((firmware): TestServerChoice => {
    const ofFirmware = images.filter((image) => image.firmware === firmware);
    if (ofFirmware.length === 0) return { code: 'no-image', firmware };
    const harmless = ofFirmware.filter(
      ({ sizeGb }) => sizeGb <= LARGEST_IMAGE_GB && hasFreeDisk(host, sizeGb * FREE_DISK_PER_IMAGE_GB),
    );
    if (harmless.length === 0) return { code: 'no-small-image', firmware };
    const specs = harmless
      .map((image) =>
        pair(image).map((one) => ({ ...one, freeDiskGb: image.sizeGb * FREE_DISK_PER_IMAGE_GB })),
      )
      .filter((ofImage) => ofImage.length > 0)
      .slice(0, IMAGES_TRIED)
      .flat();
    return specs.length > 0 ? specs : { code: 'no-flavor', firmware };
  });
}

/** Why no test server could be started, as far as that can be told without creating one. */
export function foreseeUntriedStarts(choices: readonly TestServerChoice[]): UntriedStarts | undefined {
  for (const choice of choices) {
    if ('code' in choice) return choice;
    if (choice.every(({ exceedsQuota }) => exceedsQuota)) return { code: 'no-quota' };
  }
  return undefined;
}

/** Only a flavor's disk limits an image whose size Glance does not know. */
function holds({ ramMb, diskGb }: TestFlavor, image: ImageNeeds): boolean {
  if (ramMb < Math.max(image.ramMb, LEAST_RAM_MB)) return false;
  return diskGb === 0 ? !image.isSizeEstimated : diskGb >= image.diskGb;
}

/** None is left out, because only Nova knows which of its filters are on, and the quota may be free again in a moment. */
function rankFlavors({ flavors, freeQuota }: TestServerParts, host: Hypervisor | undefined) {
  return flavors
    .map((flavor) => ({
      ...flavor,
      isAdmitted: host !== undefined && admits(host, flavor),
      exceedsQuota:
        freeQuota !== undefined &&
        (freeQuota.servers < 1 || freeQuota.vcpus < flavor.vcpus || freeQuota.ramMb < flavor.ramMb),
    }))
    .toSorted(
      (a, b) =>
        Number(a.exceedsQuota) - Number(b.exceedsQuota) ||
        Number(b.isAdmitted) - Number(a.isAdmitted) ||
        Number(a.diskGb === 0) - Number(b.diskGb === 0) ||
        a.ramMb - b.ramMb ||
        a.vcpus - b.vcpus ||
        a.diskGb - b.diskGb,
    );
}

function admits(host: Hypervisor, { hostNeeds = [], requiredTraits = [], diskGb }: TestFlavor): boolean {
  const { properties = [], traits } = host;
  const reservedFor = properties.flatMap((property) => /^trait:(.+)=required$/.exec(property)?.[1] ?? []);
  return (
    hasFreeDisk(host, diskGb) &&
    hostNeeds.every((choices) => choices.some((property) => properties.includes(property))) &&
    requiredTraits.every((trait) => traits.includes(trait)) &&
    reservedFor.every((trait) => requiredTraits.includes(trait))
  );
}
