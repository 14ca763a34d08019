/** Job options for the capacity that must remain on other hypervisors, shared by all jobs that drain. */

import { z } from 'zod';
import { memoizeWeakly } from '../../../common/memoize.ts';
import { ADDS, LAYERS } from '../../../common/option-layers.ts';
import type { Settings } from '../../../common/record-type.ts';
import type { RoomRules } from '../../openstack/fleet/capacity-rules.ts';

export const roomSettings = {
  headroom: z
    .strictObject({
      hypervisors: z
        .int()
        .nonnegative()
        .register(LAYERS, { combine: Math.max })
        .default(0)
        .describe(
          'Drain only if all servers would still fit after this many of the largest remaining hypervisors had failed',
        ),
      pools: z
        .array(z.string().min(1))
        .register(LAYERS, ADDS)
        .default([])
        .describe(
          'Aggregates that each need their own spare capacity. All other hypervisors share the spare capacity of their availability zone',
        ),
    })
    .prefault({})
    .describe('The spare capacity to keep during a drain'),
  cpuDirection: z
    .boolean()
    .default(true)
    .describe(
      'Live-migrate servers only to hypervisors whose CPU has at least the same features, according to the HW_CPU_X86_* traits, and prefer the same model',
    ),
  cellPrefixes: z
    .array(z.string().min(1))
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Name prefixes of the aggregates that represent your Nova cells. Nightshift needs them to keep each server in its cell, because Nova does not report cells',
    ),
  crossAzAttach: z
    .boolean()
    .default(true)
    .describe(
      'The value of cross_az_attach in your Nova configuration. If it is false, servers with volumes stay in their availability zone',
    ),
  isolatedAggregates: z
    .array(z.string().min(1))
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Aggregates that are reserved for servers that explicitly request them, such as GPU aggregates. List those whose metadata does not show this',
    ),
};

type RoomSettings = Settings<typeof roomSettings> & {
  readonly parallelEmpty: { readonly atOnce: number };
};

/** Several empty hypervisors may be rebooted together. If the site keeps headroom, it must also cover the others. */
export const roomRules = memoizeWeakly((settings: RoomSettings): RoomRules => {
  const { headroom, parallelEmpty, cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates } = settings;
  const othersInBatch = headroom.hypervisors === 0 ? 0 : parallelEmpty.atOnce - 1;
  return {
    headroom: {
      hypervisors: headroom.hypervisors + othersInBatch,
      pools: [...new Set([...headroom.pools, ...isolatedAggregates])],
    },
    reach: { cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates },
  };
});
