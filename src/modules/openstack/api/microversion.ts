/** Chooses a microversion that both a service and this client support. */
import { z } from 'zod';
import { OpenStackError } from './error.ts';

export interface SupportedVersions {
  /** Older versions lack fields that we read. */
  readonly atLeast: string;
  readonly atMost: string;
}

/**
 * Compute 2.69 is the first version that returns the rows of a silent cell as UNKNOWN. 2.87 is the last whose list of
 * hypervisors does not query every compute service for its uptime: since 2.88, the whole list can be a 500 if one has just
 * died.
 *
 * `servers` is for calls below `/servers`: 2.96 adds the zone to which a server is pinned, 2.97 its shares, and 2.98
 * the properties of its image.
 *
 * Placement 1.14 is the first version with provider trees.
 */
export const WANTED = {
  compute: { atLeast: '2.69', atMost: '2.87' },
  servers: { atLeast: '2.69', atMost: '2.98' },
  placement: { atLeast: '1.14', atMost: '1.39' },
} as const satisfies Record<string, SupportedVersions>;

/** A version in Nova's (`version`) or Placement's (`max_version`) format. */
const Version = z.object({
  id: z.string(),
  min_version: z.string(),
  version: z.string().optional(),
  max_version: z.string().optional(),
});

/** Response at a service's endpoint: a single version, or a list of all versions. */
export const VersionDocument = z.union([
  z.object({ version: Version }),
  z.object({ versions: z.array(Version).min(1) }),
]);

export interface OfferedVersion {
  /** `v2.1` */
  readonly id: string;
  readonly min: string;
  readonly max: string;
}

/** The newest version in the document. */
export function offerOf(document: z.infer<typeof VersionDocument>): OfferedVersion {
  const versions = 'version' in document ? [document.version] : document.versions;
  const offers = versions.map(({ id, min_version, version, max_version }) => ({
    id,
    min: min_version,
    max: max_version ?? version ?? '',
  }));
  return offers.reduce((newest, offer) => (compareMicroversions(offer.max, newest.max) > 0 ? offer : newest));
}

/** The highest microversion that both sides support. Throws an OpenStackError if there is none. */
export function chooseMicroversion(
  service: string,
  wanted: SupportedVersions,
  offer: OfferedVersion,
): string {
  if (compareMicroversions(offer.max, wanted.atLeast) < 0)
    throw new OpenStackError(
      `${service} supports microversions up to ${offer.max || 'none'}, but Nightshift needs ${wanted.atLeast} or newer`,
      { retryable: false },
    );
  if (compareMicroversions(offer.min, wanted.atMost) > 0)
    throw new OpenStackError(
      `${service} requires microversion ${offer.min} or newer, but Nightshift supports microversions only up to ${wanted.atMost}`,
      { retryable: false },
    );
  return compareMicroversions(offer.max, wanted.atMost) < 0 ? offer.max : wanted.atMost;
}

/** Negative if `a` is older than `b`. 2.9 is older than 2.10, and an empty version is the oldest. */
export function compareMicroversions(a: string, b: string): number {
  const [majorA = 0, minorA = 0] = a.split('.').map(Number);
  const [majorB = 0, minorB = 0] = b.split('.').map(Number);
  return majorA - majorB || minorA - minorB;
}
