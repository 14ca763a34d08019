/** Decides whether live migration is broken in the whole cloud, so that no single server or hypervisor is at fault. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { describeBatch } from '../../names/stand-ins.ts';
import { listNewVersions, listVersions } from '../../names/update.ts';
import type { OpenUpdate } from '../../tables/security-updates.ts';
import { KEPT_MOVES, type ServerMove } from '../../tables/servers.ts';
import type { WatchedBoot } from '../../tables/watched-machines.ts';

type Move = Pick<ServerMove, 'how' | 'from' | 'failedTo' | 'endedAt'>;

interface Attempt {
  readonly server: string;
  readonly from: string;
  readonly to: string;
  readonly at: EpochMs;
}

interface BrokenMigration {
  /** The end of the last good live migration. Undefined if none is recorded. */
  readonly workedAt: EpochMs | undefined;
  /** The failures since then, oldest first. */
  readonly attempts: readonly Attempt[];
}

const FEWEST_SERVERS = 4;
const NAMES_SHOWN = 3;

/** `histories` are by server. After a person's reset, migration has to work once before it can be called broken again. */
export function findBrokenMigration(
  histories: ReadonlyMap<string, readonly Move[]>,
  breaker: Breaker | undefined,
): BrokenMigration | undefined {
  const workedAt = [...histories.values()]
    .flat()
    .reduce((at, { how, endedAt }) => (how === 'live' ? Math.max(at, endedAt) : at), breaker?.closedAt ?? 0);
  if (breaker?.by !== undefined && breaker.since >= workedAt) return undefined;
  const attempts = [...histories]
    .flatMap(([server, moves]) =>
      listNewFailures(moves, workedAt).flatMap(({ from, failedTo = [], endedAt: at }) =>
        failedTo.map((to) => ({ server, from, to, at })),
      ),
    )
    .toSorted((a, b) => a.at - b.at);
  const hasOneHostInCommon = listInvolvedHosts(attempts).some((host) =>
    attempts.every(({ from, to }) => from === host || to === host),
  );
  if (countServers(attempts) < FEWEST_SERVERS || hasOneHostInCommon) return undefined;
  return { workedAt: workedAt === 0 ? undefined : workedAt, attempts };
}

/**
 * Nothing for a server that has been failing while others moved, because such servers are all that is left at the end of a
 * round. Nor for one whose first failure is no longer in its history.
 */
function listNewFailures(moves: readonly Move[], workedAt: EpochMs): readonly Move[] {
  const sinceArrival = moves.slice(moves.findLastIndex(({ how }) => how === 'live' || how === 'cold') + 1);
  const failures = sinceArrival.filter(({ how }) => how === 'failed');
  const isNew = sinceArrival.length < KEPT_MOVES && failures.every(({ endedAt }) => endedAt > workedAt);
  return isNew ? failures : [];
}

function countServers(attempts: readonly Attempt[]): number {
  return new Set(attempts.map(({ server }) => server)).size;
}

export function listInvolvedHosts(attempts: readonly Attempt[]): string[] {
  return [...new Set(attempts.flatMap(({ from, to }) => [from, to]))].toSorted(byName);
}

/** What is known about the versions of a hypervisor. */
export interface HostVersions {
  readonly name: string;
  readonly boot?: Pick<WatchedBoot, 'kernel' | 'brings' | 'since'> | undefined;
  /** Its open updates, and those that have taken effect lately. */
  readonly open: readonly OpenUpdate[];
  readonly applied: readonly { package: string; version?: string; runningSince: EpochMs }[];
}

/** The reason of the stop. `hosts` are those of the failed attempts. */
export function describeBrokenMigration(
  { workedAt, attempts }: BrokenMigration,
  hosts: readonly HostVersions[],
  zone: string,
): string {
  const { from, to } = attempts.at(-1)!;
  const failed = `live migration is broken: ${formatCount(countServers(attempts), 'server')} in a row could not be moved between ${formatList(listInvolvedHosts(attempts), 5)}`;
  const logs = `Look for the cause in the logs of nova-compute and libvirt on ${from} and ${to}`;
  if (workedAt === undefined) return joinClauses(failed, 'No earlier migration is on record', logs);
  const changes = describeChanges(hosts, workedAt);
  const since = `Since the last good move on ${formatDay(workedAt, zone)}`;
  return joinClauses(
    failed,
    changes.length === 0
      ? `${since}, Nightshift has seen no update on those hosts, so a certificate, the network or a setting may have changed`
      : `${since}, ${changes.join(', and ')}`,
    logs,
  );
}

/** One clause for each group of hosts that have got the same versions. A version that was running before is no change. */
function describeChanges(hosts: readonly HostVersions[], since: EpochMs): string[] {
  const earlier = new Set(
    hosts.flatMap(({ boot }) => (boot && boot.since <= since ? listVersions(boot) : [])),
  );
  const listChanges = (host: HostVersions) =>
    listVersionsSince(host, since).filter((version) => !earlier.has(version));
  const changed = hosts.filter((host) => listChanges(host).length > 0);
  const groups = Map.groupBy(changed, (host) =>
    formatList(
      listChanges(host).map((version) => describeBatch(version) ?? version),
      NAMES_SHOWN,
    ),
  );
  return Array.from(groups, ([versions, alike]) => {
    const names = alike.map(({ name }) => name);
    return `${formatList(names, NAMES_SHOWN)} ${names.length === 1 ? 'has' : 'have'} got ${versions}`;
  });
}

/** An arriving guest gets the installed QEMU and libvirt, so those count without a boot. */
function listVersionsSince({ boot, open, applied }: HostVersions, since: EpochMs): string[] {
  const withoutBoot = [
    ...open.filter(({ stage, firstSeen }) => stage === 'installed' && firstSeen > since),
    ...applied.filter(({ runningSince }) => runningSince > since),
  ].flatMap(({ package: name, version }) =>
    /qemu|libvirt/.test(name) && version ? `${name} ${version}` : [],
  );
  return [...new Set([...(boot && boot.since > since ? listNewVersions(boot) : []), ...withoutBoot])];
}
