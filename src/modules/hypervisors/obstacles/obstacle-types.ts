/** What every view knows about an obstacle. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import type { EpochMs, Parsed } from '../../../common/time/instant.ts';
import { ActionSchema } from '../../../core/reports/report.ts';
import { ReportTextSchema } from '../../../core/reports/text.ts';

export const ObstacleSchema = z
  .object({
    code: z.string().describe('A machine-readable code for the cause'),
    server: z
      .object({ id: z.string(), name: z.string() })
      .optional()
      .describe('The server that is in the way, if the obstacle is a server'),
    cause: ReportTextSchema,
    sharedProblem: z
      .string()
      .optional()
      .describe('The cause without the name of the server, if the same words fit several servers'),
    sharedNextStep: ReportTextSchema.optional().describe(
      'The next step without the name of the server, if the same words fit several servers',
    ),
    sharedCause: z
      .string()
      .optional()
      .describe('The cause without the details of this hypervisor, if others may have it too'),
    restarts: z
      .object({
        from: Timestamp,
        servers: z.int(),
        unnotified: z.int().describe('The number of these servers whose owners have not been notified yet'),
        lacksRoom: z.boolean().describe('Whether all of them could be migrated if there were room'),
      })
      .optional()
      .describe('The restarts that the hypervisor is waiting for, if they are the obstacle'),
    since: Timestamp.describe('When the obstacle began, or else when Nightshift first saw it'),
    checkedAt: Timestamp.optional().describe('When a job last confirmed the obstacle'),
    isOutdated: z
      .boolean()
      .optional()
      .describe('True if the configuration has changed since a plan found the obstacle'),
    who: z
      .enum(['operator', 'owner', 'nobody'])
      .describe('Who can remove the obstacle. It is nobody if the obstacle ends by itself'),
    ownerHasUntil: Timestamp.optional().describe(
      'If the owner is asked to remove the obstacle, the time from which an operator should act instead',
    ),
    nextStep: ReportTextSchema,
    actions: z.array(ActionSchema),
  })
  .meta({ id: 'Obstacle' });

export const OBSTACLE_INSTANTS = {
  since: true,
  checkedAt: true,
  ownerHasUntil: true,
  restarts: { from: true },
} as const;
export type HypervisorObstacle = Parsed<RecordOf<typeof ObstacleSchema>, typeof OBSTACLE_INSTANTS>;

/** An obstacle whose age is known only if its cause says when it began. */
export type UndatedObstacle = Omit<HypervisorObstacle, 'since'> & { readonly since?: EpochMs };
