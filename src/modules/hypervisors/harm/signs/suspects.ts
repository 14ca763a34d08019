/** A server whose signs of life are missing is a suspect. These rules say who must hear of it, and what it holds back. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { targetBreaker } from '../../names/breakers.ts';
import type { Suspicion } from '../../tables/signs-of-life.ts';
import type { WatchedServer } from '../../tables/watched-servers.ts';
import { hasNotBooted, isSuspect, type Suspect } from '../../tables/watched-servers.ts';
import { isSinceLastReset } from '../breakers/causes.ts';

/** Most suspicions that end by themselves have done so by then. */
const OWNER_HEARS_AFTER_MS = 30 * MINUTE_MS;

/** The cause of the stop of its hypervisor. It ends with the suspicion. Causes are stored, so never change their form. */
export function suspectCause({ id }: Pick<WatchedServer, 'id'>): string {
  return `suspect ${id}`;
}

/** The cause of all wider stops. It ends only if the signs return, because a restart does not acquit a kernel. */
export function missingSignsCause({ id, since }: WatchedServer): string {
  return `signs ${id} ${since}`;
}

/** The open breakers that have this server among their causes. */
export function listHeldBreakers(server: WatchedServer, breakers: ReadonlyMap<string, Breaker>): string[] {
  const own = new Set([suspectCause(server), missingSignsCause(server)]);
  return [...breakers]
    .filter(([, { causes }]) => causes?.some(({ faults }) => faults.some((fault) => own.has(fault))))
    .map(([name]) => name);
}

/** Whether Nightshift's work may have harmed the guest, and no operator has dismissed that by a reset. */
export function mayBeHarmed(
  server: WatchedServer | undefined,
  breakers: ReadonlyMap<string, Breaker>,
): server is Suspect {
  if (!isSuspect(server) || server.suspicion.kind === 'not-booted') return false;
  return isSinceLastReset(breakers.get(targetBreaker(server.hypervisor)), server.suspicion.noticedAt);
}

/** Whether the watched guests of one hypervisor fail to speak for its kernel. */
export function lackLife(guests: readonly WatchedServer[], breakers: ReadonlyMap<string, Breaker>): boolean {
  if (guests.some((guest) => mayBeHarmed(guest, breakers))) return true;
  return guests.some(hasNotBooted) && !guests.some(({ signs }) => signs?.state === 'alive');
}

export function whoShouldHear({ kind, noticedAt, end }: Suspicion, now: EpochMs): Suspicion['told'] {
  if (end !== undefined) return 'end';
  return kind === 'not-booted' || now - noticedAt >= OWNER_HEARS_AFTER_MS ? 'owners' : 'operators';
}

/** The present and former suspects about which a mail is due. */
export function listUntoldSuspects(servers: Iterable<WatchedServer>, now: EpochMs): Suspect[] {
  return [...servers].filter(
    (server): server is Suspect =>
      server.suspicion !== undefined && server.suspicion.told !== whoShouldHear(server.suspicion, now),
  );
}

export type SignCounts = { readonly alive: number; readonly missing: number };

/** An answer to the probe of the option `monitor` is a sign too. */
export function countSigns(servers: readonly WatchedServer[]): SignCounts {
  const others = servers.filter((server) => !isSuspect(server));
  const alive = others.filter(
    ({ signs, hasResponded }) => signs?.state === 'alive' || signs?.isRepeat || hasResponded,
  );
  return { alive: alive.length, missing: servers.length - others.length };
}
