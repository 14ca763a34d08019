/** Job options for the capacity that must remain on other hypervisors, shared by all jobs that drain. */
import { z } from 'zod';
import type { RoomRules } from '../../../openstack/fleet/capacity-rules.ts';

export const roomSettings = {
  headroom: z
    .strictObject({
      hypervisors: z.int().nonnegative().default(0).describe('How many hypervisor failures to keep room for'),
      pools: z
        .array(z.string().min(1))
        .default([])
        .describe(
          'Aggregates that each need their own spare capacity. All other hypervisors share it with their availability zone',
        ),
    })
    .prefault({})
    .describe(
      'The spare capacity to keep. A hypervisor is drained only if there would still be room for all servers after this many of the largest other hypervisors had failed',
    ),
  cpuDirection: z
    .boolean()
    .default(true)
    .describe(
      'Live-migrate servers only to hypervisors whose CPU has at least the same features, according to the HW_CPU_X86_* traits',
    ),
  cellPrefixes: z
    .array(z.string().min(1))
    .default([])
    .describe(
      'The prefixes of the aggregates that represent your cells. Servers never leave their cell, but Nova does not report cells',
    ),
  crossAzAttach: z
    .boolean()
    .default(true)
    .describe(
      'The value of cross_az_attach in your Nova configuration. If it is false, servers with volumes stay in their availability zone',
    ),
  isolatedAggregates: z
    .array(z.string().min(1))
    .default([])
    .describe(
      'The aggregates that accept only servers that request them, such as GPU aggregates. Nova does not report which aggregates do',
    ),
};

export type RoomSettings = z.output<z.ZodObject<typeof roomSettings>> & {
  readonly parallelEmpty: { readonly atOnce: number };
};

/** Empty hypervisors of one batch are out of service together, so the others count as failed. */
export function roomRules({ headroom, parallelEmpty, ...reach }: RoomSettings): RoomRules {
  const { cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates } = reach;
  const beside = headroom.hypervisors === 0 ? 0 : parallelEmpty.atOnce - 1;
  return {
    headroom: {
      hypervisors: headroom.hypervisors + beside,
      pools: [...new Set([...headroom.pools, ...isolatedAggregates])],
    },
    reach: { cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates },
  };
}
