/** The simulated daemon with its HTTP server, paced so that it plays weeks in seconds. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/context.ts';
import { followedByDate } from '../../../../src/core/engine/virtual-time.ts';
import { openServer } from '../../../../src/core/http/server.ts';
import { openInstallation } from '../../../../src/core/installation/installation.ts';
import { CHECK_JOB } from '../../../../src/modules/hypervisors/names/jobs.ts';
import { findNextRun } from '../../../../src/modules/hypervisors/reboot/maintenance/due.ts';
import { MAINTENANCES } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { openSimulatedDaemon } from '../../../../src/simulation/demo/simulated-daemon.ts';
import { cacheTables } from './table-cache.ts';

export type Daemon = Awaited<ReturnType<typeof startDaemon>>;

/** A real daemon keeps house every few seconds. Here it does so rarely, unless something has just happened. */
const CALM_PAUSE_MS = 2 * HOUR_MS;
const WATCHFUL_PAUSE_MS = 2.5 * MINUTE_MS;
const WATCHFUL_FOR_MS = 20 * MINUTE_MS;
/** What a check of harm finds has timers, such as the half hour after which owners hear of it. The cloud logs none of them. */
const AFTER_CHECK_PAUSE_MS = 10 * MINUTE_MS;
const AFTER_CHECK_FOR_MS = HOUR_MS;
const ALIVE_EVERY_MS = 50;
const DAEMONS = '{nightshift}:nodes';
/** The checker asks more often than a person would, and a busy machine is no fault of the daemon. */
const HTTP_LIMITS = { perMinute: 1e6, anonymousPerMinute: 1e6, silenceMs: 600_000, answerMs: 600_000 };

export async function startDaemon(
  path: string,
  world: World,
  {
    cloud,
    host,
    log,
    apiMs = 0,
  }: Pick<Clients, 'cloud' | 'host'> & {
    readonly log: (line: string) => void;
    readonly apiMs?: number | undefined;
  },
) {
  let cache!: ReturnType<typeof cacheTables>;
  let redis!: Redis;
  const virtual = await openSimulatedDaemon({
    world: followedByDate(world),
    cloud,
    host,
    install: (surroundings) =>
      openInstallation({ path, isDaemon: true, logTo: { write: log }, surroundings }),
    async adaptEngine({ redis: access }) {
      redis = access.connect();
      // No machine loses its power here, and waiting for the disk would take most of the time.
      await redis.config('SET', 'appendfsync', 'no');
      cache = cacheTables(access);
      return { redis: cache.redis, around: cache.around };
    },
  });
  const { installation } = virtual;
  const { engine } = installation;
  const server = await openServer({ ...installation, limits: HTTP_LIMITS });

  let lastCheck: { readonly id?: string | undefined; readonly at: number } = { at: -Infinity };

  async function keepHouse(): Promise<void> {
    await engine.reconcile();
    await virtual.keepHouse();
    const [check] = await engine.runs.list({ job: CHECK_JOB, limit: 1 });
    if (check?.id !== lastCheck.id) lastCheck = { id: check?.id, at: world.now };
  }

  /** The daemon's own checks cannot wait for simulated time, so all slow requests are answered before this returns. */
  async function play(upTo: number, when: () => boolean): Promise<void> {
    if (apiMs === 0 || upTo - world.now <= apiMs) return virtual.play({ upTo, when });
    Object.assign(world.state.pace, { apiMs });
    await virtual.play({ upTo: upTo - apiMs, when });
    Object.assign(world.state.pace, { apiMs: 0 });
    await virtual.play({ upTo: world.now + apiMs });
  }

  return {
    url: server.url,
    engine,
    keepHouse,
    forgetTables: cache.forget,
    /** Call it after anything has changed: the daemon is watchful for a while. */
    async workUntil(end: number, isOver: () => boolean, isOverAtOnce: () => boolean): Promise<void> {
      let watchfulUntil = world.now + WATCHFUL_FOR_MS;
      while (world.now < end && !isOver() && !isOverAtOnce()) {
        const seen = world.log.length;
        const isWatchful = world.now < watchfulUntil;
        const calmPause =
          world.now < lastCheck.at + AFTER_CHECK_FOR_MS ? AFTER_CHECK_PAUSE_MS : CALM_PAUSE_MS;
        const pause = isWatchful ? WATCHFUL_PAUSE_MS : calmPause;
        const nextEvent = isWatchful ? Infinity : (world.state.events[0]?.at ?? Infinity);
        const rows = await installation.engine.control.rows(MAINTENANCES);
        const nextRun = Math.max(Math.min(...rows.values().map(findNextRun)), world.now + MINUTE_MS);
        const upTo = Math.min(end, nextEvent, nextRun, (Math.floor(world.now / pause) + 1) * pause);
        await play(upTo, () => isOverAtOnce() || (!isWatchful && world.log.length > seen));
        await keepHouse();
        if (world.log.length > seen || upTo === nextEvent) watchfulUntil = world.now + WATCHFUL_FOR_MS;
      }
    },
    /** A command such as `resume` waits in real time until the daemon renews its entry, but simulated time stands still. */
    async stayAliveDuring(command: Promise<unknown>): Promise<void> {
      const hasEnded = command.then(() => true);
      while (!(await Promise.race([hasEnded, sleep(ALIVE_EVERY_MS, false)])))
        for (const node of await redis.zrange(DAEMONS, '0', '-1')) await redis.zincrby(DAEMONS, 1, node);
    },
    async stop(): Promise<void> {
      redis.disconnect();
      await server.close();
      await installation.close();
    },
  };
}
