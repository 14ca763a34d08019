/** Why a test server has shown nothing about an update. That stops nothing. */

import { joinClauses } from '../../../common/text/sentence.ts';
import type { Firmware } from '../../openstack/fleet/test-servers.ts';

/** The largest image that Nightshift chooses by itself. */
export const LARGEST_IMAGE_GB = 10;

export type UntriedStarts =
  | { readonly code: 'no-image' | 'no-small-image' | 'no-flavor'; readonly firmware?: Firmware | undefined }
  | { readonly code: 'no-quota' }
  /** The cloud has refused the test, or could not tell its result. */
  | { readonly code: 'not-possible'; readonly finding: string }
  /** The test server has failed, and no hypervisor without the update could be tried. */
  | { readonly code: 'no-comparison'; readonly image: string; readonly finding: string }
  | { readonly code: 'fails-elsewhere'; readonly image: string; readonly finding: string };

export function describeUntriedStarts(reason: UntriedStarts): string {
  const untried = 'Starts are untried, because';
  switch (reason.code) {
    case 'no-image':
      return `${untried} Glance has no suitable public image${forFirmware(reason)}`;
    case 'no-small-image':
      return `${untried} every public image${forFirmware(reason)} is larger than ${LARGEST_IMAGE_GB} GiB, or could fill the hypervisor's disk`;
    case 'no-quota':
      return `${untried} Nightshift's project has no quota for a test server`;
    case 'no-flavor':
      return `${untried} no public flavor without devices fits a public image${forFirmware(reason)}`;
    case 'not-possible':
      return joinClauses(`${untried} the test could not be made`, reason.finding);
    case 'no-comparison':
      return joinClauses(
        `${untried} a test server of ${reason.image} has failed, and no hypervisor without the update could be compared`,
        reason.finding,
      );
    case 'fails-elsewhere':
      return joinClauses(
        `${untried} a test server of ${reason.image} also fails without the update`,
        reason.finding,
      );
  }
}

function forFirmware({ firmware }: { readonly firmware?: Firmware | undefined }): string {
  return firmware === undefined ? '' : ` for ${firmware}`;
}
