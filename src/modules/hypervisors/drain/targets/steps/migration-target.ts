/**
 * Chooses the targets of migrations in the cases that Nova's scheduler cannot be left with. It does not know which
 * hypervisors are still to be drained, are failing, or lie behind network links that other drains are using.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import { withCandidates } from '../../../../openstack/fleet/candidates.ts';
import {
  describeBreakersOf,
  readBarredTargets,
  readHostsOnStoppedKernels,
} from '../../../harm/breakers/steps/stopped-kernels.ts';
import type { TargetSettings } from '../../migrate-settings.ts';
import { groupsByServer } from '../../migration-queues.ts';
import type { Guest, GuestMove, MoveScope } from '../../steps/guest.ts';
import {
  type AssignedSettings,
  isAssigned,
  listBeyondReservedLinks,
  migrationsAtOnce,
} from '../../steps/parallel-settings.ts';
import { mayLeaveToScheduler, placeGuests } from '../target-ranks.ts';

interface Source {
  readonly settings: TargetSettings & AssignedSettings;
  readonly from: string;
  /** Targets that are chosen last; see `readLastChoiceTargets`. */
  readonly lastChoices?: readonly string[];
}

/** The guests with their targets, and with their server groups if several leave at once. */
export async function withTargets(
  ctx: Context<unknown>,
  guests: readonly Guest[],
  source: Source,
): Promise<Guest[]> {
  const { assigned } = source.settings;
  const liveIds = guests.filter(({ by }) => by === 'live').map(({ id }) => id);
  const targets = assigned
    ? new Map(Object.entries(assigned.moves))
    : await chooseTargets(ctx, liveIds, source);
  const isParallel = guests.length > 1 && migrationsAtOnce(source.settings) > 1;
  const groups = isParallel ? groupsByServer({ groups: await ctx.cloud.serverGroups() }) : undefined;
  return guests.map((guest) => {
    const target = guest.target ?? targets.get(guest.id) ?? null;
    const isAvoided = target !== null && source.lastChoices?.includes(target);
    return {
      ...guest,
      target,
      needsLastResort: isAvoided ? true : undefined,
      groups: groups && (groups.get(guest.id) ?? []),
    };
  });
}

/**
 * Returns undefined to leave the choice to Nova's scheduler, or a target if the scheduler could overload a link.
 * Throws a permanent error if no hypervisor behind the reserved links has room.
 */
export async function fallbackTarget(
  ctx: Context<unknown>,
  move: GuestMove,
  tried: readonly string[],
): Promise<string | undefined> {
  const { guest, from, settings } = move;
  if (!isAssigned(settings)) return undefined;
  const { links, perTarget } = settings.parallel;
  if (links.length === 0 && perTarget === undefined) return undefined;
  const target = await chooseAnother(ctx, move, { tried: [...tried, guest.target ?? from] });
  if (target !== undefined) return target;
  throw new PermanentError(
    `${guest.name} did not leave ${from}. ${guest.target} did not accept it, and no other hypervisor on the network links reserved for this drain has room`,
  );
}

/**
 * Returns `target`, unless it is running a kernel whose breaker is open, or Nova's scheduler could choose such a
 * hypervisor. Then it returns another target, or throws a permanent error if `readBarredTargets` leaves none.
 */
export async function avoidStoppedKernels(
  ctx: Context<unknown>,
  scope: MoveScope,
  move: GuestMove,
  { target, tried = [] }: { readonly target?: string; readonly tried?: readonly string[] },
): Promise<string | undefined> {
  const { guest, from, mustUsePlannedTarget } = move;
  const unsafe = (await readHostsOnStoppedKernels(scope)).filter((name) => name !== from);
  const isSafe = target === undefined ? unsafe.length === 0 : !unsafe.includes(target);
  if (isSafe || guest.isStopped) return target;
  // The target of a cold migration may have been chosen for its free device.
  const isTargetFixed = mustUsePlannedTarget || (guest.by === 'cold' && target !== undefined);
  const chooseWithout = async (names: readonly string[]): Promise<string | undefined> =>
    isTargetFixed ? undefined : chooseAnother(ctx, move, { tried: [...tried, ...names] });
  const other = await chooseWithout(unsafe);
  if (other !== undefined) return other;
  const barred = await readBarredTargets(scope, from);
  if (target === undefined ? barred.length === 0 : !barred.includes(target)) return target;
  const onSameKernel = await chooseWithout(barred);
  if (onSameKernel !== undefined) return onSameKernel;
  const breakers = await describeBreakersOf(scope, barred);
  throw new PermanentError(`${guest.name} did not leave ${from}, because it has no safe target. ${breakers}`);
}

/** Targets by server id, chosen for all guests together. Empty if the scheduler chooses. Reads the fleet at most once. */
async function chooseTargets(
  { cloud }: Context<unknown>,
  ids: readonly string[],
  { from, settings, lastChoices = [] }: Source,
): Promise<ReadonlyMap<string, string>> {
  if (ids.length === 0) return new Map();
  const fleet = await withCandidates(cloud, await cloud.trackedFleet(), ({ id }) => ids.includes(id));
  const source = fleet.hypervisors.find(({ name }) => name === from);
  const guests = fleet.servers.filter(({ id }) => ids.includes(id));
  const preferences = { ...settings, pending: new Set(settings.avoid), lastChoices };
  const places = source && placeGuests(fleet, source, guests, preferences);
  if (source === undefined || places === undefined) return new Map();
  // With several migrations at once, only named targets keep a rebooted hypervisor to one first guest.
  if (ids.length > 1 && migrationsAtOnce(settings) > 1) return places;
  return mayLeaveToScheduler(fleet, source, { guests, places }, preferences) ? new Map() : places;
}

/** A hypervisor with room for it, excluding `tried`, and if possible those that are failing or about to be drained. */
export async function chooseAnother(
  { cloud }: Context<unknown>,
  { guest: { id }, from, settings }: Pick<GuestMove, 'guest' | 'from' | 'settings'>,
  {
    tried,
    lastChoices = [],
  }: { readonly tried: readonly string[]; readonly lastChoices?: readonly string[] },
): Promise<string | undefined> {
  const fleet = await withCandidates(cloud, await cloud.trackedFleet(), (server) => server.id === id);
  const source = fleet.hypervisors.find(({ name }) => name === from);
  if (source === undefined) return undefined;
  const excluded = new Set([...tried, ...listBeyondReservedLinks(fleet, from, settings)]);
  const hypervisors = fleet.hypervisors.filter(({ name }) => !excluded.has(name));
  const guests = fleet.servers.filter((server) => server.id === id);
  const preferences = { ...settings, pending: new Set(settings.avoid), lastChoices };
  return placeGuests({ ...fleet, hypervisors }, source, guests, preferences)?.get(id);
}
