/** Stores checks of signs of life, and opens or ends in the same write the stops that follow. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import type { SignCheck } from '../../../tables/signs-of-life.ts';
import { readKinds } from '../../../tables/steps/read-kinds.ts';
import { isWatched, WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { isSuspect, WATCHED_SERVERS, type WatchedServer } from '../../../tables/watched-servers.ts';
import { endCause, openBreaker } from '../../breakers/steps/change-breakers.ts';
import { changeBoot, readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { describeSuspects } from '../describe-signs.ts';
import { toSuspicion } from '../judge-signs.ts';
import { decideSignStops, type RebootedHost } from '../sign-stops.ts';
import { lackLife, missingSignsCause, suspectCause } from '../suspects.ts';
import type { CheckedServer } from './inspect-signs.ts';

type Scope = Pick<StepScope, 'table' | 'now' | 'log'>;

export async function recordSigns(scope: Scope, checked: readonly CheckedServer[]): Promise<void> {
  for (const server of checked) await recordCheck(scope, server);
  if (!checked.some(changesSuspicion)) return;
  await openStops(scope);
  await recordLivingGuests(scope);
}

/** Whether the check begins or ends a suspicion. */
export function changesSuspicion(server: CheckedServer): boolean {
  return (server.signs.state === 'missing') !== isSuspect(server);
}

async function recordCheck(scope: Scope, server: CheckedServer): Promise<void> {
  const { id, since, signs } = server;
  const isNews = changesSuspicion(server);
  // Another run may have stored a later reading meanwhile. One that changes the breakers must be stored all the same.
  const isCurrent = (row: WatchedServer) =>
    row.since === since && (isNews || (row.signs?.readAt ?? 0) <= signs.readAt);
  await scope
    .table(WATCHED_SERVERS)
    .update(id, (row) => (row && isCurrent(row) ? withCheck(row, server) : row));
  await recordBoot(scope, id, signs);
  if (!isNews) return;
  if (signs.state === 'missing')
    return scope.log.warn(describeSuspects([{ ...server, suspicion: toSuspicion(signs) }]), {
      server: server.name,
    });
  await endCause(scope, suspectCause(server));
  if (signs.state === 'alive') await endCause(scope, missingSignsCause(server));
}

function withCheck(row: WatchedServer, checked: CheckedServer): WatchedServer {
  const { signs } = checked;
  if (!isSuspect(row))
    return { ...row, signs, suspicion: signs.state === 'missing' ? toSuspicion(signs) : row.suspicion };
  if (signs.state === 'missing') return { ...row, signs };
  // Only a step that knows of the suspicion can end its stops.
  if (!isSuspect(checked)) return row;
  return {
    ...row,
    signs,
    suspicion: { ...row.suspicion, end: signs.state === 'alive' ? 'returned' : 'void' },
  };
}

/** Adds to the history of a restarted server that it is really running again. */
export async function recordBoot({ table }: Scope, id: string, check: SignCheck): Promise<void> {
  if (!check.isRestart || check.isRepeat || check.state !== 'alive') return;
  await table(SERVER_MOVES).update(id, (moves) => {
    const latest = moves?.findLast(({ startedAt }) => startedAt <= check.since);
    return moves?.map((move) => (move === latest ? { ...move, hasBooted: true } : move));
  });
}

export async function openStops(scope: Scope): Promise<void> {
  const breakers = scope.table(BREAKERS);
  const stops = decideSignStops({
    servers: await readWatchedServers(scope),
    hosts: await readRebootedHosts(scope),
    breakers: await breakers.all(),
    now: scope.now().getTime(),
  });
  for (const { breaker, suspects, causes } of stops) {
    await openBreaker(scope, breaker, { why: describeSuspects(suspects), causes });
    // A kernel that harms arriving guests must not even get those that are leaving the same kernel.
    if (suspects.some(({ work }) => work === 'moved'))
      await breakers.update(breaker, (row) => row && { ...row, isStrict: true });
  }
}

async function readRebootedHosts(scope: Scope): Promise<RebootedHost[]> {
  const kinds = await readKinds(scope);
  return Object.entries(await readMachines(scope)).flatMap(([name, { boot }]) =>
    isWatched(boot, scope.now().getTime())
      ? [{ name, kernel: boot.kernel, brings: boot.brings, kind: kinds[name], at: boot.since }]
      : [],
  );
}

/** Tells the rings on which hypervisors the guests do not count. Their time begins anew once they do. */
export async function recordLivingGuests(scope: Scope): Promise<void> {
  const guests = Map.groupBy(await readWatchedServers(scope), ({ hypervisor }) => hypervisor);
  const breakers = await scope.table(BREAKERS).all();
  for (const [name, { boot }] of await scope.table(WATCHED_MACHINES).all()) {
    const lacksLivingGuests = lackLife(guests.get(name) ?? [], breakers) || undefined;
    if (boot === undefined || boot.lacksLivingGuests === lacksLivingGuests) continue;
    await changeBoot(scope, name, {
      lacksLivingGuests,
      guestsSince: lacksLivingGuests ? undefined : scope.now().getTime(),
    });
  }
}

export async function readWatchedServers({ table }: Pick<Scope, 'table'>): Promise<WatchedServer[]> {
  return [...(await table(WATCHED_SERVERS).all()).values()];
}
