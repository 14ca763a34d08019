/** Controllers: the members of the clusters of `roll-services` that are not hypervisors. They are checked, but never drained. */

import { z } from 'zod';
import { asMeant } from '../../../common/as-meant.ts';
import { mayBeSameHost } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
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
  /** When the next run should end. It is absent if no scheduled run fits into the window. */
  readonly finishAt?: EpochMs;
};

const Members = z.object({ clusters: z.record(z.string(), z.object({ members: z.array(z.string()) })) });

/** `options` are those of `roll-services`, as the site wrote them. */
export function controllersOf(options: unknown, hypervisors: readonly string[]): string[] {
  const { clusters = {} } = Members.safeParse(asMeant(Members, options)).data ?? {};
  const members = new Set(Object.values(clusters).flatMap((cluster) => cluster.members));
  return [...members].filter((member) => !hypervisors.some((name) => mayBeSameHost(member, name)));
}
