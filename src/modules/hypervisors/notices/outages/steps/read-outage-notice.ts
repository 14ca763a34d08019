/** Whether the notice of a maintenance with a date has arrived in time. For use inside a step. */

import { formatCount } from '../../../../../common/format.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { maintenanceNewsKey, OWNER_NEWS } from '../../../tables/owner-notices.ts';
import { describeDelivery, endOfNotice } from '../../notice-delivery.ts';
import { trackNotice } from '../../steps/read-notices.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** Undefined unless a mail has announced the stop for this date, or for an earlier one. */
async function readNotice(scope: Scope, { run, outage }: Maintenance, id: string) {
  const { firstNotice } = (await scope.table(OWNER_NEWS).get(maintenanceNewsKey(run, id))) ?? {};
  const now = scope.now().getTime();
  if (firstNotice === undefined || outage === undefined || Math.max(outage.stopAt, now) < firstNotice.from)
    return undefined;
  return trackNotice(scope, firstNotice);
}

/** When the notice period of each server has begun, by its id. Servers whose notice has not arrived are left out. */
export async function readToldAt(scope: Scope, row: Maintenance): Promise<Record<string, EpochMs>> {
  const toldAt: Record<string, EpochMs> = {};
  for (const id of Object.keys(row.servers)) {
    const notice = await readNotice(scope, row, id);
    if (notice?.delivery.kind === 'delivered') toldAt[id] = notice.delivery.at;
    // As for any other stop, there is no notice period if nobody can be notified.
    if (notice?.delivery.kind === 'no-owner') toldAt[id] = 0;
  }
  return toldAt;
}

/** Returns why the server must keep running, as a message that names it. */
export async function whyNotTold(
  scope: Scope,
  row: Maintenance,
  { id, name }: { readonly id: string; readonly name: string },
  noticeHours: number,
): Promise<string | undefined> {
  if (row.outage?.ignoreLimits || noticeHours === 0) return undefined;
  const notice = await readNotice(scope, row, id);
  const refuse = (why: string): string => `${name} was not stopped, because ${why}`;
  if (notice === undefined) return refuse('its owner has not been told of this date');
  const now = scope.now().getTime();
  if (endOfNotice(notice.delivery, noticeHours, now) <= now) return undefined;
  const isTooRecent = notice.delivery.kind === 'delivered';
  return refuse(
    `${describeDelivery(notice)}${isTooRecent ? ` less than ${formatCount(noticeHours, 'hour')} ago` : ''}`,
  );
}
