/**
 * Chooses the targets of migrations in the cases that Nova's scheduler cannot be left with. It does not know which
 * hypervisors are still to be drained, are failing, or lie behind network links that other drains are using.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import { withCandidates } from '../../../../openstack/fleet/candidates.ts';
import type { Fleet, Hypervisor } from '../../../../openstack/fleet/cloud.ts';
import { FleetDraft } from '../../../../openstack/fleet/fleet-draft.ts';
import {
  listMissingFeatures,
  type MigrationRules,
  mayFailOnCpu,
} from '../../../../openstack/fleet/migration-compatibility.ts';
import { readStoppedTargets } from '../../../harm/breakers/steps/stopped-kernels.ts';
import {
  describeLostFeatures,
  describeNoSafeTarget,
  describeOutageAhead,
} from '../../../obstacles/describe-room.ts';
import { CLAIMS, claimOn, keepClaimsAt } from '../../../tables/claims.ts';
import { NOT_REQUESTED } from '../../../tables/journaled-moves.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { readUnrepaired } from '../../../tables/steps/read-unrepaired.ts';
import type { TargetSettings } from '../../migrate-settings.ts';
import { groupsByServer } from '../../migration-queues.ts';
import type { Guest, GuestMove, MoveScope } from '../../steps/guest.ts';
import {
  type AssignedSettings,
  isAssigned,
  listBeyondReservedLinks,
  migrationsAtOnce,
} from '../../steps/parallel-settings.ts';
import {
  formatHowToReset,
  keepEnabled,
  listAvoided,
  listBarredTargets,
  listClaimed,
  NO_BARS,
  noSafeTarget,
} from '../avoided-targets.ts';
import { hasOutageAhead, listStrandingOutages, toOutageFacts } from '../outage-targets.ts';
import {
  BARRED,
  couldExceedMemory,
  mayLeaveToScheduler,
  placeGuests,
  type TargetPreferences,
} from '../target-ranks.ts';
import { readConfirmedTies } from './confirm-host-types.ts';
import { readAvoidedTargets, readOutagesAhead } from './record-arrivals.ts';

type Scope = Pick<MoveScope, 'table' | 'now'>;

/** Each refusal takes time, and a filter that Nightshift does not know may refuse every target that it names. */
const MAX_REFUSED_TARGETS = 3;

interface Source {
  readonly settings: TargetSettings & AssignedSettings;
  readonly from: string;
  /** Targets that are chosen last, besides those of `readAvoidedTargets`. */
  readonly lastChoices?: readonly string[];
  /** Targets whose room is meant for other servers. */
  readonly lateChoices?: readonly string[];
}

/** The guests with their targets, and with their server groups if several leave at once. */
export async function withTargets(
  ctx: Context<unknown>,
  scope: Scope,
  guests: readonly Guest[],
  source: Source,
): Promise<Guest[]> {
  const { assigned } = source.settings;
  const liveIds = guests.filter(({ by }) => by === 'live').map(({ id }) => id);
  const preferences = await readPreferences(scope, source);
  const avoided = listAvoided(preferences);
  const targets = assigned
    ? new Map(Object.entries(assigned.moves))
    : await chooseTargets(ctx, scope, { ...source, ids: liveIds }, preferences);
  const isParallel = guests.length > 1 && migrationsAtOnce(source.settings) > 1;
  const groups = isParallel ? groupsByServer({ groups: await ctx.cloud.serverGroups() }) : undefined;
  return guests.map((guest) => {
    const target = guest.target ?? targets.get(guest.id) ?? null;
    const isAvoided = target !== null && avoided.includes(target);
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
  scope: Scope,
  move: GuestMove,
  tried: readonly string[],
): Promise<string | undefined> {
  const { guest, from, settings } = move;
  if (!isAssigned(settings)) return undefined;
  const { links, perTarget } = settings.parallel;
  if (links.length === 0 && perTarget === undefined) return undefined;
  const target = await chooseAnother(ctx, scope, move, { tried: [...tried, guest.target ?? from] });
  if (target !== undefined) return target;
  throw new PermanentError(
    `${guest.name} did not leave ${from}. ${guest.target} did not accept it, and no other hypervisor on the network links reserved for this drain has room`,
  );
}

type TargetSoFar = { readonly target?: string | undefined; readonly tried?: readonly string[] };

/** The last look before a request. Returns a target that nothing bars, or undefined if Nova's scheduler may choose. */
export async function avoidBarredTargets(
  ctx: Context<unknown>,
  scope: Scope,
  move: GuestMove,
  { target, tried }: TargetSoFar,
): Promise<string | undefined> {
  const safe = await avoidUnsafeTargets(ctx, scope, move, { target, tried });
  const unclaimed = await avoidClaimedTargets(ctx, scope, move, { target: safe, tried });
  return avoidOutages(ctx, scope, move, { target: unclaimed, tried });
}

/**
 * A claim may have come since the targets were chosen. Returns `target`, unless that is claimed, or Nova's scheduler could
 * choose such a host. Then it returns another target. If there is none, it returns a claimed one, which the guards refuse.
 */
async function avoidClaimedTargets(
  ctx: Context<unknown>,
  scope: Scope,
  move: GuestMove,
  { target, tried = [] }: TargetSoFar,
): Promise<string | undefined> {
  const { guest, from, mustUsePlannedTarget } = move;
  const claims = keepClaimsAt(Object.fromEntries(await scope.table(CLAIMS).all()), scope.now().getTime());
  if (claims === undefined || (target !== undefined && claimOn(claims, target) === undefined)) return target;
  const bars = { ...NO_BARS, claims };
  const claimed = target ?? listClaimed(bars, from, (await ctx.cloud.trackedFleet()).hypervisors)[0]?.key;
  const isTargetFixed = mustUsePlannedTarget || (guest.by === 'cold' && target !== undefined);
  if (claimed === undefined || isTargetFixed) return claimed;
  return (await chooseAnother(ctx, scope, move, { tried })) ?? claimed;
}

/**
 * A breaker may have opened since the targets were chosen, or a failed hypervisor been enabled. Returns `target`, unless that
 * is barred, or Nova's scheduler could choose such a host. Then it returns another target, or throws a permanent error
 * if there is none.
 */
async function avoidUnsafeTargets(
  ctx: Context<unknown>,
  scope: Scope,
  move: GuestMove,
  { target, tried = [] }: TargetSoFar,
): Promise<string | undefined> {
  const { guest, from, mustUsePlannedTarget } = move;
  // A kernel cannot harm a server that is off.
  const stopped = guest.isStopped ? {} : await readStoppedTargets(scope, move.settings);
  const failed = (await readUnrepaired(scope)).filter((name) => name !== from && name === (target ?? name));
  const hosts = await readServices(ctx, failed);
  const bars = { stoppedKernels: stopped, unrepaired: keepEnabled(failed, hosts) };
  const barred = listBarredTargets(bars, from);
  const isSafe =
    target === undefined
      ? [...Object.keys(stopped), ...barred].every((name) => name === from)
      : !barred.includes(target);
  if (isSafe) return target;
  // The target of a cold migration may have been chosen for its free device.
  const isTargetFixed = mustUsePlannedTarget || (guest.by === 'cold' && target !== undefined);
  const other = isTargetFixed ? undefined : await chooseAnother(ctx, scope, move, { tried });
  if (other !== undefined || barred.length === 0) return other;
  const { facts } = noSafeTarget(bars, from, hosts);
  throw new PermanentError(
    `${guest.name} did not leave ${from}, because ${describeNoSafeTarget(facts)}. ${formatHowToReset(facts)}`,
    { code: tried.length === 0 ? NOT_REQUESTED : undefined },
  );
}

/**
 * An outage may have been planned since the targets were chosen. Returns `target`, unless the guest could not leave it again
 * in time, or Nova's scheduler could choose such a host. Then it returns another target, or throws a permanent error.
 */
async function avoidOutages(
  ctx: Context<unknown>,
  scope: Scope,
  move: GuestMove,
  { target, tried = [] }: TargetSoFar,
): Promise<string | undefined> {
  const { guest, from, settings, mustUsePlannedTarget } = move;
  const outages = guest.isStopped ? undefined : await readOutagesAhead(scope, settings);
  if (outages === undefined || (target !== undefined && !hasOutageAhead({ outages }, target))) return target;
  const { hypervisors } = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  const source = hypervisors.find(({ name }) => name === from);
  const isCold = guest.by === 'cold';
  const terms = { ...settings, ...(await readConfirmedTies(scope)), outages, cold: isCold ? [guest] : [] };
  const stranding = hypervisors
    .filter(({ name, disabled }) => (target === undefined ? disabled === undefined : name === target))
    .flatMap((to) => (source && to !== source ? listStrandingOutages(terms, source, to) : []));
  if (stranding.length === 0) return target;
  const isTargetFixed = mustUsePlannedTarget || (isCold && target !== undefined);
  // The search for another target takes every guest for one that is live-migrated.
  const excluded = isCold ? stranding.flatMap(({ hosts }) => Object.keys(hosts)) : [];
  const other = isTargetFixed
    ? undefined
    : await chooseAnother(ctx, scope, move, { tried: [...tried, ...excluded] });
  if (other !== undefined) return other;
  const why = describeOutageAhead(toOutageFacts(stranding));
  throw new PermanentError(`${guest.name} did not leave ${from}, because ${why}`, {
    code: tried.length === 0 ? NOT_REQUESTED : undefined,
  });
}

/**
 * An earlier guest of this drain may have shown that a lost CPU feature binds. Returns `target`, unless that lacks such a
 * feature. Then it returns another target, or throws a permanent error if there is none.
 */
export async function avoidLostFeatures(
  ctx: Context<unknown>,
  scope: Scope,
  move: GuestMove,
  { target, tried }: { readonly target?: string; readonly tried: readonly string[] },
): Promise<string | undefined> {
  const { guest, from, settings, mustUsePlannedTarget } = move;
  const { bindingFeatures } = await readConfirmedTies(scope);
  if (bindingFeatures === undefined || target === undefined || mustUsePlannedTarget) return target;
  const hosts = await ctx.cloud.hypervisors();
  const [source, to] = [from, target].map((name) => hosts.find((host) => host.name === name));
  const missing = source && to ? listMissingFeatures(source, to, { ...settings, bindingFeatures }) : [];
  const chosen = missing.length === 0 ? target : await chooseAnother(ctx, scope, move, { tried });
  if (chosen !== undefined) return chosen;
  throw new PermanentError(`${guest.name} did not leave ${from}, because ${describeLostFeatures(missing)}`, {
    code: tried.length === 0 ? NOT_REQUESTED : undefined,
  });
}

async function readServices({ cloud }: Context<unknown>, names: readonly string[]) {
  if (names.length === 0) return [];
  return Array.from(await cloud.serviceStates(names), ([name, { disabled }]) => ({ name, disabled }));
}

export async function readPreferences(
  scope: Scope,
  {
    settings,
    lastChoices = [],
    lateChoices = [],
  }: Pick<Source, 'lastChoices' | 'lateChoices'> & { readonly settings: TargetSettings },
): Promise<TargetPreferences & MigrationRules> {
  const avoided = await readAvoidedTargets(scope, settings.avoid, settings);
  const pending = new Set(settings.avoid);
  return {
    ...settings,
    ...avoided,
    pending,
    lastChoices: [...avoided.lastChoices, ...lastChoices],
    lateChoices: [...avoided.lateChoices, ...lateChoices],
  };
}

/** Targets by server id, chosen for all guests together. Empty if the scheduler chooses. Reads the fleet at most once. */
async function chooseTargets(
  ctx: Context<unknown>,
  scope: Scope,
  { from, settings, ids }: Source & { readonly ids: readonly string[] },
  preferences: TargetPreferences & MigrationRules,
): Promise<ReadonlyMap<string, string>> {
  if (ids.length === 0) return new Map();
  const fleet = await readFleetFor(ctx, scope, ids);
  const source = fleet.hypervisors.find(({ name }) => name === from);
  const guests = fleet.servers.filter(({ id }) => ids.includes(id));
  const draft = new FleetDraft(fleet);
  const places = source && placeGuests(draft, source, guests, preferences);
  if (source === undefined || places === undefined) return new Map();
  // With several migrations at once, only named targets keep a rebooted hypervisor to one first guest.
  if (ids.length > 1 && migrationsAtOnce(settings) > 1) return places;
  return mayLeaveToScheduler(draft, source, { guests, places }, preferences) ? new Map() : places;
}

/** The best hypervisor with room for it, excluding `tried`. */
export async function chooseAnother(
  ctx: Context<unknown>,
  scope: Scope,
  move: SingleMove,
  choice: Choice,
): Promise<string | undefined> {
  const found = await readSingleMove(ctx, scope, move, choice);
  if (found === undefined) return undefined;
  const { draft, source, server, question } = found;
  const place = (avoidsCpuRisk: boolean) =>
    placeGuests(draft, source, [server], { ...question, avoidsCpuRisk })?.get(server.id);
  // Failures to reach lesser CPUs say nothing about the server, so it gets a try without that risk, whatever the drawbacks.
  const failed = [...draft.hosts].filter(({ name }) => choice.tried.includes(name));
  const isCpuSuspect = failed.length > 0 && failed.every((to) => mayFailOnCpu(source, to, question));
  return (isCpuSuspect ? place(true) : undefined) ?? place(false);
}

/**
 * For a stopped server that would be left to Nova's scheduler, which prefers the emptiest hypervisor even if that is erased
 * next. Returns a target that is not to be drained any more, if one is as good.
 */
export async function avoidSecondMove(
  ctx: Context<unknown>,
  scope: Scope,
  move: SingleMove,
  tried: readonly string[],
): Promise<string | undefined> {
  const { guest, settings } = move;
  if (!guest.isStopped || !settings.avoid?.length || tried.length >= MAX_REFUSED_TARGETS) return undefined;
  const found = await readSingleMove(ctx, scope, move, { tried });
  if (found === undefined) return undefined;
  const { draft, source, server, question } = found;
  const once = {
    ...question,
    cold: [server],
    mustMoveOnce: true,
    hasAnotherWay: true,
    keepsAllHostTypes: true,
  };
  return placeGuests(draft, source, [server], once)?.get(server.id);
}

/**
 * For a guest that would be left to Nova's scheduler, which does not know physical memory. Returns a target within that
 * memory if the scheduler could exceed it. Otherwise, or if there is no such target left, the scheduler chooses.
 */
export async function keepWithinMemory(
  ctx: Context<unknown>,
  scope: Scope,
  move: SingleMove,
  { refusals, tried }: { readonly refusals: number; readonly tried: readonly string[] },
): Promise<string | undefined> {
  if (refusals >= MAX_REFUSED_TARGETS) return undefined;
  const found = await readSingleMove(ctx, scope, move, { tried, lastChoices: move.guest.failedTo });
  if (found === undefined) return undefined;
  const { draft, source, server, question } = found;
  if (!couldExceedMemory(draft, source, server, question)) return undefined;
  const strictly = { ...question, hasAnotherWay: true, keepsAllHostTypes: true };
  return placeGuests(draft, source, [server], strictly)?.get(server.id);
}

type SingleMove = Pick<GuestMove, 'guest' | 'from' | 'settings'>;
type Choice = Pick<Source, 'lastChoices' | 'lateChoices'> & { readonly tried: readonly string[] };

async function readSingleMove(
  ctx: Context<unknown>,
  scope: Scope,
  { guest: { id }, from, settings }: SingleMove,
  { tried, ...choices }: Choice,
) {
  const fleet = await readFleetFor(ctx, scope, [id]);
  const source = fleet.hypervisors.find(({ name }) => name === from);
  const server = fleet.servers.find((one) => one.id === id);
  if (source === undefined || server === undefined) return undefined;
  const excluded = new Set([...tried, ...listBeyondReservedLinks(fleet, from, settings)]);
  const preferences = await readPreferences(scope, { settings, ...choices });
  const rankFurther = ({ name }: Hypervisor): number => (excluded.has(name) ? BARRED : 0);
  return { draft: new FleetDraft(fleet), source, server, question: { ...preferences, rankFurther } };
}

async function readFleetFor(
  { cloud }: Context<unknown>,
  scope: Scope,
  ids: readonly string[],
): Promise<Fleet> {
  const fleet = await withRememberedKinds(scope, await cloud.trackedFleet());
  return withCandidates(cloud, fleet, ({ id }) => ids.includes(id));
}
