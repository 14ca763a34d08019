/** The obstacles that our own failed migration has left behind. They are part of its incident, and end with its repair. */

import { repairAction } from '../../harm/incidents/ways-on.ts';
import { byOperator } from '../../obstacles/kinds/obstacle-kind.ts';
import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import { isLeftByDrain } from '../../tables/disable-reason.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import type { StoredFacts } from './stored-facts.ts';

type Facts = Pick<StoredFacts, 'seen' | 'failedMoves'>;

/** Returns the harmed server to which the obstacle is due, if there is one. */
export function findFailedMove(
  { code, server, who }: HypervisorObstacle,
  { seen, failedMoves = [] }: Facts,
): LostServer | undefined {
  if (who === 'nobody') return undefined;
  if (code === 'in-error') return failedMoves.find(({ id }) => id === server?.id);
  return code === 'disabled' ? failedMoves.find(({ run }) => isLeftByDrain(run, seen.disabled)) : undefined;
}

/** The repair is up to operators, and the daemon then enables the hypervisor. */
export function withAdviceOnFailedMove(obstacle: HypervisorObstacle, facts: Facts): HypervisorObstacle {
  const loss = findFailedMove(obstacle, facts);
  if (loss === undefined) return obstacle;
  const advice =
    obstacle.server === undefined
      ? byOperator(`It returns to service by itself once ${loss.name} is repaired or deleted.`)
      : byOperator('Its migration has failed, so an operator must repair it.', repairAction(loss));
  return { ...obstacle, ...advice, ownerHasUntil: undefined, sharedNextStep: undefined };
}
