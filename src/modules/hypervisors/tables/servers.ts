/** What is stored about servers, so that people can find them without asking the cloud. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import type { Resources } from '../../openstack/fleet/cloud.ts';
import type { Life } from '../../openstack/fleet/server-lifetimes.ts';
import type { Purpose } from '../names/purpose.ts';
import type { Sign } from './signs-of-life.ts';

/** The load of each hypervisor. The table is small enough to be read as a whole for every page. */
export const HYPERVISOR_LOADS = defineConvertedTable<HypervisorLoad>('hypervisor-loads', {
  instants: { at: true },
});
/** The servers on each hypervisor. Our own acts and the daemon's look at Nova keep the lists and the loads current. */
export const SERVER_LISTS = defineTable<readonly StoredServer[]>('hypervisor-servers');
/** The key of the list of shelved servers, which are on no hypervisor. */
export const SHELVED = '(shelved)';
/** The latest moves of each server by its id, with the oldest first. The row is deleted with the server. */
export const SERVER_MOVES = defineConvertedTable<readonly ServerMove[]>('server-moves', {
  instants: { startedAt: true, endedAt: true, runningAt: true, notStarted: { at: true } },
});

/** Its one row says when the daemon last stored what has changed in Nova's servers. */
export const SERVER_LOOKS = defineTable<EpochMs>('server-looks');
export const LATEST_LOOK = 'latest';
export const LOOK_EVERY_MS = 5 * MINUTE_MS;

export const KEPT_MOVES = 10;

export type HypervisorLoad = {
  /** When the whole cloud was last read. */
  readonly at: EpochMs;
  readonly servers: number;
  readonly capacity: { readonly [Kind in keyof Resources]: Resources[Kind] };
  readonly used: HypervisorLoad['capacity'];
  /** The last arrival or departure of each server since `at`. The figures include them. */
  readonly changes?: readonly LoadChange[] | undefined;
};

export type LoadChange = {
  readonly id: string;
  readonly at: EpochMs;
  readonly kind: 'arrived' | 'left';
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
  readonly diskGb?: number | undefined;
  /** When its place or its status was stored, if that was after the last reading of the whole cloud. */
  readonly changedAt?: EpochMs | undefined;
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
  readonly purpose?: Purpose | undefined;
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

/** The lifetime of each server by its id, from which the remaining lifetime of similar servers is estimated. */
export const SERVER_LIFETIMES = defineConvertedTable<Life>('lives', {
  instants: { createdAt: true, seenAt: true },
});
