/**
 * A server that was restarted within the period of the standing rule is restarted again as late as its deadline safely
 * allows. One restart then serves several kernels, and its owner gets a longer notice.
 */
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import type { RestartNight } from '../../notices/restart-dates/restart-nights.ts';
import { isRingOfKinds, withoutWaves } from '../../options/start-limit-options.ts';
import type { ServerNotice } from '../../tables/owner-notices.ts';
import type { LastResort, LastResortInput } from '../reboot-plan.ts';
import type { RingSettings } from '../rings/rollout-progress.ts';
import type { Urgency } from '../urgency.ts';

/** Stands for a night that would end after the due date. */
const TOO_LATE = Number.POSITIVE_INFINITY;

type SafetyMargins = Pick<RingSettings, 'rings' | 'ringDays'> & Pick<LastResort, 'noticeHours'>;

/**
 * The start of the last night for which a restart can be announced, or undefined if none is safe. On that very night, a
 * new kernel may begin its rings, or a new server may need its notice. After either, one more night may go wrong.
 * Or the host may fail, which ends its notices: the next campaign must still have time to send new ones.
 * A wave holds back no announced restart, and so needs no night.
 */
export function lastSafeNight(
  nights: readonly RestartNight[],
  dueAt: EpochMs,
  { rings, ringDays, noticeHours }: SafetyMargins,
): EpochMs | undefined {
  const starts = nights.filter(({ end }) => end <= dueAt).map(({ start }) => start);
  const nightAfter = (at: EpochMs): EpochMs => starts.find((start) => start > at) ?? TOO_LATE;
  const nightAfterNotice = (at: EpochMs): EpochMs =>
    starts.find((start) => start >= at + noticeHours * HOUR_MS) ?? TOO_LATE;
  return starts.findLast((start) => {
    // A ring ends during its night, so the campaign that begins exactly `ringDays` later is too early.
    const lastRingNight = withoutWaves(rings)
      .slice(1)
      .reduce((at) => nightAfter(at + ringDays * DAY_MS), start);
    const afterDelay = nightAfter(Math.max(lastRingNight, nightAfterNotice(start)));
    return afterDelay !== TOO_LATE && nightAfterNotice(nightAfter(start)) !== TOO_LATE;
  });
}

/**
 * Returns the night until which the restart of these servers should wait, if it should. `dates` has the restarts of other
 * hypervisors, by their names.
 *
 * A newer update usually arrives before that night, and only the ring of each kind may then go. That ring therefore gets
 * the night before the last safe one.
 */
export function findLateNight(
  { lastResort, urgencies, startLimits, fleet }: LastResortInput,
  { name: hypervisor, servers }: { readonly name: string; readonly servers: readonly Server[] },
  dates: ReadonlyMap<string, EpochMs>,
): EpochMs | undefined {
  const { dueAt, mayWait } = urgencies[hypervisor] ?? {};
  if (!mayWait || dueAt === undefined) return undefined;
  if (!servers.some(({ id }) => lastResort.recentlyRestarted?.includes(id))) return undefined;
  // Later rings wait for the members of an aggregate's ring.
  const host = fleet.hypervisors.find(({ name }) => name === hypervisor)!;
  const holdsUpOthers = startLimits.rings
    .slice(0, -1)
    .some((ring) => ring !== 'all' && 'aggregate' in ring && host.aggregates.includes(ring.aggregate));
  if (holdsUpOthers) return undefined;

  const { nights } = lastResort;
  const safe = lastSafeNight(nights, dueAt, { ...startLimits, ...lastResort });
  const ring = startLimits.rings.find(isRingOfKinds);
  if (safe === undefined || ring === undefined) return safe;

  const before = nights.findLast(({ start }) => start < safe)?.start ?? safe;
  const isInNightBefore = (at = TOO_LATE): boolean => before <= at && at < safe;
  const alike = fleet.hypervisors.filter((other) => other !== host && kindOf(other) === kindOf(host));
  const members = alike.filter(({ name }) => isInNightBefore(dates.get(name)));
  return members.length < ring.perKind && alike.length >= ring.perKind ? before : safe;
}

/**
 * Whether a late date has to be brought forward, because a required fix or an earlier deadline has come up since.
 * `soonest` is the date that a new notice would name.
 */
export function isNoLongerSafe(
  { isLate, from, until }: NonNullable<ServerNotice['restart']>,
  urgency: Urgency | undefined,
  soonest: EpochMs,
): boolean {
  const { dueAt, mayWait } = urgency ?? {};
  if (!isLate || dueAt === undefined || from <= soonest) return false;
  return !mayWait || dueAt < until;
}

export function isAnnouncedLate(lastResort: LastResort | undefined, serverId: string): boolean {
  const status = lastResort?.statuses[serverId];
  return status?.kind === 'announced' && status.isLate === true;
}
