/** Controllers: the members of the clusters of `roll-services` that are not hypervisors. They are checked, but never drained. */

import { z } from 'zod';
import { asMeant } from '../../../common/as-meant.ts';
import { mayBeSameHost } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import { SEEN_INSTANTS, type SeenMachine } from './last-seen.ts';

/** What the latest fleet check saw of each controller, by its name in `members`. */
export const CONTROLLERS = defineConvertedTable<SeenMachine>('controllers', { instants: SEEN_INSTANTS });

/** The controllers that have been rebooted and have not passed their checks yet, by name. */
export const UNVERIFIED_CONTROLLERS = defineConvertedTable<UnverifiedReboot>('unverified-controllers', {
  instants: { at: true },
});

type UnverifiedReboot = {
  readonly run: string;
  readonly at: EpochMs;
  /** The `HostState` before the reboot. */
  readonly state: Json;
};

/** The forecast for the controllers, under the name of their job. */
export const CONTROLLER_FORECASTS = defineConvertedTable<ControllerForecast>('roll-forecasts', {
  instants: { at: true },
});

export type ControllerForecast = {
  readonly at: EpochMs;
  readonly fingerprint?: string;
  /** When the next scheduled run and its followers should be done. It is absent if no such run fits into the window. */
  readonly finishAt?: EpochMs;
  /** When the controllers that are already waiting should be done. */
  readonly followersAt?: EpochMs;
};

/** What `roll-services` has given to each member of a cluster, and whether it is waiting for another, by name. */
export const MEMBER_TRIALS = defineTable<ClusterMemberTrial>('member-trials');

export type ClusterMemberTrial = {
  /** Since when it has been running each version, such as `mariadb-server 1:10.11.6`. Only a package's latest is kept. */
  readonly running?: Readonly<Record<string, EpochMs>>;
  /** The versions of an installation that its next restart or reboot puts to use. */
  readonly installed?: readonly string[] | undefined;
  /** When it last got a change that no other member had tried. */
  readonly trialSince?: EpochMs | undefined;
  readonly waiting?: {
    readonly since: EpochMs;
    /** The kernel that it would have got then. */
    readonly kernel?: string | undefined;
    /** When the trial that it awaits now began. */
    readonly trialSince: EpochMs;
    /** The options in which its run differed from the configured job. The run that follows has them too. */
    readonly options: Readonly<Record<string, Json>>;
  };
};

const Members = z.object({ clusters: z.record(z.string(), z.object({ members: z.array(z.string()) })) });

/** The members of each cluster. `options` are those of `roll-services`, as the site wrote them. */
export function clustersOf(options: unknown): string[][] {
  const { clusters = {} } = Members.safeParse(asMeant(Members, options)).data ?? {};
  return Object.values(clusters).map(({ members }) => members);
}

export function controllersOf(options: unknown, hypervisors: readonly string[]): string[] {
  const members = new Set(clustersOf(options).flat());
  return [...members].filter((member) => !hypervisors.some((name) => mayBeSameHost(member, name)));
}
