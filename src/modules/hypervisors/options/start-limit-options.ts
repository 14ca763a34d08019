/** Job options that limit which hypervisors a campaign reboots tonight. */

import { z } from 'zod';
import { ADDS, LAYERS } from '../../../common/option-layers.ts';

/** Each ring takes what earlier rings have left. */
const Ring = z.union([
  z.strictObject({
    hypervisors: z.int().positive().describe('The number of hypervisors in this ring'),
  }),
  z.strictObject({
    aggregate: z.string().min(1).describe('The aggregate whose hypervisors form this ring'),
  }),
  z.strictObject({
    perKind: z
      .int()
      .positive()
      .describe('How many hypervisors of each kind of hardware run an update before the rest of their kind'),
  }),
  z.literal('all'),
]);

export type Ring = z.output<typeof Ring>;

export function isRingOfKinds(ring: Ring): ring is { perKind: number } {
  return ring !== 'all' && 'perKind' in ring;
}

/** A wave is a number of hypervisors between the ring of the kinds and `all`. It only limits the speed of a rollout. */
export function isWave(ring: Ring, index: number, rings: readonly Ring[]): boolean {
  const followsKinds = rings.slice(0, index).some(isRingOfKinds);
  return followsKinds && ring !== 'all' && 'hypervisors' in ring && rings.at(-1) === 'all';
}

export function withoutWaves(rings: readonly Ring[]): Ring[] {
  return rings.filter((ring, index) => !isWave(ring, index, rings));
}

const Budget = z.strictObject({
  per: z
    .enum(['window', 'zone', 'aggregate', 'rack'])
    .describe('Whether the budget is for the whole `window`, or for each `zone`, `aggregate` or `rack`'),
  atMost: z.int().nonnegative().describe('The maximum number of reboots'),
});

export const startLimitSettings = {
  rings: z
    .array(Ring)
    .refine((rings) => rings.filter(isRingOfKinds).length <= 1, 'can have only one ring with perKind')
    .default(() => [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 10 }, 'all' as const])
    .describe(
      'The rollout rings, which say which hypervisors get an update first. With [], any hypervisor can be first',
    ),
  ringDays: z
    .number()
    .nonnegative()
    .default(0.9)
    .describe(
      'How many days the hypervisors of a rollout ring must run an update without problems before the next ring is rebooted. The first member of a cluster gets the same time',
    ),
  budgets: z
    .array(Budget)
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'The maximum number of reboots per maintenance window, or per day if there is no window, such as [{ per: zone, atMost: 4 }]. Failed attempts count too',
    ),
  self: z
    .union([z.string().min(1), z.array(z.string().min(1))])
    .register(LAYERS, ADDS)
    .optional()
    .describe(
      'The ID of a server that Nightshift needs in order to run, or a list of them, such as the servers of its daemons and of Redis. They are never shut down or cold-migrated, and their hypervisors are rebooted last. A daemon also protects its own server if it can read the ID from the firmware or from cloud-init',
    ),
  rackPrefixes: z
    .array(z.string().min(1))
    .default(['rack-', 'CUSTOM_RACK_'])
    .describe('Name prefixes of the aggregates and traits that identify which rack a hypervisor is in'),
};
