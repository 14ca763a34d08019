/** Reads the notices that still count, each with its delivery. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { isFormerOwner } from '../../../openstack/owners/steps/departures.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import {
  DELIVERY_PROBLEMS,
  NOTICE_RECEIPTS,
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  OWNER_REFUSALS,
  type SentMail,
  type ServerNotice,
} from '../../tables/owner-notices.ts';
import { SERVER_MOVES } from '../../tables/servers.ts';
import { type Delivery, judgeDelivery } from '../notice-delivery.ts';
import { afterOutcome } from '../notice-records.ts';
import type { NoticesByServer, Refusals } from '../owner-notices.ts';

type Tables = Pick<StepScope, 'table'>;

export async function trackNotice<Notice extends SentMail>(
  { table }: Tables,
  notice: Notice,
): Promise<Notice & { readonly delivery: Delivery }> {
  const { receipt: key } = notice;
  const delivery = judgeDelivery(notice, {
    receipt: key === undefined ? undefined : await table(NOTICE_RECEIPTS).get(key),
    deliveryProblem: await table(DELIVERY_PROBLEMS).get(mailKey(notice.email ?? '')),
  });
  return { ...notice, delivery };
}

/** Returns the notices and refusals so far, or undefined if the site does not notify owners. */
export async function readNoticesSoFar(
  { owners }: OwnerSettings,
  { table }: Tables,
): Promise<{ noticeHours: number; notices: NoticesByServer; refusals: Refusals } | undefined> {
  if (owners === false) return undefined;
  const notices = await readUnusedNotices({ table });
  const refusals =
    owners.ask && owners.otherwise !== 'wait' ? Object.fromEntries(await table(OWNER_REFUSALS).all()) : {};
  return { noticeHours: owners.noticeHours, notices, refusals };
}

/**
 * One notice allows one interruption, so it is used up once the server has been stopped or migrated cold. A notice to a
 * creator who has left the project allows none.
 */
export async function readUnusedNotice({ table }: Tables, id: string): Promise<ServerNotice | undefined> {
  const notice = await table(OWNER_NOTICES).get(id);
  if (notice === undefined || (await isFormerOwner({ table }, id, notice.email))) return undefined;
  const moves = (await table(SERVER_MOVES).get(id)) ?? [];
  const isUsed = moves.some(({ how, endedAt }) => (how === 'stop' || how === 'cold') && endedAt > notice.at);
  return isUsed ? undefined : afterOutcome(notice, await table(OWNER_NEWS).get(newsKey('outcome', id)));
}

/** Leaves out the notices of the last resort, which `restartStatus` judges by its own rules. */
export async function readUnusedNotices(scope: Tables, ids?: readonly string[]): Promise<NoticesByServer> {
  const entries = (ids ?? [...(await scope.table(OWNER_NOTICES).all()).keys()]).map(async (id) => {
    const notice = await readUnusedNotice(scope, id);
    const isOrdinary = notice !== undefined && notice.restart === undefined;
    return isOrdinary ? [[id, await trackNotice(scope, notice)] as const] : [];
  });
  return Object.fromEntries((await Promise.all(entries)).flat());
}
