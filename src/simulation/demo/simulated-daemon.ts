/**
 * The real installation in simulated time, for the demo and the tests. Only its clock, and its connections to the cloud and
 * the hosts, differ.
 */
import type { EpochMs } from '../../common/time/instant.ts';
import type { Clients } from '../../core/context.ts';
import type { EngineOptions } from '../../core/engine/engine.ts';
import { RedisDistrusted } from '../../core/engine/errors.ts';
import type { PeriodicTask } from '../../core/engine/upkeep/periodic-tasks.ts';
import { openVirtualEngine, type VirtualEngine, type VirtualTime } from '../../core/engine/virtual-engine.ts';
import type { Installation, Surroundings } from '../../core/installation/installation.ts';
import { readOnly } from '../../modules/openstack/fleet/read-only.ts';

export interface SimulatedDaemon extends Pick<VirtualEngine<Clients>, 'play'> {
  readonly installation: Installation;
  /** Does once what a daemon does between runs. By default, a task that fails is only logged, as in a daemon. */
  keepHouse(onFailure?: (error: unknown, task: PeriodicTask) => void): Promise<void>;
}

type EngineChanges = Partial<Pick<EngineOptions<Clients>, 'redis' | 'around' | 'mostLosses'>>;

interface SimulatedDaemonOptions extends Pick<Clients, 'cloud' | 'host'> {
  /** The simulated cloud. See `followedByDate` for a process whose `Date` is simulated too. */
  readonly world: VirtualTime['beside'] & { readonly now: EpochMs };
  readonly install: (surroundings: Surroundings) => Promise<Installation>;
  readonly adaptEngine: (options: EngineOptions<Clients>) => EngineChanges | Promise<EngineChanges>;
}

export async function openSimulatedDaemon({
  world,
  cloud,
  host,
  install,
  adaptEngine,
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
      const time = { startAt: world.now, beside: world };
      virtual = await openVirtualEngine({ ...options, ...(await adaptEngine(options)) }, time);
      return virtual.engine;
    },
  });
  const { engine, log } = installation;
  await wakeOpenRuns(installation).catch((error: unknown) => {
    // A daemon also starts on a Redis that has lost writes, and then waits for an operator.
    if (!(error instanceof RedisDistrusted)) throw error;
  });
  const lastTurns = new Map<PeriodicTask, EpochMs>();
  const logFailure = (error: unknown, { what }: PeriodicTask): void =>
    log.warn(`could not ${what}`, { why: String(error) });
  return {
    installation,
    play: virtual.play,
    async keepHouse(onFailure = logFailure) {
      for (const task of tasks) {
        if (world.now < (lastTurns.get(task) ?? 0) + task.everyMs) continue;
        lastTurns.set(task, world.now);
        await task.work().catch((error: unknown) => onFailure(error, task));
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
