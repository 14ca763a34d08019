/**
 * Chooses the targets of migrations in the cases that Nova's scheduler cannot be left with. It does not know which
 * hypervisors are still to be drained, are failing, or lie behind network links that other drains are using.
 */

import { PermanentError } from '../../../../common/errors.ts';
import { formatList } from '../../../../common/format.ts';
import type { Context } from '../../../../core/context.ts';
import { withCandidates } from '../../../openstack/fleet/candidates.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { describeBreakersOf, readHostsOnStoppedKernels } from '../../state/steps/stopped-kernels.ts';
import type { TargetSettings } from '../migrate-settings.ts';
import { groupsByServer } from '../migration-queues.ts';
import { type Assignment, mayDivert, migrationsAlone, type ParallelLimits } from '../parallel-limits.ts';
import { mayLeaveToScheduler, placeGuests } from '../target-ranks.ts';
import type { Guest, GuestMove, MoveScope } from './guest.ts';

export interface AssignedSettings {
  readonly parallel: ParallelLimits;
  /** The moves and network links that the campaign has assigned to this drain. Set only if it runs beside others. */
  readonly assigned?: Assignment | undefined;
}

interface Source {
  readonly settings: TargetSettings & AssignedSettings;
  readonly from: string;
  /** Targets that are chosen last; see `readLastChoiceTargets`. */
  readonly failing?: readonly string[];
}

export function migrationsAtOnce({ assigned, parallel }: AssignedSettings): number {
  return assigned?.atOnce ?? migrationsAlone(parallel);
}

/** A parallel drain must end if it finds guests that nobody has checked against the other drains. Returns that reason. */
export function whyUnassigned({ assigned }: AssignedSettings, guests: readonly Guest[]): string | undefined {
  if (assigned === undefined) return undefined;
  const isCovered = ({ id, by }: Guest) =>
    by === 'stop' ? assigned.stops.includes(id) : id in assigned.moves;
  const unassigned = guests.filter((guest) => !isCovered(guest));
  if (unassigned.length === 0) return undefined;
  const names = unassigned.map(({ name }) => name);
  return `${formatList(names, 3)} arrived or changed after this parallel drain was checked`;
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
    const isAvoided = target !== null && source.failing?.includes(target);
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
 * hypervisor. Then it returns another target, or throws a permanent error if there is none.
 */
export async function avoidStoppedKernels(
  ctx: Context<unknown>,
  scope: MoveScope,
  move: GuestMove,
  { target, tried = [] }: { readonly target?: string; readonly tried?: readonly string[] },
): Promise<string | undefined> {
  const { guest, from, onlyThere } = move;
  const barred = (await readHostsOnStoppedKernels(scope)).filter((name) => name !== from);
  const isSafe = target === undefined ? barred.length === 0 : !barred.includes(target);
  if (isSafe || guest.isStopped) return target;
  // The target of a cold migration may have been chosen for its free device.
  const isTargetFixed = onlyThere || (guest.by === 'cold' && target !== undefined);
  const other = isTargetFixed ? undefined : await chooseAnother(ctx, move, { tried: [...tried, ...barred] });
  if (other !== undefined) return other;
  const breakers = await describeBreakersOf(scope, barred);
  throw new PermanentError(`${guest.name} did not leave ${from}, because it has no safe target. ${breakers}`);
}

function isAssigned(settings: object): settings is AssignedSettings & { readonly assigned: Assignment } {
  return 'assigned' in settings && settings.assigned !== undefined;
}

/** Hypervisors that are only reached over links that the drain has not reserved. */
function listBeyondReservedLinks({ hypervisors }: Fleet, source: string, settings: TargetSettings): string[] {
  const from = hypervisors.find(({ name }) => name === source);
  if (from === undefined || !isAssigned(settings)) return [];
  return hypervisors
    .filter((to) => !mayDivert(settings.assigned, { from, to }, settings.parallel))
    .map(({ name }) => name);
}

/** Targets by server id, chosen for all guests together. Empty if the scheduler chooses. Reads the fleet at most once. */
async function chooseTargets(
  { cloud }: Context<unknown>,
  ids: readonly string[],
  { from, settings, failing = [] }: Source,
): Promise<ReadonlyMap<string, string>> {
  if (ids.length === 0) return new Map();
  const fleet = await withCandidates(cloud, await cloud.trackedFleet(), ({ id }) => ids.includes(id));
  const source = fleet.hypervisors.find(({ name }) => name === from);
  const guests = fleet.servers.filter(({ id }) => ids.includes(id));
  const preferences = { ...settings, pending: new Set(settings.avoid), lastChoices: failing };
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
  { tried, failing = [] }: { readonly tried: readonly string[]; readonly failing?: readonly string[] },
): Promise<string | undefined> {
  const fleet = await withCandidates(cloud, await cloud.trackedFleet(), (server) => server.id === id);
  const source = fleet.hypervisors.find(({ name }) => name === from);
  if (source === undefined) return undefined;
  const barred = new Set([...tried, ...listBeyondReservedLinks(fleet, from, settings)]);
  const hypervisors = fleet.hypervisors.filter(({ name }) => !barred.has(name));
  const guests = fleet.servers.filter((server) => server.id === id);
  const preferences = { ...settings, pending: new Set(settings.avoid), lastChoices: failing };
  return placeGuests({ ...fleet, hypervisors }, source, guests, preferences)?.get(id);
}
