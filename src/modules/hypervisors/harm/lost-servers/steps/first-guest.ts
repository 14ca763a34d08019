/**
 * A rebooted hypervisor must show that one server, its first guest, stays well on it. No other server may be
 * migrated there in the meantime. All of this is for use inside a step.
 */

import { memoizeWeakly } from '../../../../../common/memoize.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Cloud, Migration } from '../../../../openstack/fleet/cloud.ts';
import { outlastsDrain } from '../../../machine/is-empty.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import type { WatchedServer } from '../../../tables/watched-servers.ts';
import { changeMachine } from '../../crashed-machines/steps/watch-machine.ts';
import { type WatchSettings, watchMs } from '../judge-servers.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

interface Arrival {
  readonly id: string;
  /** Undefined if Nova's scheduler chooses. */
  readonly target: string | undefined;
  readonly settings: WatchSettings;
}

type TargetBooking = { readonly target: string; readonly at: EpochMs };

/**
 * The first guests that are on their way, by server id. A step's writes to a table are visible only once it has ended,
 * so the migrations of one process agree here. A booking expires unless its migration renews it.
 */
const bookingsByCloud = new WeakMap<Cloud, Map<string, TargetBooking>>();

/** The servers of this process whose signs of life are awaited before others may follow them. */
const awaitedArrivals = memoizeWeakly((_cloud: Cloud) => new Set<WatchedServer>());

/** Makes further migrations to the hypervisor of this server wait until `work` has ended. */
export async function holdTarget(
  cloud: Cloud,
  arrival: WatchedServer,
  work: () => Promise<void>,
): Promise<void> {
  awaitedArrivals(cloud).add(arrival);
  await work().finally(() => awaitedArrivals(cloud).delete(arrival));
}

/** The wait for a first guest ends after this time. It outlasts the watch, but must end even if the run that watches was killed. */
export function firstGuestTimeoutMs(settings: WatchSettings): number {
  return 3 * watchMs(settings);
}

/**
 * Returns why the server must wait for the first guest of a hypervisor, or undefined if it may go. If it becomes the
 * first guest itself, it books its target, so that others wait for it.
 */
export async function bookTarget(
  { cloud }: Context<unknown>,
  scope: Scope,
  { id, target, settings }: Arrival,
): Promise<string | undefined> {
  const machines = await scope.table(WATCHED_MACHINES).all();
  const awaiting = new Map(machines.entries().filter(([, { hasKeptFirstGuest }]) => !hasKeptFirstGuest));
  const bookings = getBookings(cloud);
  const now = scope.now().getTime();
  const isRecent = (at: EpochMs | undefined) =>
    at !== undefined && Math.abs(now - at) < firstGuestTimeoutMs(settings);
  // The server must not wait for its own earlier booking.
  bookings.delete(id);
  for (const [server, { at }] of bookings) if (!isRecent(at)) bookings.delete(server);

  const hasFirstGuest = (name: string) =>
    isRecent(awaiting.get(name)?.firstGuestAt) ||
    bookings.values().some((booking) => booking.target === name);
  const possibleTargets = awaiting.keys().filter((name) => target === undefined || name === target);
  const hostWithFirstGuest = possibleTargets.find(hasFirstGuest);
  if (hostWithFirstGuest !== undefined) return describeFirstGuestRule(hostWithFirstGuest);
  const awaited = awaitedArrivals(cloud)
    .values()
    .find(({ hypervisor }) => target === undefined || hypervisor === target);
  if (awaited !== undefined) return `${awaited.name} must first show signs of life on ${awaited.hypervisor}`;

  const isFirstGuest = target !== undefined && awaiting.has(target);
  return isFirstGuest ? bookUnlessTaken(cloud, id, { target, at: now }) : undefined;
}

/** Only Nova knows the migrations that other daemons have started. If there is one, its server gets the booking. */
async function bookUnlessTaken(
  cloud: Cloud,
  id: string,
  booking: TargetBooking,
): Promise<string | undefined> {
  const { target, at } = booking;
  const bookings = getBookings(cloud);
  // Other migrations of this process must see the booking while Nova is being asked.
  bookings.set(id, booking);
  const { migrations } = await cloud.occupancy(target);
  const incoming = migrations.find((migration) => migration.to === target && !outlastsDrain(migration, at));
  if (incoming === undefined) return undefined;
  bookings.delete(id);
  bookings.set(incoming.serverId, booking);
  return describeFirstGuestRule(target);
}

/** Books the target of a running migration, whoever has chosen it. */
export async function renewBooking(
  { cloud }: Context<unknown>,
  { table, now }: Scope,
  { serverId, to }: Migration,
): Promise<void> {
  if (to !== undefined && (await awaitsFirstGuest({ table }, to)))
    getBookings(cloud).set(serverId, { target: to, at: now().getTime() });
}

function getBookings(cloud: Cloud): Map<string, TargetBooking> {
  return bookingsByCloud.getOrInsertComputed(cloud, () => new Map());
}

function describeFirstGuestRule(hypervisor: string): string {
  return `${hypervisor} was just rebooted, and its first server must stay well first`;
}

/** Records an arrival. Returns whether the server is a first guest, which must be watched before others follow. */
export async function recordFirstGuest(scope: Scope, hypervisor: string): Promise<boolean> {
  if (!(await awaitsFirstGuest(scope, hypervisor))) return false;
  await changeMachine(scope, hypervisor, { firstGuestAt: scope.now().getTime() });
  return true;
}

export async function awaitsFirstGuest(
  { table }: Pick<Scope, 'table'>,
  hypervisor: string,
): Promise<boolean> {
  const machine = await table(WATCHED_MACHINES).get(hypervisor);
  return machine !== undefined && !machine.hasKeptFirstGuest;
}

/** The hypervisor has shown that it can run guests, so it may get more of them. */
export async function recordKeptFirstGuest(scope: Scope, hypervisor: string): Promise<void> {
  if (await awaitsFirstGuest(scope, hypervisor))
    await changeMachine(scope, hypervisor, { hasKeptFirstGuest: true });
}
