/** What is stored about servers, so that people can find them without asking the cloud. */

import { defineTable } from '../../../core/engine/table-name.ts';
import type { Resources } from '../../openstack/fleet/cloud.ts';
import type { Life } from '../../openstack/fleet/server-lifetimes.ts';

/** By hypervisor. It is small enough to be read as a whole for every page. */
export const LOADS = defineTable<HypervisorLoad>('hypervisor-loads');
/** The table: hypervisor → its `StoredServer`s, at the time of its `HypervisorLoad`. */
export const SERVER_LISTS = defineTable<readonly StoredServer[]>('hypervisor-servers');
/** The table: id of a server → its latest `ServerMove`s, oldest first. The row is deleted with the server. */
export const SERVER_MOVES = defineTable<readonly ServerMove[]>('server-moves');

/** The table: hypervisor → when Nightshift last moved a server from or to it. Counts that are older are out of date. */
export const LAST_MOVES = defineTable<string>('hypervisor-last-moves');

const KEPT_MOVES = 10;

export type HypervisorLoad = {
  readonly at: string;
  readonly servers: number;
  readonly capacity: { readonly [Kind in keyof Resources]: Resources[Kind] };
  readonly used: HypervisorLoad['capacity'];
};

export type StoredServer = {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  /** The name that the project had when it was first seen; absent if Keystone has not revealed it. */
  readonly project?: string | undefined;
  readonly status: string;
  readonly ramMb: number;
  readonly vcpus: number;
  /** See `Server.pinned`. */
  readonly pinned?: string | undefined;
};

export type ServerMove = {
  readonly name: string;
  /** failed: a live migration did not succeed. */
  readonly how: 'live' | 'cold' | 'stop' | 'failed';
  /** It was stopped before the move, and remained so. */
  readonly isStopped?: true;
  readonly from: string;
  readonly to?: string | undefined;
  readonly startedAt: string;
  readonly endedAt: string;
  readonly run: string;
};

export function withMove(earlier: readonly ServerMove[], move: ServerMove): ServerMove[] {
  return [...earlier, move].slice(-KEPT_MOVES);
}

/** Where the server is by the newest fact: a list that was read at `listed.at`, or a move since then. */
export function whereIs(
  listed: { readonly hypervisor: string; readonly at: string },
  moves: readonly ServerMove[],
): { readonly hypervisor: string; readonly at: string } {
  const latest = moves.findLast(({ to, endedAt }) => to !== undefined && endedAt >= listed.at);
  return latest?.to === undefined ? listed : { hypervisor: latest.to, at: latest.endedAt };
}

/** A sentence without a date. */
export function describeMove({ how, isStopped, from, to }: ServerMove): string {
  const effect = isStopped ? ' while it was stopped, and did not start it' : ', which restarted it';
  return {
    live: `Nightshift live-migrated it from ${from} to ${to}.`,
    cold: `Nightshift cold-migrated it from ${from} to ${to}${effect}.`,
    stop: `Nightshift shut it down for work on ${from}.`,
    failed: `Nightshift tried to live-migrate it away from ${from}, but the migration did not succeed.`,
  }[how];
}

/** By server id. */
export const LIVES = defineTable<Life>('lives');
