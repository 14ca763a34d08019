/** A site that runs the real campaign on its schedule, in virtual time, on the cloud of a fleet file. */

import auditCloud from '../../../jobs/audit-cloud.ts';
import checkMovedServers from '../../../jobs/check-moved-servers.ts';
import returnOrphan from '../../../jobs/return-orphan.ts';
import returnReserved from '../../../jobs/return-reserved.ts';
import watchDeadline from '../../../jobs/watch-deadline.ts';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { WEEKDAYS, type Window } from '../../../src/common/time/window.ts';
import type { Clients } from '../../../src/context.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type { Deliver } from '../../../src/core/engine/outbox.ts';
import { scheduledStarts } from '../../../src/core/installation/scheduled-starts.ts';
import { CAMPAIGN_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { FORECASTS } from '../../../src/modules/hypervisors/tables/forecasts.ts';
import type { FleetFile, FleetServer } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { connectInProcess, openEnvironment } from '../../../src/simulation/rehearse/environment.ts';
import { REHEARSED_PACE } from '../../../src/simulation/rehearse/rehearse.ts';
import { openTestBed } from '../engine.ts';
import { fleetFile } from '../fleet-file.ts';
import { SHIPPED_TEMPLATES } from '../owner-mails.ts';
import { REBOOT_JOBS } from '../reboot-jobs.ts';

export const OPERATOR = 'operators@site.example';
/** Monday 11 January 2027, at noon. */
export const FIRST_DAY = Date.UTC(2027, 0, 11, 12);
/** 22:30:01. */
const STARTED_BY_MS = 22.5 * HOUR_MS + 1000;
export const EVERY_NIGHT: Window = {
  open: '22:00',
  startBy: '04:00',
  backBy: '05:00',
  days: WEEKDAYS,
  except: [],
};

/** Hypervisors hv1 … with room for 7 servers and `each` on them, and GPU nodes gpu1 … with the given numbers of servers. */
export function smallFleet({ hypervisors = 4, each = 3, gpus = [] as readonly number[] } = {}): FleetFile {
  const size = { vcpus: 64, ramMb: 65_536, diskGb: 2000 };
  const plain = Array.from({ length: hypervisors }, (_, i) => `hv${i + 1}`);
  const on = (hypervisor: string, length: number, more: Partial<FleetServer> = {}) =>
    Array.from(
      { length },
      (_, i) => [`${hypervisor}-s${i + 1}`, { hypervisor, ramMb: 8192, ...more }] as const,
    );
  const gpu = { movable: false, pinned: 'PCI device of class gpu', aggregate: 'gpu' };
  return fleetFile({
    isolatedAggregates: gpus.length > 0 ? ['gpu'] : [],
    hypervisors: Object.fromEntries([
      ...plain.map((name) => [name, size] as const),
      ...gpus.map((_, i) => [`gpu${i + 1}`, { ...size, aggregates: ['gpu'] }] as const),
    ]),
    servers: Object.fromEntries([
      ...plain.flatMap((name) => on(name, each)),
      ...gpus.flatMap((count, i) => on(`gpu${i + 1}`, count, gpu)),
    ]),
  });
}

interface SiteSettings {
  readonly times?: Window;
  readonly seed?: number;
  readonly clients?: Partial<Clients>;
  /** Replaces the relay behind `mails`. */
  readonly deliver?: Deliver;
}

export type PatchSite = Awaited<ReturnType<typeof openPatchSite>>;

/** The campaign starts at 22:30 UTC on the days of the window. */
export async function openPatchSite(
  fleet: FleetFile,
  given: Readonly<Record<string, Json>>,
  { times = EVERY_NIGHT, seed = 1, clients, deliver }: SiteSettings = {},
) {
  const testBed = await openTestBed();
  const simulator = openFleetSimulator(fleet, { seed, at: FIRST_DAY, pace: REHEARSED_PACE });
  const { world } = simulator;
  // GPU servers do not end by themselves.
  world.state.events.length = 0;
  const options = { waitPollSeconds: 3600, pollMs: 10_000, ...given };
  const [zone, cron] = ['UTC', `30 22 * * ${times.days.join(',')}`];
  const window = { name: 'nightly', times, zone };
  const jobs = Object.entries({
    ...REBOOT_JOBS,
    'watch-deadline': watchDeadline,
    'audit-cloud': auditCloud,
    'check-moved-servers': checkMovedServers,
    'return-orphan': returnOrphan,
    'return-reserved': returnReserved,
  });
  const environment = await openEnvironment({
    jobs: new Map(jobs.map(([name, job]) => [name, { name, job, definition: 'sha256:test' }])),
    simulator,
    redis: testBed.redis,
    prefix: '{site}',
    stateDir: testBed.stateDir,
    schedules: [
      { job: 'reboot-hypervisors', cron, zone, overlap: 'skip', catchUp: 'none', options, acting: true },
    ],
    ...(deliver && { engine: { deliver } }),
    more: () => ({
      letter: SHIPPED_TEMPLATES,
      operators: [OPERATOR],
      ...clients,
      window,
      optionsOf: () => options,
      scheduleOf: (job) => ({ armed: true, window, ...scheduledStarts(job, cron, zone) }),
    }),
  });
  const { engine } = environment;
  async function runNow(run: { job: string; options: Readonly<Record<string, Json>>; acting: boolean }) {
    const id = `${run.job}~${new Date(world.now).toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
    await engine.create({ ...run, id, trigger: { kind: 'cli', by: 'operator' } });
    await environment.play({ run: id });
    return (await engine.runs.get(id))!;
  }
  return {
    world,
    engine,
    /** As a configuration file would have them. */
    settings: {
      windows: { nightly: times },
      jobs: { 'reboot-hypervisors': { armed: true, schedule: cron, window: 'nightly', options } },
    },
    faults: simulator.faults,
    host: (name: string) => simulator.inProcess.host(name),
    cloud: connectInProcess(simulator, testBed.stateDir),
    stateDir: testBed.stateDir,
    mails: () => environment.mails(),
    /** Ends the outbox's pause after an outage, which passes in real time. */
    async retryMails(): Promise<void> {
      const redis = testBed.redis.connect();
      await redis.del('{site}:outbox:closed').finally(() => redis.disconnect());
      await engine.sendMails();
    },
    passDays: (days: number) => environment.play({ upTo: world.now + days * DAY_MS }),
    /** From noon until the end of that evening's campaign. */
    async passCampaign({ upTo }: { readonly upTo: number }): Promise<void> {
      await environment.play({ upTo: world.now - (world.now % DAY_MS) + STARTED_BY_MS });
      const [campaign] = await engine.runs.list({ job: 'reboot-hypervisors', limit: 1 });
      if (campaign !== undefined && campaign.endedAt === undefined)
        await environment.play({ run: campaign.id, upTo });
    },
    forecast: () => engine.control.row(FORECASTS, CAMPAIGN_JOB),
    /** Runs a job now with the site's options, without changing the cloud. */
    dryRun: (job: 'reboot-hypervisors' | 'audit-cloud') =>
      runNow({ job, options: job === 'audit-cloud' ? {} : options, acting: false }),
    /** The run that the daemon starts when it sees a crash. */
    checkForHarm: () => runNow({ job: 'check-moved-servers', options: {}, acting: true }),
    runByHand: (changes: Readonly<Record<string, Json>>) =>
      runNow({ job: 'reboot-hypervisors', options: { ...options, ...changes }, acting: true }),
    /** The hypervisors that run their newest kernel and are in service. */
    patched: (): Set<string> =>
      new Set(
        Object.values(world.state.hypervisors)
          .filter(({ boot, kernels, disabled }) => boot.kernel === kernels.at(-1) && !disabled)
          .map(({ name }) => name),
      ),
    /** The latest note about a hypervisor. */
    async why(name: string): Promise<string> {
      const { note } = (await engine.runs.why(`hypervisor ${name}`)) ?? {};
      return `${note?.verdict}: ${note?.why}`;
    },
    /** The night in which each hypervisor was rebooted, counted from 1. */
    rebootNights: (): Record<string, number> =>
      Object.fromEntries(
        world.log.flatMap((event) =>
          event.what === 'booted' ? [[event.hypervisor, Math.ceil((event.at - FIRST_DAY) / DAY_MS)]] : [],
        ),
      ),
    moves: () => world.log.flatMap((event) => (event.what === 'moved' ? [event] : [])),
    async close(this: void): Promise<void> {
      await environment.close();
      await testBed.close();
    },
  };
}
