/** The guards that every shutdown and every cold migration of a running server has to pass at the moment of acting. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { whyNoticeForbids } from '../../../notices/steps/notice-guard.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import { allowsWay, decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import type { GuestMove } from '../../steps/guest.ts';
import { createClusterCheck } from '../../steps/watch-cluster.ts';

/** Returns why the server has to wait, or undefined if it may go down now. Throws a permanent error if it must keep running. */
export type InterruptionGuard = (server: Server) => Promise<string | undefined>;

export function createInterruptionGuard(
  ctx: Context<unknown>,
  move: GuestMove,
  scope: StepScope,
): InterruptionGuard {
  const { guest, settings } = move;
  const whyClusterNotReady = createClusterCheck(ctx, move, scope);
  return async (server) => {
    // This covers Nightshift's own servers, secrets, locks, drain policies and consent.
    const decision = decideDrain(server, settings);
    if (decision.does === 'waits') return describeRefusal(decision);
    const isStillAsPlanned = allowsWay(server, settings, guest.by);
    if (!isStillAsPlanned)
      throw new PermanentError(
        `${guest.name} was not ${guest.by === 'stop' ? 'stopped' : 'migrated'}, because ${describeRefusal(decision)}`,
      );

    const whyWaiting = await whyClusterNotReady();
    if (whyWaiting !== undefined) return whyWaiting;

    const whyForbidden = await (move.whyUnannounced?.(scope, server) ??
      whyNoticeForbids(ctx, scope, server, settings));
    if (whyForbidden !== undefined) throw new PermanentError(whyForbidden);
    return undefined;
  };
}

function describeRefusal(decision: ReturnType<typeof decideDrain>): string {
  return 'cause' in decision
    ? `it ${describeServerCause(decision.cause).problem}`
    : 'its drain policy has changed';
}
