/**
 * Environment for rehearsals: the real jobs, clients and engine in virtual time, against a simulated cloud in the same
 * process. Nothing reaches the outside.
 */

import { HOUR_MS, MINUTE_MS } from '../../common/time/duration.ts';
import type { Clients } from '../../core/context.ts';
import type { CronJob } from '../../core/engine/cron.ts';
import type { Engine, EngineOptions } from '../../core/engine/engine.ts';
import type { Log } from '../../core/engine/job.ts';
import type { OutgoingMail } from '../../core/engine/outbox.ts';
import type { RedisAccess } from '../../core/engine/redis/redis.ts';
import type { Registry } from '../../core/engine/registry.ts';
import { type Goal, openVirtualEngine } from '../../core/engine/virtual-engine.ts';
import { DRAIN_JOB, RETURN_JOB, RETURN_RESERVED_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { findNextRun } from '../../modules/hypervisors/reboot/maintenance/due.ts';
import { MAINTENANCES } from '../../modules/hypervisors/tables/maintenances.ts';
import { WAITING_HYPERVISORS } from '../../modules/hypervisors/tables/waiting-hypervisors.ts';
import { handOverWatch } from '../../modules/hypervisors/watch/watch-hand-overs.ts';
import { startOnce } from '../../modules/hypervisors/watch/watch-loop.ts';
import { maintenanceWatch } from '../../modules/hypervisors/watch/watch-maintenances.ts';
import { reservationWatch } from '../../modules/hypervisors/watch/watch-reservations.ts';
import { waitWatch } from '../../modules/hypervisors/watch/watch-waits.ts';
import { openStackCloud } from '../../modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../modules/openstack/api/settings/settings.ts';
import type { InProcessSimulator } from '../cloud/simulator.ts';
import { clientsOver } from './clients.ts';

export interface EnvironmentOptions {
  readonly jobs: Registry<Clients>;
  readonly simulator: InProcessSimulator;
  /** Need not be persistent. The caller closes it. */
  readonly redis: RedisAccess;
  /** Prefix of this environment's keys in Redis. `stateDir`: folder for its files. */
  readonly prefix: string;
  readonly stateDir: string;
  readonly schedules?: readonly CronJob[];
  readonly engine?: Partial<
    Pick<EngineOptions<Clients>, 'around' | 'askApproval' | 'mostLosses' | 'deliver'>
  >;
  /** Further clients for the runs of a job. */
  readonly more: (
    job: string,
    run: { id: string; cloud: Clients['cloud']; acting: boolean },
  ) => Pick<Clients, 'letter'> & Partial<Clients>;
}

export interface Environment {
  readonly engine: Engine<Clients>;
  readonly simulator: InProcessSimulator;
  /** Handback instructions by subject, as they would be written to disk. */
  readonly handback: ReadonlyMap<string, readonly string[]>;
  /** Executes runs while virtual time advances; see `VirtualEngine.play`. */
  readonly play: (goal: Goal) => Promise<void>;
  /** All mails so far, in the order in which they were sent. */
  mails(this: void): Promise<readonly OutgoingMail[]>;
  /** Releases its runs and its use of Redis. */
  close(this: void): Promise<void>;
}

/** Virtual time starts at the current time of the simulator. */
export async function openEnvironment({
  jobs,
  simulator,
  redis,
  prefix,
  stateDir,
  schedules,
  engine,
  more,
}: EnvironmentOptions): Promise<Environment> {
  const { world, inProcess } = simulator;
  const handback = new Map<string, readonly string[]>();
  const sent: OutgoingMail[] = [];
  const seen = {
    cloud: connectInProcess(simulator, stateDir),
    host: (name: string) => inProcess.host(name),
    handback: {
      write: async (subject: string, lines: readonly string[]) => void handback.set(subject, lines),
      read: async () => undefined,
      clear: async (subject: string) => void handback.delete(subject),
    },
  };
  const virtual = await openVirtualEngine<Clients>(
    {
      redis: { ...redis, close: async () => {} },
      prefix,
      stateDir,
      jobs,
      clientsFor: ({ id, job, acting }) =>
        Promise.resolve(clientsOver({ ...seen, ...more(job, { id, cloud: seen.cloud, acting }) })),
      deliver: async (mail) => void sent.push(mail),
      ...engine,
      log: SILENT,
      mailHost: 'rehearsal.invalid',
      ...(schedules === undefined ? {} : { schedules }),
    },
    { startAt: world.now, beside: world },
  );
  const daemon = {
    engine: () => virtual.engine,
    log: SILENT,
    clientsOf: (job: string) =>
      clientsOver({ ...seen, ...more(job, { id: '', cloud: seen.cloud, acting: false }) }),
  };
  const watches = [
    waitWatch(daemon),
    ...(jobs.has(DRAIN_JOB) ? [maintenanceWatch(daemon)] : []),
    ...(jobs.has(RETURN_JOB) ? [handOverWatch(daemon)] : []),
  ];

  async function play(goal: Goal): Promise<void> {
    await playAndFollowWaits(goal);
    // No daemon is watching here, and a reserved hypervisor would stay disabled for good.
    if (!jobs.has(RETURN_RESERVED_JOB)) return;
    for await (const due of reservationWatch(daemon).findDue(world.now))
      if (await startOnce(virtual.engine, due, world.now)) await virtual.play({ upTo: world.now });
  }

  /** The daemon's watches decide when waiting hypervisors are rebooted, and when maintenances go on. */
  async function playAndFollowWaits({ upTo, ...goal }: Goal): Promise<void> {
    if (upTo === undefined || goal.run !== undefined) return virtual.play({ upTo, ...goal });
    for (;;) {
      const { control } = virtual.engine;
      const maintenances = [...(await control.rows(MAINTENANCES)).values()];
      const isWatching = (await control.rows(WAITING_HYPERVISORS)).size + maintenances.length > 0;
      const everyMs = isWatching ? HOUR_MS / 4 : HOUR_MS;
      const dueTimes = maintenances.map((row) => Math.max(findNextRun(row), world.now + MINUTE_MS));
      const nextLook = Math.min(world.now - (world.now % everyMs) + everyMs, ...dueTimes);
      await virtual.play({ ...goal, upTo: Math.min(upTo, nextLook) });
      if (world.now < nextLook) return;
      // A watch cannot wait for simulated time.
      const { pace } = world.state;
      const { apiMs, rowMs } = pace;
      Object.assign(pace, { apiMs: 0, rowMs: 0 });
      for (const watch of watches)
        for await (const due of watch.findDue(world.now))
          if (due.kind === 'new-run' && (await startOnce(virtual.engine, due, world.now)) && !due.isOneOfMany)
            break;
      Object.assign(pace, { apiMs, rowMs });
    }
  }

  return {
    engine: virtual.engine,
    simulator,
    handback,
    play,
    async mails() {
      await virtual.engine.sendMails();
      return sent;
    },
    close: () => virtual.engine.close(),
  };
}

/** The client does not retry, because it would wait in real time. Steps retry in virtual time. */
export function connectInProcess({ env, inProcess }: InProcessSimulator, home: string): Clients['cloud'] {
  const settings = { ...readOpenStackSettings({ env, cwd: home, home }), timing: { retryForMs: 0 } };
  return openStackCloud(settings, (asked) => inProcess.exchange(asked));
}

/** Discards the engine's own log; the logs of runs are kept. */
const SILENT: Log = { info: () => {}, warn: () => {}, error: () => {} };
