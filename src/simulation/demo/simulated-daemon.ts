/**
 * The real installation in simulated time, for the demo and the tests. Only its clock, and its connections to the cloud and
 * the hosts, differ.
 */
import type { EpochMs } from '../../common/time/instant.ts';
import type { Clients } from '../../core/context.ts';
import type { EngineOptions } from '../../core/engine/engine.ts';
import type { PeriodicTask } from '../../core/engine/upkeep/periodic-tasks.ts';
import { openVirtualEngine, type VirtualEngine } from '../../core/engine/virtual-engine.ts';
import { followedByDate } from '../../core/engine/virtual-time.ts';
import type { Installation, Surroundings } from '../../core/installation/installation.ts';
import { readOnly } from '../../modules/openstack/fleet/read-only.ts';
import type { World } from '../cloud/world.ts';

export interface SimulatedDaemon extends Pick<VirtualEngine<Clients>, 'play'> {
  readonly installation: Installation;
  /** Does once what a daemon does between runs. As in a daemon, a task that fails is only logged. */
  keepHouse(): Promise<void>;
}

type RedisOptions = Pick<EngineOptions<Clients>, 'redis' | 'around'>;

interface SimulatedDaemonOptions extends Pick<Clients, 'cloud' | 'host'> {
  readonly world: World;
  readonly install: (surroundings: Surroundings) => Promise<Installation>;
  /** Changes how the engine uses its Redis. */
  readonly adaptRedis: (redis: RedisOptions['redis']) => RedisOptions | Promise<RedisOptions>;
  readonly onTime?: (now: EpochMs) => void;
}

export async function openSimulatedDaemon({
  world,
  cloud,
  host,
  install,
  adaptRedis,
  onTime,
}: SimulatedDaemonOptions): Promise<SimulatedDaemon> {
  let virtual!: VirtualEngine<Clients>;
  let tasks: readonly PeriodicTask[] = [];
  const installation = await install({
    adaptClients: (clients) => ({
      ...clients,
      forRun: (run) => ({ ...clients.forRun(run), host, cloud: run.acting ? cloud : readOnly(cloud) }),
    }),
    async openEngine(options) {
      tasks = options.periodicTasks ?? [];
      const time = { startAt: world.now, beside: followedByDate(world, onTime) };
      virtual = await openVirtualEngine({ ...options, ...(await adaptRedis(options.redis)) }, time);
      return virtual.engine;
    },
  });
  const { engine, log } = installation;
  await wakeOpenRuns(installation);
  const lastTurns = new Map<PeriodicTask, EpochMs>();
  return {
    installation,
    play: virtual.play,
    async keepHouse() {
      for (const task of tasks) {
        if (world.now < (lastTurns.get(task) ?? 0) + task.everyMs) continue;
        lastTurns.set(task, world.now);
        await task
          .work()
          .catch((error: unknown) => log.warn(`could not ${task.what}`, { why: String(error) }));
      }
      await virtual.play({ upTo: world.now });
      await engine.sendMails();
    },
  };
}

/** A simulated clock keeps the alarms of waiting runs in its own memory, so its successor lets them set new ones. */
export async function wakeOpenRuns({ engine }: Installation): Promise<void> {
  for (const { id } of await engine.runs.open()) await engine.control.wake(id);
}
