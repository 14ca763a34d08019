/** What an unarmed campaign would have done in one night. Shadow mode compares it later with what operators did. */

import { defineTable } from '../../../core/engine/table-name.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';

/** Recorded nights, by run. */
export const SHADOW = defineTable<ShadowNight>('shadow');

type HostReason = { readonly name: string; readonly why: string };

/** One boot of a hypervisor. `running` is its kernel. */
type Boot = { readonly bootId: string; readonly running: string; readonly bootedAt?: string };

/** By hypervisor. */
export type Boots = Readonly<Record<string, Boot>>;

/** What one campaign would have done. */
export type ShadowNight = {
  readonly run: string;
  readonly at: string;
  /** In the order in which they would have been rebooted, with the estimated duration of each drain. */
  readonly order: readonly (HostReason & { readonly seconds: number })[];
  /** The hypervisors over the option `limit`, in the order in which they would follow on later nights. */
  readonly later: readonly string[];
  /** The hypervisors that would have waited for servers that cannot be migrated. */
  readonly waits: readonly HostReason[];
  /** The hypervisors that the campaign would have skipped. */
  readonly held: readonly HostReason[];
  /** The current boot of each hypervisor that could be reached. */
  readonly boots: Boots;
};

/** The part of a campaign's plan that is recorded. */
export interface ShadowPlan {
  readonly order: readonly (HostReason & { readonly drainSeconds: number })[];
  readonly waits: readonly HostReason[];
  readonly held: readonly HostReason[];
  readonly later: readonly string[];
  /** Why nothing would have been started. */
  readonly stopped: string | null;
}

type Needs = Readonly<Record<string, RebootNeed>>;

export function shadowNight(
  { order, waits: waiting, held: skipped, later, stopped: whyStopped }: ShadowPlan,
  needs: Needs,
  { run, at }: { readonly run: string; readonly at: string },
): ShadowNight {
  const night = {
    run,
    at,
    order: order.map(({ name, why, drainSeconds }) => ({ name, why, seconds: Math.ceil(drainSeconds) })),
    later,
    waits: waiting.map(toHostReason),
    held: skipped.map(toHostReason),
    boots: listBoots(needs),
  };
  if (whyStopped === null) return night;
  const notStarted = order.map(({ name }) => ({ name, why: whyStopped }));
  return { ...night, order: [], held: [...notStarted, ...night.held] };
}

function toHostReason({ name, why }: HostReason): HostReason {
  return { name, why };
}

export function listBoots(needs: Needs): Boots {
  const known = Object.entries(needs).flatMap(([name, need]) => {
    if (need.need === 'unclear') return [];
    const { bootId, running, bootedAt } = need;
    return [[name, { bootId, running, bootedAt }] as const];
  });
  return Object.fromEntries(known);
}
