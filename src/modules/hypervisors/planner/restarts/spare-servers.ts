/**
 * Room shrinks and grows during a notice period. Servers that are expected to move may therefore be announced as spares,
 * which are restarted only if they find no room. Most spares are never needed, so there are only as many as the deadline
 * calls for.
 */
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { lastNightBefore, periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import type { LastResort } from '../reboot-plan.ts';

/** Whether notices could still be sent if the room turns out to be too small on the announced night. */
export type FurtherNotices = 'several' | 'one' | 'none';

const FEWEST_SPARES = 2;
/** If there is no time for another notice, the spares make up for losing this share of the room that the drain counts on. */
const SPARE_SHARE = 1 / 3;

/** The last night before the due date is kept in reserve. */
export function countFurtherNotices(
  { nights, noticeHours }: Pick<LastResort, 'nights' | 'noticeHours'>,
  restartAt: EpochMs,
  dueAt: EpochMs | undefined,
): FurtherNotices {
  const afterNotice = (at: EpochMs): EpochMs => periodFrom(nights, at + noticeHours * HOUR_MS).from;
  const lastNight = lastNightBefore(nights, dueAt);
  if (afterNotice(restartAt) >= lastNight) return 'none';
  return afterNotice(afterNotice(restartAt)) >= lastNight ? 'one' : 'several';
}

/** `moving` are the servers that are expected to find room, the best spare first. */
export function chooseSpares(
  moving: readonly Server[],
  furtherNotices: FurtherNotices,
  wereNoticesTooFew: boolean,
): readonly Server[] {
  if (furtherNotices === 'several' && !wereNoticesTooFew) return [];
  if (furtherNotices !== 'none') return moving.slice(0, FEWEST_SPARES);
  if (wereNoticesTooFew) return moving;
  const ramOf = (servers: readonly Server[]): number => sum(servers.map(({ size }) => size.ramMb));
  const marginMb = SPARE_SHARE * ramOf(moving);
  return moving.filter((_, index) => index < FEWEST_SPARES || ramOf(moving.slice(0, index)) < marginMb);
}
