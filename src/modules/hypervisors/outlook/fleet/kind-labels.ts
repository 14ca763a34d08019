/** The names that people read for the kinds of the site's hypervisors. */

import { labelKind } from '../../../openstack/fleet/host-kinds.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';

type Observed = ReadonlyMap<string, { readonly seen: Pick<SeenHypervisor, 'kind' | 'hardware'> }>;

/** A kind whose hardware is unknown keeps its stored name. */
export function labelStoredKind(kind: string, observed: Observed): string {
  const kinds = new Map(Array.from(observed.values(), ({ seen }) => [seen.kind, seen.hardware]));
  const hardware = kinds.get(kind);
  const site = [...kinds.values()].filter((one) => one !== undefined);
  return hardware === undefined ? kind : labelKind(hardware, site);
}
