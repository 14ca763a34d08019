/** What each list of servers says about its age and about the state of a server. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { capitalised, remark } from '../../../core/console/parts/blocks.ts';
import type { HtmlContent } from '../../../core/console/parts/html.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { isLookLate } from '../actions/list-age.ts';

export function asOf(visit: Visit, listedAt: EpochMs): string {
  return `as of ${when(listedAt, visit)}`;
}

export function lateLookWarning(visit: Visit, listedAt: EpochMs | undefined): HtmlContent {
  const isLate =
    listedAt !== undefined && mayDrain(visit.config) && isLookLate(listedAt, visit.now.getTime());
  return (
    isLate &&
    remark(
      `This may be out of date. Nightshift reads Nova every five minutes, but has not been able to since ${when(listedAt, visit)}. The log of the daemon says why.`,
    )
  );
}

/** A server that was off stays off, but nobody knows about the others on a silent host. */
export function describeStatus(status: string, isHostSilent: boolean): string {
  return isHostSilent && status !== 'SHUTOFF'
    ? 'Unknown'
    : capitalised(status.toLowerCase().replaceAll('_', ' '));
}
