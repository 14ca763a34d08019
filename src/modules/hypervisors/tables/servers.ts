/** What is stored about servers, so that people can find them without asking the cloud. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import type { Resources } from '../../openstack/fleet/cloud.ts';
import type { Life } from '../../openstack/fleet/server-lifetimes.ts';
import type { Sign } from './signs-of-life.ts';

/** The load of each hypervisor. The table is small enough to be read as a whole for every page. */
export const HYPERVISOR_LOADS = defineConvertedTable<HypervisorLoad>('hypervisor-loads', {
  instants: { at: true, moved: { at: true } },
});
/** The servers on each hypervisor, at the time of its load. */
export const SERVER_LISTS = defineTable<readonly StoredServer[]>('hypervisor-servers');
/** The key of the list of shelved servers, which are on no hypervisor. */
export const SHELVED = '(shelved)';
/** The latest moves of each server by its id, with the oldest first. The row is deleted with the server. */
export const SERVER_MOVES = defineConvertedTable<readonly ServerMove[]>('server-moves', {
  instants: { startedAt: true, endedAt: true, runningAt: true, notStarted: { at: true } },
});

/** When Nightshift last moved a server from or to each hypervisor. Older counts are out of date. */
export const LAST_MOVES = defineConvertedTable<EpochMs>('hypervisor-last-moves', { instants: true });

export const KEPT_MOVES = 10;

export type HypervisorLoad = {
  readonly at: EpochMs;
  readonly servers: number;
  readonly capacity: { readonly [Kind in keyof Resources]: Resources[Kind] };
  readonly used: HypervisorLoad['capacity'];
  /** The servers that Nightshift has moved here or away since `at`. `presentLoad` counts them in. */
  readonly moved?: readonly LoadChange[] | undefined;
};

export type LoadChange = {
  readonly id: string;
  readonly at: EpochMs;
  readonly kind: 'arrived' | 'left';
  /** The hypervisor whose stored list has the server. */
  readonly listedOn: string;
  readonly size: HypervisorLoad['capacity'];
};

export type StoredServer = {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  /** The name that the project had when it was first seen; absent if Keystone has not revealed it. */
  readonly project?: string;
  readonly status: string;
  readonly ramMb: number;
  readonly vcpus: number;
  /** Why the server cannot be live-migrated, if it cannot. */
  readonly pinned?: string;
  readonly addresses?: readonly string[];
  /** Who would get its mail, and when that was looked up, in ISO 8601. Without `email`, nobody is responsible for it. */
  readonly recipient?: { readonly email?: string | undefined; readonly at: string } | undefined;
};

export type ServerMove = {
  readonly name: string;
  /** failed: a live migration did not succeed. */
  readonly how: 'live' | 'cold' | 'stop' | 'failed';
  /** It was stopped before the move, and remained so. */
  readonly isStopped?: true;
  readonly isForReinstallation?: true | undefined;
  readonly from: string;
  readonly to?: string;
  /** Of a failed migration: the targets that Nova had accepted. Absent if its cause is known, such as an outage. */
  readonly failedTo?: readonly string[] | undefined;
  readonly startedAt: EpochMs;
  readonly endedAt: EpochMs;
  readonly run: string;
  /** After a stop: when the server was seen running again, if that is known. */
  readonly runningAt?: EpochMs;
  /** Of a stop: the signs of life that the guest must show again after its start. */
  readonly signsBefore?: readonly Sign[] | undefined;
  /** Of a stop: the new QEMU in its host's container, which the guests there did not run yet. */
  readonly comingImage?: string | undefined;
  /** After a stop or a cold migration: the guest has sent packets, and has its signs of life again. */
  readonly hasBooted?: true;
  /** After a stop: the start has failed, or the server was left alone because somebody else had acted on it. */
  readonly notStarted?: { readonly at: EpochMs; readonly kind: 'failed' | 'left'; readonly why: string };
};

export function withMove(earlier: readonly ServerMove[], move: ServerMove): ServerMove[] {
  return [...earlier, move].slice(-KEPT_MOVES);
}

/** Whether this run has shut the server down, and has not seen it running since. */
export function isLeftOffBy(run: string, moves: readonly ServerMove[]): boolean {
  const move = moves.at(-1);
  return move?.how === 'stop' && move.run === run && move.runningAt === undefined;
}

export interface ServerPlace {
  readonly hypervisor: string;
  /** When the server was last seen there. Undefined if its list has no date. */
  readonly at: EpochMs | undefined;
}

/** Where the server is by the newest fact: a list that was read at `listed.at`, or a move since then. */
export function locateServer(listed: ServerPlace, moves: readonly ServerMove[]): ServerPlace {
  const latest = moves.findLast(({ to, endedAt }) => to !== undefined && endedAt >= (listed.at ?? 0));
  return latest?.to === undefined ? listed : { hypervisor: latest.to, at: latest.endedAt };
}

/** The lifetime of each server by its id, from which the remaining lifetime of similar servers is estimated. */
export const SERVER_LIFETIMES = defineConvertedTable<Life>('lives', {
  instants: { createdAt: true, seenAt: true },
});
