/** Finds the guests that are to leave a hypervisor next, or the reason why its drain cannot go on. */

import { formatCount } from '../../../../common/format.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { watchMs } from '../../harm/lost-servers/judge-servers.ts';
import { LONGEST_CHECK_MS } from '../../harm/signs/judge-signs.ts';
import { awaitSigns } from '../../harm/signs/steps/check-signs.ts';
import { whySuspectsMustStay } from '../../harm/signs/steps/handle-suspects.ts';
import { whyHarmStopsRun } from '../../harm/steps/find-harm.ts';
import { checkAfterWatchPeriod } from '../../harm/steps/review-servers.ts';
import { whyNotDisabledByUs } from '../../machine/compute-service/steps/disable-and-enable.ts';
import { whyCannotBeEmptied } from '../../machine/is-empty.ts';
import { askGuests } from '../../machine/probes/steps/ask-host.ts';
import { describeBlockingServers } from '../../obstacles/servers/describe-servers.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';
import { withLastTry } from '../failed-migrations/steps/last-try.ts';
import { withFailedTargets } from '../failed-migrations/steps/record-departures.ts';
import { withTargets } from '../targets/steps/migration-target.ts';
import { putFirstGuestsFirst } from './first-guests-first.ts';
import type { Guest } from './guest.ts';
import { type GuestsFound, loadGuestsFound, storeGuestsFound } from './guests-found.ts';
import { selectLeastHarmful } from './least-harmful-first.ts';
import { whyUnassigned } from './parallel-settings.ts';
import { awaitIdleGuests, type DrainStepSettings } from './read-guests.ts';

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
  readonly runChecksMovedServersLater?: true;
  readonly settings: DrainStepSettings;
}

export async function findGuests(
  ctx: Context<unknown>,
  name: string,
  check: GuestCheck,
): Promise<GuestsFound> {
  const { checkNumber, settings, wasEmpty, runChecksMovedServersLater } = check;
  const { pollMs, migrateAtLeastSeconds } = settings;
  const timeoutMs = migrateAtLeastSeconds * 1000 + watchMs(settings) + LONGEST_CHECK_MS + SLOW_ANSWERS_MS;
  const label = checkNumber === 1 ? `List the servers on ${name}` : `Check for remaining servers on ${name}`;
  const options = { effect: 'read', timeoutMs, label, phase: 'drain' } as const;
  const stored = await ctx.step(`guests of ${name}, look ${checkNumber}`, options, async (scope) => {
    // Without a pause, the second check would see the same as the first.
    if (checkNumber > 1) await scope.timers.pause(pollMs, scope.signal);
    if (wasEmpty && !runChecksMovedServersLater) await checkAfterWatchPeriod(ctx, scope, settings);
    return storeGuestsFound(await checkAndListGuests(ctx, scope, { ...check, name }));
  });
  return loadGuestsFound(stored);
}

async function checkAndListGuests(
  ctx: Context<unknown>,
  scope: StepScope,
  check: GuestCheck & { readonly name: string },
): Promise<GuestsFound> {
  const { name, settings, checkNumber } = check;
  const harm = await whyHarmStopsRun(ctx, scope, settings, checkNumber === 1 ? 'quick' : 'servers');
  if (harm !== undefined) return { kind: 'blocked', why: harm, code: 'server-lost' };
  const lostControl = await whyNotDisabledByUs(ctx, name);
  if (lostControl !== undefined)
    return { kind: 'blocked', why: lostControl.facts.finding, code: lostControl.code };

  const { leaving, blocked } = await awaitIdleGuests(ctx, scope, name, settings);
  if (blocked.length > 0) return { kind: 'blocked', why: describeBlockingServers(blocked) };
  // A server that has only just arrived may still turn out to be harmed.
  await awaitSigns(
    ctx,
    scope,
    settings,
    leaving.map(({ id }) => id),
  );
  const suspicion = await whySuspectsMustStay(scope, leaving);
  if (suspicion !== undefined) return { kind: 'blocked', why: suspicion };
  // Later checks skip this, because the host may still show guests that have just left.
  if (checkNumber === 1 && leaving.length > 0) {
    const { listDomains } = settings;
    const whyStillOccupied = await whyDrainWouldNotEmpty(ctx, scope, { name, leaving, listDomains });
    if (whyStillOccupied !== undefined) return { kind: 'blocked', why: whyStillOccupied };
  }
  const unassigned = whyUnassigned(settings, leaving);
  if (unassigned !== undefined) return { kind: 'blocked', why: unassigned };
  return chooseNextGuests(ctx, scope, check, leaving);
}

async function chooseNextGuests(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, settings, lastTried, mayStop, wasEmpty }: GuestCheck & { readonly name: string },
  remaining: readonly Guest[],
): Promise<GuestsFound> {
  // A last try waits for the other live migrations, so that it takes no room that they need.
  const mayTry = remaining.every(({ by }) => by !== 'live');
  const withLastTries = await Promise.all(
    remaining.map(async (guest) =>
      mayTry && !lastTried.has(guest.id) ? withLastTry(ctx, scope, { guest, from: name, settings }) : guest,
    ),
  );
  const next = selectLeastHarmful(await withFailedTargets(scope, name, withLastTries));
  const areOnlyStopsLeft = next[0]?.by === 'stop';
  if (!mayStop && areOnlyStopsLeft) return { kind: 'only-shutdowns-left', ids: next.map(({ id }) => id) };

  // A server with a device has only one place to go, so the others leave that room to it.
  const coldTargets = remaining.flatMap(({ by, target }) => (by === 'cold' ? (target ?? []) : []));
  const placed = await withTargets(ctx, scope, next, {
    from: name,
    settings,
    lateChoices: coldTargets,
  });
  const guests = settings.monitor === false ? placed : await putFirstGuestsFirst(ctx, scope, placed);
  if (guests.length > 0) scope.log.info(describeNextMoves(guests));

  // The links and the server groups of an empty hypervisor are free, so its campaign may start another parallel drain.
  const hasJustBecomeEmpty = guests.length === 0 && !wasEmpty;
  const isParallelDrain = settings.assigned !== undefined;
  if (hasJustBecomeEmpty && isParallelDrain) await scope.signalParent();
  return { kind: 'ready-to-leave', guests, laterCount: remaining.length - guests.length };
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
  const readings = {
    occupancy: await ctx.cloud.occupancy(name),
    host: await askGuests(ctx, name, listDomains, signal),
    staleRecords: (await table(STALE_RECORDS).get(name)) ?? [],
  };
  return whyCannotBeEmptied(readings, leaving);
}

function describeNextMoves(guests: readonly Guest[]): string {
  return `${guests[0]?.by === 'stop' ? 'Stopping' : 'Migrating'} ${formatCount(guests.length, 'server')}.`;
}
