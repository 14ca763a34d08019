/**
 * A server that was restarted within the period of the standing rule is restarted again as late as its deadline safely
 * allows. One restart then serves several kernels, and its owner gets a longer notice.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { isStandIn } from '../../names/stand-ins.ts';
import { RESERVE_NIGHTS, type RestartNight } from '../../notices/restart-dates/restart-nights.ts';
import { isRingOfKinds, withoutWaves } from '../../options/start-limit-options.ts';
import type { ServerNotice } from '../../tables/owner-notices.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import type { LastResort, LastResortInput } from '../reboot-plan.ts';
import type { RingSettings } from '../rings/rollout-progress.ts';
import type { Urgency } from '../urgency.ts';

/** Stands for a night that would end after the due date. */
const TOO_LATE = Number.POSITIVE_INFINITY;

/**
 * The start of the last night for which a restart can be announced, or undefined if none is safe. The reserve nights of its
 * notice still end in time. Where the version cannot give way, a newer one may need those for its rings, and one more night
 * may go wrong.
 */
export function lastSafeNight(
  nights: readonly RestartNight[],
  dueAt: EpochMs,
  { rings, ringDays, givesWay }: RingSettings & { readonly givesWay: boolean },
): EpochMs | undefined {
  const ringNights = givesWay ? 0 : (withoutWaves(rings).length - 1) * Math.ceil(ringDays);
  return nights.filter(({ end }) => end <= dueAt).at(-1 - Math.max(RESERVE_NIGHTS, ringNights + 1))?.start;
}

/** Only where Nightshift itself installs the packages can it choose older ones. */
function canGiveWay(need: RebootNeed | undefined): boolean {
  if (need?.need !== 'yes' || need.kernelAfterUpdate === undefined) return false;
  return !need.brings?.added.some(isStandIn);
}

/**
 * Returns the night until which the restart of these servers should wait, if it should. `dates` has the restarts of other
 * hypervisors, by their names.
 *
 * A newer update usually arrives before that night, and only the ring of each kind may then go. That ring therefore gets
 * the night before the last safe one.
 */
export function findLateNight(
  { lastResort, urgencies, startLimits, fleet, needs }: LastResortInput,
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
  const safe = lastSafeNight(nights, dueAt, { ...startLimits, givesWay: canGiveWay(needs[hypervisor]) });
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
