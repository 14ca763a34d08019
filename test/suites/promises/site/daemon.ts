/** The real installation and its HTTP server in simulated time. Only the connections to the cloud and the hosts differ. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/context.ts';
import type { PeriodicTask } from '../../../../src/core/engine/upkeep/periodic-tasks.ts';
import { openVirtualEngine, type VirtualEngine } from '../../../../src/core/engine/virtual-engine.ts';
import { followedByDate } from '../../../../src/core/engine/virtual-time.ts';
import { openServer } from '../../../../src/core/http/server.ts';
import { openInstallation } from '../../../../src/core/installation/installation.ts';
import { readOnly } from '../../../../src/modules/openstack/fleet/read-only.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { cacheTables } from './table-cache.ts';

export type Daemon = Awaited<ReturnType<typeof startDaemon>>;

/** A real daemon keeps house every few seconds. Here it does so rarely, unless something has just happened. */
const CALM_PAUSE_MS = 2 * HOUR_MS;
const WATCHFUL_PAUSE_MS = 2.5 * MINUTE_MS;
const WATCHFUL_FOR_MS = 20 * MINUTE_MS;
const ALIVE_EVERY_MS = 50;
const DAEMONS = '{nightshift}:nodes';
/** The checker asks more often than a person would, and a busy machine is no fault of the daemon. */
const HTTP_LIMITS = { perMinute: 1e6, anonymousPerMinute: 1e6, silenceMs: 600_000, answerMs: 600_000 };

export async function startDaemon(
  path: string,
  world: World,
  { cloud, host, log }: Pick<Clients, 'cloud' | 'host'> & { readonly log: (line: string) => void },
) {
  let virtual!: VirtualEngine<Clients>;
  let cache!: ReturnType<typeof cacheTables>;
  let redis!: Redis;
  let tasks: readonly PeriodicTask[] = [];
  const installation = await openInstallation({
    path,
    isDaemon: true,
    logTo: { write: log },
    surroundings: {
      adaptClients: (clients) => ({
        ...clients,
        forRun: (run) => ({ ...clients.forRun(run), host, cloud: run.acting ? cloud : readOnly(cloud) }),
      }),
      async openEngine(options) {
        tasks = options.periodicTasks ?? [];
        redis = options.redis.connect();
        // No machine loses its power here, and waiting for the disk would take most of the time.
        await redis.config('SET', 'appendfsync', 'no');
        cache = cacheTables(options.redis);
        const cached = { ...options, redis: cache.redis, around: cache.around };
        virtual = await openVirtualEngine(cached, { startAt: world.now, beside: followedByDate(world) });
        return virtual.engine;
      },
    },
  });
  const { engine } = installation;
  // A simulated clock keeps the alarms of waiting runs in its own memory, where a real daemon keeps them in Redis.
  for (const { id } of await engine.runs.open()) await engine.control.wake(id);
  const server = await openServer({ ...installation, limits: HTTP_LIMITS });
  const lastTurns = new Map<PeriodicTask, number>();

  /** Does once what a daemon does between runs. As in a daemon, a task that fails is only logged. */
  async function keepHouse(): Promise<void> {
    await engine.reconcile();
    for (const task of tasks) {
      if (world.now < (lastTurns.get(task) ?? 0) + task.everyMs) continue;
      lastTurns.set(task, world.now);
      await task.work().catch((error: unknown) => log(`could not ${task.what}: ${String(error)}`));
    }
    await virtual.play({ upTo: world.now });
    await engine.sendMails();
  }

  return {
    url: server.url,
    engine,
    keepHouse,
    forgetTables: cache.forget,
    /** Call it after anything has changed: the daemon is watchful for a while. */
    async workUntil(end: number, isOver: () => boolean): Promise<void> {
      let watchfulUntil = world.now + WATCHFUL_FOR_MS;
      while (world.now < end && !isOver()) {
        const seen = world.log.length;
        const isWatchful = world.now < watchfulUntil;
        const pause = isWatchful ? WATCHFUL_PAUSE_MS : CALM_PAUSE_MS;
        const nextEvent = isWatchful ? Infinity : (world.state.events[0]?.at ?? Infinity);
        const upTo = Math.min(end, nextEvent, (Math.floor(world.now / pause) + 1) * pause);
        await virtual.play({ upTo, when: () => !isWatchful && world.log.length > seen });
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
