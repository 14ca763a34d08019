/** What owners have been told, as views and pages read it. */
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../core/engine/table-name.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import {
  DELIVERY_PROBLEMS,
  NOTICE_RECEIPTS,
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  type OwnerNews,
  type ServerNotice,
} from '../tables/owner-notices.ts';
import { type Delivery, judgeDelivery, type TrackedNotice } from './notice-delivery.ts';

export type TrackedRequest = OwnerNews & { readonly delivery: Delivery };

export interface NoticeRecords {
  /** By server id, like the requests. Without those that were called off. */
  readonly notices: ReadonlyMap<string, TrackedNotice>;
  readonly requests: ReadonlyMap<string, TrackedRequest>;
  /** The notices that announce a restart without consent, by hypervisor. */
  readonly restartNotices: ReadonlyMap<string | undefined, readonly TrackedNotice[]>;
}

/** Applies a later mail to the notice that it is about. An owner who has read "postponed" or "called off" needs a new notice. */
export function afterOutcome(stored: ServerNotice, outcome: OwnerNews | undefined): ServerNotice | undefined {
  const notice = afterPostponement(stored);
  const isAboutThisNotice = outcome?.noticeAt === notice.at;
  if (!isAboutThisNotice) return notice;
  const { entry } = outcome;
  const { restart } = notice;
  if (entry.kind === 'called-off' || entry.kind === 'unpause-over' || entry.kind === 'network-gap-over')
    return undefined;
  // The notice of a restart expires instead of vanishing, so that plans still look up the owner's replies.
  if (entry.kind === 'postponed') return restart && { ...notice, restart: { ...restart, until: outcome.at } };
  // The new date also binds a night that goes on after a fault, and a campaign that somebody starts by hand.
  if (entry.kind === 'delayed' && restart !== undefined)
    return { ...notice, restart: { ...restart, from: entry.from } };
  return notice;
}

/** Her page says "postponed" as soon as a neighbour has chosen a night that her notice does not cover. */
function afterPostponement(notice: ServerNotice): ServerNotice {
  const { restart } = notice;
  if (restart?.putOff === undefined || restart.putOff.to < restart.until) return notice;
  return { ...notice, restart: { ...restart, until: Math.min(restart.until, restart.putOff.at) } };
}

/** Returns the night to which another owner has put the restart off, if the notice covers that night. */
export function nightPutOffTo({ restart }: ServerNotice): EpochMs | undefined {
  return restart?.putOff !== undefined && restart.putOff.to < restart.until ? restart.putOff.to : undefined;
}

/** Returns when the relay accepted the notice, if it has, and if the notice allows a restart at the time `at`. */
export function whenNotified(notice: TrackedNotice | undefined, at: EpochMs): string | undefined {
  if (notice?.restart === undefined || notice.delivery.kind !== 'delivered') return undefined;
  return at < notice.restart.until ? toIso(notice.delivery.at) : undefined;
}

export async function readNoticeRecords(
  rows: <Row extends Json>(table: DeclaredTable<Row>) => Promise<ReadonlyMap<string, Row>>,
): Promise<NoticeRecords> {
  const [notices, news] = await Promise.all([rows(OWNER_NOTICES), rows(OWNER_NEWS)]);
  if (notices.size + news.size === 0)
    return { notices: new Map(), requests: new Map(), restartNotices: new Map() };
  const [receipts, problems] = await Promise.all([rows(NOTICE_RECEIPTS), rows(DELIVERY_PROBLEMS)]);
  const withDelivery = <Row extends ServerNotice | OwnerNews>(row: Row) => ({
    ...row,
    delivery: judgeDelivery(row, {
      receipt: receipts.get(row.receipt ?? ''),
      deliveryProblem: problems.get(mailKey(row.email ?? '')),
    }),
  });
  const validNotices = [...notices].flatMap(([id, stored]) => {
    const notice = afterOutcome(stored, news.get(newsKey('outcome', id)));
    return notice === undefined ? [] : [[id, withDelivery(notice)] as const];
  });
  const requests = [...news.values()].filter(({ entry }) => entry.kind === 'request');
  return {
    notices: new Map(validNotices),
    restartNotices: Map.groupBy(
      validNotices.map(([, notice]) => notice),
      ({ restart }) => restart?.hypervisor,
    ),
    requests: new Map(requests.map((row) => [row.entry.server.id, withDelivery(row)])),
  };
}
