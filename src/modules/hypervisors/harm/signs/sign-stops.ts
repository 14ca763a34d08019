/** Decides which stops follow from the signs of life that are missing. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { ALL_REBOOTS, targetBreaker } from '../../names/breakers.ts';
import { type Update } from '../../names/update.ts';
import type { Suspicion } from '../../tables/signs-of-life.ts';
import type { WatchedServer } from '../../tables/watched-servers.ts';
import { hasNotBooted, isSuspect, type Suspect } from '../../tables/watched-servers.ts';
import { causedBy, isSinceLastReset } from '../breakers/causes.ts';
import { updateBreaker } from '../breakers/reboot-breakers.ts';
import { countNormalLosses } from '../lost-servers/blame-losses.ts';
import { missingSignsCause, suspectCause } from './suspects.ts';

/** A hypervisor that Nightshift has rebooted within the week. Only its guests can accuse a kernel. */
export interface RebootedHost extends Update {
  readonly name: string;
  readonly kernel: string;
  readonly kind: string | undefined;
  readonly at: EpochMs;
}

interface SignEvidence {
  /** All watched servers. */
  readonly servers: readonly WatchedServer[];
  readonly hosts: readonly RebootedHost[];
  readonly breakers: ReadonlyMap<string, Breaker>;
  readonly now: EpochMs;
}

/** The breaker stays open while more than `tolerated` of its suspects remain. */
interface Accusation {
  readonly breaker: string;
  readonly suspects: readonly Suspect[];
  readonly tolerated: number;
}

type SignStop = Pick<Accusation, 'breaker' | 'suspects'> & Pick<Breaker, 'causes'>;

export function decideSignStops(evidence: SignEvidence): SignStop[] {
  const { servers, breakers } = evidence;
  const accusations = [
    ...servers.filter(isSuspect).flatMap((suspect) => accuseAlone(suspect, evidence)),
    ...accuseTogether('not-back', 1, evidence),
    ...accuseTogether('vanished', countNormalLosses(servers.length), evidence),
    ...accuseOfFailedBoots(evidence),
  ];
  return accusations.flatMap(({ breaker, suspects: all, tolerated }) => {
    const suspects = all.filter(({ suspicion }) =>
      isSinceLastReset(breakers.get(breaker), suspicion.noticedAt),
    );
    const faults = suspects.map((suspect) =>
      breaker === targetBreaker(suspect.hypervisor) ? suspectCause(suspect) : missingSignsCause(suspect),
    );
    return faults.length > tolerated ? [{ breaker, suspects, causes: causedBy(faults, tolerated) }] : [];
  });
}

/** One guest stops its hypervisor, and an untried kernel. If it has worked on a tried kernel, it stops nothing. */
function accuseAlone(suspect: Suspect, evidence: SignEvidence): Accusation[] {
  const { kind } = suspect.suspicion;
  const kernels = suspect.signs?.isKernelUntried ? listKernelBreakers([suspect], evidence) : [];
  if (kind === 'not-booted' || (kind === 'vanished' && kernels.length === 0)) return [];
  return [targetBreaker(suspect.hypervisor), ...kernels].map((breaker) => ({
    breaker,
    suspects: [suspect],
    tolerated: 0,
  }));
}

/** Too many guests within a day stop all migrations, and their kernels. One that was restarted since still counts. */
function accuseTogether(kind: Suspicion['kind'], tolerated: number, evidence: SignEvidence): Accusation[] {
  const suspects = evidence.servers.filter((server): server is Suspect => {
    const { suspicion } = server;
    return (
      suspicion?.kind === kind && suspicion.end !== 'returned' && evidence.now - suspicion.noticedAt < DAY_MS
    );
  });
  return [ALL_REBOOTS, ...listKernelBreakers(suspects, evidence)].map((breaker) => ({
    breaker,
    suspects,
    tolerated,
  }));
}

/** A kernel stops if no restarted guest has booted on two hosts of a kind in a row, until one of them does. */
function accuseOfFailedBoots({ servers, hosts }: SignEvidence): Accusation[] {
  const restarted = servers.filter(
    ({ signs }) => signs?.isRestart && signs.state !== 'unknown' && signs.state !== 'void',
  );
  const guestsByHost = Map.groupBy(restarted, ({ hypervisor }) => hypervisor);
  const inOrder = hosts.filter(({ name }) => guestsByHost.has(name)).toSorted((a, b) => a.at - b.at);
  return inOrder.flatMap(({ name, kernel, brings, kind }, index) => {
    const previous = inOrder
      .slice(0, index)
      .findLast((other) => other.kernel === kernel && other.kind === kind);
    if (previous === undefined) return [];
    const guests = [previous.name, name].flatMap((host) => guestsByHost.get(host) ?? []);
    return guests.every(hasNotBooted)
      ? [{ breaker: updateBreaker({ kernel, brings }), suspects: guests, tolerated: guests.length - 1 }]
      : [];
  });
}

function listKernelBreakers(suspects: readonly Suspect[], { hosts }: SignEvidence): string[] {
  const accused = hosts.filter(({ name }) => suspects.some(({ hypervisor }) => hypervisor === name));
  return [...new Set(accused.map(updateBreaker))];
}
