/** Stores checks of signs of life, and opens or ends in the same write the stops that follow. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import type { SignCheck } from '../../../tables/signs-of-life.ts';
import { readKinds } from '../../../tables/steps/read-kinds.ts';
import {
  type CheckedServer,
  isLoneDoubt,
  isSuspect,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../tables/watched-servers.ts';
import { endCause, openBreaker } from '../../breakers/steps/change-breakers.ts';
import { changeBoot, readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { type GuestEvidence, type RingEvidence } from '../../doubts/evidence.ts';
import { reviewRingHosts } from '../../doubts/hosts-in-doubt.ts';
import { describeSuspects } from '../describe-signs.ts';
import { toSuspicion } from '../judge-signs.ts';
import { decideSignStops } from '../sign-stops.ts';
import { missingSignsCause, suspectCause } from '../suspects.ts';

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
  for (const { breaker, suspects, ...opening } of decideSignStops(await readGuestEvidence(scope))) {
    await openBreaker(scope, breaker, opening);
    for (const { id } of suspects.filter(isLoneDoubt))
      await scope.table(WATCHED_SERVERS).update(id, withAlarmDue);
    // An update that harms arriving guests must not even get those that are leaving the same update.
    if (suspects.some(({ work }) => work === 'moved'))
      await breakers.update(breaker, (row) => row && { ...row, isStrict: true });
  }
}

function withAlarmDue(row: WatchedServer | undefined): WatchedServer | undefined {
  if (!isSuspect(row) || !row.suspicion.isLone) return row;
  return { ...row, suspicion: { ...row.suspicion, isLone: undefined, told: 'nobody' } };
}

async function readGuestEvidence(scope: Scope): Promise<GuestEvidence> {
  return { ...(await readRingEvidence(scope)), kinds: await readKinds(scope) };
}

async function readRingEvidence(scope: Scope): Promise<RingEvidence> {
  return {
    servers: await readWatchedServers(scope),
    machines: await readMachines(scope),
    breakers: await scope.table(BREAKERS).all(),
    now: scope.now().getTime(),
  };
}

/** Tells the rings which hypervisors do not count. */
export async function recordLivingGuests(scope: Scope): Promise<void> {
  for (const [name, change] of reviewRingHosts(await readRingEvidence(scope)))
    await changeBoot(scope, name, change);
}

export async function readWatchedServers({ table }: Pick<Scope, 'table'>): Promise<WatchedServer[]> {
  return [...(await table(WATCHED_SERVERS).all()).values()];
}
