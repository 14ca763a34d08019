/** The real installation in simulated time. Only its clock, and its connections to the cloud and the hosts, differ. */
import type { EpochMs } from '../../common/time/instant.ts';
import type { Clients } from '../../core/context.ts';
import type { CallScript } from '../../core/engine/redis/scripts.ts';
import type { PeriodicTask } from '../../core/engine/upkeep/periodic-tasks.ts';
import { openVirtualEngine, type VirtualEngine } from '../../core/engine/virtual-engine.ts';
import { followedByDate } from '../../core/engine/virtual-time.ts';
import type { Installation, Surroundings } from '../../core/installation/installation.ts';
import { readOnly } from '../../modules/openstack/fleet/read-only.ts';
import type { Simulator } from '../cloud/simulator.ts';
import { connectInProcess } from '../rehearse/environment.ts';

export interface SimulatedDaemon extends Pick<VirtualEngine<Clients>, 'play'> {
  readonly installation: Installation;
  /** Does once what a daemon does between runs. */
  keepHouse(): Promise<void>;
}

interface SimulatedDaemonOptions {
  readonly simulator: Simulator;
  /** A folder without a clouds.yaml of the visitor. */
  readonly home: string;
  readonly install: (surroundings: Surroundings) => Promise<Installation>;
  readonly onTime: (now: EpochMs) => void;
}

/** The lease of a real daemon. */
const LEASE_MS = 6000;

export async function openSimulatedDaemon({
  simulator,
  home,
  install,
  onTime,
}: SimulatedDaemonOptions): Promise<SimulatedDaemon> {
  const { world, inProcess } = simulator;
  const cloud = connectInProcess(simulator, home);
  let virtual!: VirtualEngine<Clients>;
  let tasks: readonly PeriodicTask[] = [];
  const installation = await install({
    adaptClients: (clients) => ({
      ...clients,
      forRun: (run) => ({
        ...clients.forRun(run),
        host: (name) => inProcess.host(name),
        cloud: run.acting ? cloud : readOnly(cloud),
      }),
    }),
    async openEngine(options) {
      tasks = options.periodicTasks ?? [];
      const time = { startAt: world.now, beside: followedByDate(world, onTime) };
      virtual = await openVirtualEngine({ ...options, around: withShortLeases }, time);
      return virtual.engine;
    },
  });
  const { engine, log } = installation;
  await wakeOpenRuns(installation);
  return {
    installation,
    play: virtual.play,
    async keepHouse() {
      for (const task of tasks)
        await task
          .work()
          .catch((error: unknown) => log.warn(`could not ${task.what}`, { why: String(error) }));
      await engine.sendMails();
    },
  };
}

/** A simulated clock keeps the alarms of waiting runs in its own memory, so its successor lets them set new ones. */
export async function wakeOpenRuns({ engine }: Installation): Promise<void> {
  for (const { id } of await engine.runs.open()) await engine.control.wake(id);
}

/** A virtual engine holds its runs for a day. This one is going to be killed, and its successor must not wait so long. */
function withShortLeases(call: CallScript): CallScript {
  return (name, args, blob) =>
    call(name, 'leaseMs' in args ? { ...args, leaseMs: LEASE_MS, patienceMs: 0 } : args, blob);
}
