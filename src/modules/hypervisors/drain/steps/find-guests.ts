/** Finds the guests that are to leave a hypervisor next, or the reason why its drain cannot go on. */

import { formatCount } from '../../../../common/format.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { whyNotDisabledByUs } from '../../compute-service/steps/disable-and-enable.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { askGuests } from '../../probe/steps/ask-host.ts';
import { describeBlockingServers } from '../../state/describe-servers.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';
import { decideDrain } from '../drain-policy.ts';
import { watchMs } from '../harm/judge-servers.ts';
import { whyHarmStopsRun } from '../harm/steps/find-harm.ts';
import { watchToEnd } from '../harm/steps/review-servers.ts';
import { whyCannotBeEmptied } from '../is-empty.ts';
import type { Guest } from './guest.ts';
import { whyUnassigned, withTargets } from './migration-target.ts';
import { awaitIdleGuests, type DrainStepSettings } from './read-guests.ts';
import { readLastChoiceTargets } from './record-arrivals.ts';
import { withFailedTargets } from './record-departures.ts';

export type GuestsFound = {
  /** The guests that are to leave now. */
  readonly running: readonly Guest[];
  /** How many more will follow once these have left. */
  readonly later?: number;
  /** Set instead of `running` if only these are left, and they may not be stopped yet. Earlier releases never set it. */
  readonly toStop?: readonly string[];
  /** Why the drain cannot go on. */
  readonly stuck: string | null;
  readonly code?: ObstacleCode | undefined;
};

const SLOW_ANSWERS_MS = 5 * 60_000;

/** One of a drain's repeated checks for guests. */
interface GuestCheck {
  /** It starts at 1. */
  readonly checkNumber: number;
  /** The previous check has found no guest. */
  readonly wasEmpty: boolean;
  readonly mayStop: boolean;
  /** Ids of the servers that have had their last try at a live migration. */
  readonly lastTried: ReadonlySet<string>;
  /** The run checks the moved servers later, so the drain need not watch its last one. */
  readonly isReviewedLater?: true;
  readonly settings: DrainStepSettings;
}

export async function findGuests(
  ctx: Context<unknown>,
  name: string,
  check: GuestCheck,
): Promise<GuestsFound> {
  const { checkNumber, settings, wasEmpty, isReviewedLater } = check;
  const { pollMs, migrateAtLeastSeconds, listDomains } = settings;
  const timeoutMs = migrateAtLeastSeconds * 1000 + watchMs(settings) + SLOW_ANSWERS_MS;
  const label = checkNumber === 1 ? `List the servers on ${name}` : `Check for remaining servers on ${name}`;
  const options = { effect: 'read', timeoutMs, label, phase: 'drain' } as const;
  return ctx.step<GuestsFound>(`guests of ${name}, look ${checkNumber}`, options, async (scope) => {
    // Without a pause, the second check would see the same as the first.
    if (checkNumber > 1) await scope.timers.pause(pollMs, scope.signal);
    if (wasEmpty && !isReviewedLater) await watchToEnd(ctx, scope, settings);
    const harm = await whyHarmStopsRun(ctx, scope, settings, checkNumber === 1 ? 'quick' : 'servers');
    if (harm !== undefined) return drainIsStuck(harm, 'server-lost');
    const lostControl = await whyNotDisabledByUs(ctx, name);
    if (lostControl !== undefined) return drainIsStuck(lostControl.facts.finding, lostControl.code);

    const { leaving, blocked } = await awaitIdleGuests(ctx, scope, name, settings);
    if (blocked.length > 0) return drainIsStuck(describeBlockingServers(blocked));
    // Later checks skip this, because the host may still show guests that have just left.
    if (checkNumber === 1 && leaving.length > 0) {
      const whyStillOccupied = await whyDrainWouldNotEmpty(ctx, scope, { name, leaving, listDomains });
      if (whyStillOccupied !== undefined) return drainIsStuck(whyStillOccupied);
    }
    const unassigned = whyUnassigned(settings, leaving);
    if (unassigned !== undefined) return drainIsStuck(unassigned);
    return chooseNextGuests(ctx, scope, { ...check, name }, leaving);
  });
}

function drainIsStuck(why: string, code?: ObstacleCode): GuestsFound {
  return { running: [], stuck: why, code };
}

async function chooseNextGuests(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, settings, lastTried, mayStop, wasEmpty }: GuestCheck & { readonly name: string },
  remaining: readonly Guest[],
): Promise<GuestsFound> {
  const lastChoices = (await readLastChoiceTargets(scope, settings.avoid)).filter(
    (target) => target !== name,
  );
  const withLastTries = await Promise.all(
    remaining.map(async (guest) => (lastTried.has(guest.id) ? guest : withLastTry(ctx, guest, settings))),
  );
  const next = selectLeastHarmful(await withFailedTargets(scope, name, withLastTries));
  const areOnlyStopsLeft = next[0]?.by === 'stop';
  if (!mayStop && areOnlyStopsLeft) return { running: [], toStop: next.map(({ id }) => id), stuck: null };

  // A server with a device has only one place to go, so the others leave that room to it.
  const coldTargets = remaining.flatMap(({ by, target }) => (by === 'cold' ? (target ?? []) : []));
  const failing = [...lastChoices, ...coldTargets];
  const running = await withTargets(ctx, next, { from: name, settings, failing });
  if (running.length > 0) scope.log.info(describeNextMoves(running));

  // The links and the server groups of an empty hypervisor are free, so its campaign may start another parallel drain.
  const hasJustBecomeEmpty = running.length === 0 && !wasEmpty;
  const isParallelDrain = settings.assigned !== undefined;
  if (hasJustBecomeEmpty && isParallelDrain) await scope.signalParent();
  return { running, later: remaining.length - running.length, stuck: null };
}

/** The last try of a server whose migration keeps failing is made as if it had never failed, and nobody had allowed its restart. */
export function forLastTry(settings: DrainStepSettings): DrainStepSettings {
  return { ...settings, serversThatKeepFailing: [], agreed: undefined };
}

/** A server that would be interrupted only because its migration has failed before is live-migrated once more. */
async function withLastTry(
  { cloud }: Context<unknown>,
  guest: Guest,
  settings: DrainStepSettings,
): Promise<Guest> {
  if (guest.by === 'live' || !settings.serversThatKeepFailing?.includes(guest.id)) return guest;
  const server = await cloud.server(guest.id);
  const mayMove = server !== undefined && decideDrain(server, forLastTry(settings)).does === 'live';
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}

/** Why the hypervisor would not be empty even after the servers in `leaving` have left. For use inside a step. */
export async function whyDrainWouldNotEmpty(
  ctx: Context<unknown>,
  { signal, table }: StepScope,
  {
    name,
    leaving,
    listDomains,
  }: { name: string; leaving: readonly { readonly id: string }[]; listDomains: string },
): Promise<string | undefined> {
  const evidence = {
    occupancy: await ctx.cloud.occupancy(name),
    host: await askGuests(ctx, name, listDomains, signal),
    known: (await table(STALE_RECORDS).get(name)) ?? [],
  };
  return whyCannotBeEmptied(evidence, leaving);
}

const STOP_RANKS = { mayBeRefused: 0, firstMember: 1, inNoCluster: 2, furtherMember: 3 };
const LEAST_HARMFUL_FIRST = ['live', 'cold', 'stop'] as const;

/** Those of the guests that leave in the most harmless way. */
function selectLeastHarmful(guests: readonly Guest[]): Guest[] {
  const way = LEAST_HARMFUL_FIRST.find((by) => guests.some((guest) => guest.by === by));
  const selected = guests.filter(({ by }) => by === way);
  return way === 'stop'
    ? selected.toSorted((a, b) => rankStop(a, selected) - rankStop(b, selected))
    : selected;
}

/**
 * No server should be off while the drain waits for another. So those that Nova may refuse, or that may have to wait for
 * members elsewhere, come first. A member that waits for the shutdown of another one comes last.
 */
function rankStop(guest: Guest, together: readonly Guest[]): number {
  if (guest.status !== undefined) return STOP_RANKS.mayBeRefused;
  if (guest.cluster === null) return STOP_RANKS.inNoCluster;
  const isFirstMember = together.find(({ cluster }) => cluster === guest.cluster) === guest;
  return isFirstMember ? STOP_RANKS.firstMember : STOP_RANKS.furtherMember;
}

function describeNextMoves(guests: readonly Guest[]): string {
  return `${guests[0]?.by === 'stop' ? 'Stopping' : 'Migrating'} ${formatCount(guests.length, 'server')}.`;
}
