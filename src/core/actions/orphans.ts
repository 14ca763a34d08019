/** The operator action that lists orphans. */
import { z } from 'zod';
import { OrphanSchema } from '../engine/runs/orphan.ts';
import { describeOrphans } from '../orphans/describe-orphans.ts';
import { listOrphans } from '../orphans/find-orphans.ts';
import { defineRedisAction } from './action.ts';

export const LIST_ORPHANS = defineRedisAction({
  id: 'orphans',
  redis: 'reads',
  route: ['GET', '/orphans', 'List the changes that killed or lost runs left behind'],
  result: z.array(OrphanSchema),
  run: async (_, { engine, stateDir }) =>
    (await listOrphans(engine, stateDir)).map(({ undo: _undo, ...orphan }) => orphan),
  description:
    'Lists the changes left behind by runs that were killed or were lost when Redis was restored, and how to undo each change.',
  print: (orphans) => (orphans.length === 0 ? ['There are no orphans.'] : describeOrphans(orphans)),
});
