/** The order in which guests leave a hypervisor: one after the other, or several at once where the site allows it. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context } from '../../../../core/context.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { type TimeLimit, whyOverTime } from '../../obstacles/time-limit.ts';
import type { MigrateSettings } from '../migrate-settings.ts';
import { migrationQueues } from '../migration-queues.ts';
import { type Guest, timeLimitMs } from './guest.ts';
import { type AssignedSettings, migrationsAtOnce } from './parallel-settings.ts';

interface Mover {
  readonly settings: MigrateSettings & AssignedSettings;
  /** Key of the step that moves the guest. */
  readonly keyOf: (guest: Guest) => string;
  readonly limit: TimeLimit;
  /** Resolves with why the guest did not leave; undefined when it has. */
  readonly move: (guest: Guest) => Promise<Reason<ObstacleCode> | undefined>;
}

export function formatLate(why: string): string {
  return joinClauses('the drain was stopped', why);
}

/**
 * Returns an obstacle unless all guests have left. After a failure no further move starts, and those under way
 * are completed. Guests that have failed before go first, so that no other is moved in vain.
 */
export async function moveGuests(
  ctx: Context<unknown>,
  guests: readonly Guest[],
  mover: Mover,
): Promise<Reason<ObstacleCode> | undefined> {
  const { settings } = mover;
  const atOnce = migrationsAtOnce(settings);
  const moveInOrder = createQueueRunner(ctx, mover, { isParallel: atOnce > 1 });
  const failedBefore = guests.filter(({ failedTo }) => failedTo !== undefined);
  const others = guests.filter(({ failedTo }) => failedTo === undefined);
  if (atOnce <= 1) return moveInOrder([...failedBefore, ...others]);
  const earlyObstacle = await moveInOrder(failedBefore);
  if (earlyObstacle !== undefined) return earlyObstacle;

  // Nova may start the migrations one after another, so each may have to wait for all others.
  const queuedMs = (atOnce - 1) * Math.max(0, ...guests.map((guest) => timeLimitMs(guest, settings)));
  const queues = migrationQueues(others.map((guest) => ({ ...guest, queuedMs }))).values();
  const obstacles: Reason<ObstacleCode>[] = [];
  // Each slot takes the next queue when it is free. Every queue is asked, even after a failure, so that a replay reaches
  // the same steps whichever slot gets it.
  const slots = Array.from({ length: atOnce }, async () => {
    for (const queue of queues) {
      const obstacle = await moveInOrder(queue);
      if (obstacle !== undefined) obstacles.push(obstacle);
    }
  });
  // Every slot must end before the error of one is thrown.
  await Promise.allSettled(slots);
  await Promise.all(slots);
  return mergeObstacles(obstacles);
}

/** Returns a function that moves the guests of one queue in order. After a failure in any queue, all of them stop. */
function createQueueRunner(
  ctx: Context<unknown>,
  { keyOf, limit, move }: Mover,
  { isParallel }: { readonly isParallel: boolean },
): (queue: readonly Guest[]) => Promise<Reason<ObstacleCode> | undefined> {
  let firstFailure: string | undefined;
  const whyStop = async (): Promise<string | null> => {
    const late = whyOverTime(limit, ctx.now().getTime(), { zone: ctx.zone });
    return firstFailure ?? (late === undefined ? null : formatLate(late));
  };
  return async (queue) => {
    for (const guest of queue) {
      const options = { effect: 'read', label: `Check that there is time to migrate ${guest.name}` } as const;
      // The answer is journalled, because a replay does not repeat the timing between queues.
      const why = await (isParallel ? ctx.step(`ready to ${keyOf(guest)}`, options, whyStop) : whyStop());
      const obstacle = why === null ? await move(guest) : asReason('drain-stopped', why);
      firstFailure ??= obstacle?.facts.finding;
      if (obstacle !== undefined) return obstacle;
    }
    return undefined;
  };
}

function mergeObstacles(obstacles: readonly Reason<ObstacleCode>[]): Reason<ObstacleCode> | undefined {
  if (obstacles.length === 0) return undefined;
  const findings = new Set(obstacles.map(({ facts }) => facts.finding));
  const codes = obstacles.map(({ code }) => code);
  const mostTelling =
    codes.find((code) => code === 'server-lost') ?? codes.find((code) => code !== 'drain-stopped');
  return asReason(mostTelling ?? 'drain-stopped', joinClauses(...findings));
}
