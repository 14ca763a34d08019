/** Options of the job that empties hypervisors. */

import { z } from 'zod';
import { ADDS, LAYERS } from '../../../common/option-layers.ts';
import type { Context } from '../../../core/context.ts';
import { roomSettings } from '../../hypervisors/options/capacity-options.ts';
import { drainSettings } from '../../hypervisors/options/drain-options.ts';
import { healthCheckSettings } from '../../hypervisors/options/health-options.ts';
import { ownerSettings } from '../../hypervisors/options/owner-options.ts';
import { startLimitSettings } from '../../hypervisors/options/start-limit-options.ts';

const { cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates } = roomSettings;
const { rackPrefixes } = startLimitSettings;

export const defragmentSettings = {
  wanted: z
    .union([z.enum(['campaign', 'max']), z.int().positive()])
    .default('campaign')
    .describe(
      'How many hypervisors should be empty at the end: a number, `max` for as many as possible, or `campaign` for as many as the next run of reboot-hypervisors will reboot. With `campaign`, only hypervisors that need a reboot are emptied',
    ),
  maxMoves: z.int().nonnegative().default(200).describe('Maximum number of migrations in one run'),
  maxFailed: z
    .int()
    .nonnegative()
    .default(3)
    .describe(
      'How many migrations may fail before the run stops. A server whose migration has failed stays on its current hypervisor',
    ),
  keepEmpty: z
    .int()
    .nonnegative()
    .default(1)
    .describe(
      'How many hypervisors may fail in each availability zone or listed aggregate with enough capacity left for their servers after the run',
    ),
  pools: z
    .array(z.string().min(1))
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Aggregates that each need their own spare capacity. The other hypervisors of each availability zone share their spare capacity',
    ),
  parallel: z.int().positive().default(10).describe('Maximum number of concurrent migrations'),
  outPerHypervisor: z
    .int()
    .positive()
    .default(1)
    .describe('Maximum number of concurrent migrations from one hypervisor'),
  inPerHypervisor: z
    .int()
    .positive()
    .default(2)
    .describe('Maximum number of concurrent migrations to one hypervisor'),
  coolDownHours: z
    .number()
    .nonnegative()
    // Less than a day, or servers moved late last night would be blocked tonight.
    .default(20)
    .describe(
      'How many hours must pass before this job moves the same server again. Migrations that Nova refused are remembered for the same number of hours',
    ),
  maxGibPerHypervisor: z
    .number()
    .positive()
    .optional()
    .describe('Maximum amount of memory, in GiB, to migrate for each additional empty hypervisor'),
  makeWay: z
    .int()
    .nonnegative()
    .default(3)
    .describe(
      'Maximum number of servers on other hypervisors that may be moved to make room for emptying one more hypervisor. If no hypervisor can be emptied within this limit, nothing is moved',
    ),
  planSeconds: z
    .number()
    .positive()
    .default(60)
    .describe(
      'How many seconds the planner may search. Ordering the migrations and checking the plan take additional time',
    ),
  seed: z
    .int()
    .nonnegative()
    .default(1)
    .describe('Random seed of the planner. The same seed, cloud state and options give the same plan'),
  iterations: z
    .int()
    .positive()
    .default(1000)
    .describe('Maximum number of rounds in which the planner improves its plan'),
  isolatedAggregates,
  approval: z
    .strictObject({
      hours: z
        .number()
        .positive()
        .default(2)
        .describe(
          'How many hours to wait for an operator to approve the migrations. Without an answer, no servers are moved',
        ),
    })
    .optional()
    .describe('Ask operators for approval before moving any server'),
  reserveHours: z
    .number()
    .positive()
    .default(8)
    .describe(
      'How many hours the emptied hypervisors stay reserved for the job reboot-hypervisors if no maintenance window is configured',
    ),
  gate: healthCheckSettings,
  ...drainSettings,
  ...ownerSettings,
  cpuDirection,
  cellPrefixes,
  crossAzAttach,
  rackPrefixes,
  outsideWindow: z.boolean().default(false).describe('Make changes even if the maintenance window is closed'),
  pollMs: z
    .int()
    .positive()
    .default(2000)
    .describe('How often to check on operations that are in progress, in milliseconds'),
};

export type DefragmentOptions = z.output<z.ZodObject<typeof defragmentSettings>>;
export type DefragmentContext = Context<DefragmentOptions>;

/** The site's rules that a snapshot needs. */
export function snapshotRules(options: DefragmentOptions) {
  const { cpuDirection, cellPrefixes, crossAzAttach, isolatedAggregates, rackPrefixes, mbPerSecond } =
    options;
  return {
    reach: { cpuDirection, cellPrefixes, crossAzAttach },
    policy: options,
    isolatedAggregates,
    rackPrefixes,
    mbPerSecond,
  };
}
