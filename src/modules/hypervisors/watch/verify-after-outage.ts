/**
 * If OpenStack stops answering while a server is being moved or stopped, the run asks operators what has happened. Until
 * that is known, nothing watches the server or starts it again. So the run looks for itself once OpenStack answers.
 */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { listUnknownMoves, type UnknownMove } from '../tables/journaled-moves.ts';
import type { Due, Watch } from './watch-loop.ts';

const WHY = 'OpenStack is answering again, and shows what has become of the server';

export function unknownMoveWatch({ clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(): AsyncIterable<Due> {
    const { runs } = engine();
    for (const { id, job, state } of await runs.open()) {
      if (state !== 'needs-decision') continue;
      const moves = listUnknownMoves(await runs.journal(id));
      if (moves.length === 0 || !(await canVerify(clientsOf(job).cloud, moves))) continue;
      // A claim does not stop a drain that has begun, so the run would go on to reboot the hypervisor.
      if (await isAnySourceClaimed(moves)) continue;
      yield { kind: 'verify', run: id, steps: moves.map(({ key }) => key), why: WHY };
    }
  }

  async function isAnySourceClaimed(moves: readonly UnknownMove[]): Promise<boolean> {
    const { control, clock } = engine();
    const claims = Object.fromEntries(await control.rows(CLAIMS));
    return moves.some(({ source }) => currentClaim(claims, source, clock.now().getTime()) !== undefined);
  }

  return {
    what: 'check the moves that OpenStack has interrupted',
    everyMs: 5 * MINUTE_MS,
    findDue,
  };
}

/** Asks the questions that the steps will ask, so that the run is not woken in vain. */
async function canVerify(cloud: Cloud, moves: readonly UnknownMove[]): Promise<boolean> {
  try {
    for (const { id } of moves) {
      const isDeleted = (await cloud.server(id)) === undefined;
      if (isDeleted) continue;
      await cloud.migrations(id);
      await cloud.actions(id);
      await cloud.allocatedOn(id);
    }
    return true;
  } catch {
    // Operators already have this error, in the run's question.
    return false;
  }
}
