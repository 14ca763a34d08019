/** A server whose signs of life are missing is a suspect. These rules say who must hear of it, and what it holds back. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { targetBreaker } from '../../names/breakers.ts';
import type { Suspicion } from '../../tables/signs-of-life.ts';
import type { WatchedServer } from '../../tables/watched-servers.ts';
import { isSuspect, type Suspect } from '../../tables/watched-servers.ts';
import { isSinceLastReset } from '../breakers/causes.ts';

/** Most suspicions that end by themselves have done so by then. */
const OWNER_HEARS_AFTER_MS = 30 * MINUTE_MS;

/** The cause of the stop of its hypervisor. It ends with the suspicion. Causes are stored, so never change their form. */
export function suspectCause({ id }: Pick<WatchedServer, 'id'>): string {
  return `suspect ${id}`;
}

/** The cause of all wider stops. It ends only if the signs return, because a restart does not acquit an update. */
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

/** Whether the guest seems hung or cut off and keeps a stop in force, and no operator has freed its hypervisor. */
export function mayBeHarmed(
  server: WatchedServer | undefined,
  breakers: ReadonlyMap<string, Breaker>,
): server is Suspect {
  if (!isSuspect(server) || server.suspicion.kind === 'not-booted') return false;
  if (listHeldBreakers(server, breakers).length === 0) return false;
  return isSinceLastReset(breakers.get(targetBreaker(server.hypervisor)), server.suspicion.noticedAt);
}

export function whoShouldHear(
  { kind, noticedAt, end, isPortUnconfirmed }: Suspicion,
  now: EpochMs,
): Suspicion['told'] {
  if (end !== undefined) return 'end';
  // Such a port may well work, and its owner can do nothing about its status.
  if (isPortUnconfirmed) return 'operators';
  return kind === 'not-booted' || now - noticedAt >= OWNER_HEARS_AFTER_MS ? 'owners' : 'operators';
}

/** The present and former suspects about which a mail is due. */
export function listUntoldSuspects(servers: Iterable<WatchedServer>, now: EpochMs): Suspect[] {
  return [...servers].filter(
    (server): server is Suspect =>
      server.suspicion !== undefined && server.suspicion.told !== whoShouldHear(server.suspicion, now),
  );
}

/** A lone doubt is left to its owner and the night's report. If owners get no mail, operators hear in their place. */
export function listNewsForOperators(
  untold: readonly Suspect[],
  { now, areOwnersMailed }: { readonly now: EpochMs; readonly areOwnersMailed: boolean },
): Record<'begun' | 'doubts' | 'ended', Suspect[]> {
  const haveHeard = ({ isLone, told }: Suspicion): boolean =>
    isLone ? !areOwnersMailed && told === 'owners' : told !== 'nobody';
  const news = untold.filter(
    ({ suspicion }) =>
      suspicion.end === undefined &&
      !haveHeard(suspicion) &&
      haveHeard({ ...suspicion, told: whoShouldHear(suspicion, now) }),
  );
  return {
    begun: news.filter(({ suspicion }) => !suspicion.isLone),
    doubts: news.filter(({ suspicion }) => suspicion.isLone),
    ended: untold.filter(({ suspicion }) => suspicion.end !== undefined && haveHeard(suspicion)),
  };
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
