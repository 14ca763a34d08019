/** Stores what the latest plan has found in the way of each hypervisor, so that every view can say so without planning again. */
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { Reason } from '../names/reason.ts';

/** There is one row for each hypervisor. Each plan replaces the rows of the hypervisors that it considered. */
export const PLAN_OBSTACLES = defineConvertedTable<PlanObstacles>('plan-obstacles', {
  instants: { at: true },
});

/** A dry run adds to a hypervisor's row but removes nothing, so that only a night resets the ages. */
export const OBSTACLE_AGES = defineConvertedTable<ObstacleAges>('obstacle-ages', {
  instants: { since: { '*': true } },
});

export type PlanObstacles = {
  readonly label: 'blocked' | 'skipped';
  readonly why: string;
  /** The reasons that only a plan can find. */
  readonly reasons: readonly Reason[];
  /** Set if campaigns keep it disabled for up to so many days, to wait for servers that cannot be migrated. */
  readonly waitTerms?: { readonly days: number; readonly asksOwners: boolean };
  /** The boot of the host for which the plan was made. */
  readonly bootId: string;
  /** When the plan was made, and with which settings. */
  readonly at: EpochMs;
  readonly fingerprint?: string;
};

export type ObstacleAges = {
  /** When each obstacle was first seen, by `obstacleKey`. */
  readonly since: Readonly<Record<string, EpochMs>>;
};
