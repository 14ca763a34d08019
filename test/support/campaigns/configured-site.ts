/** A simulated site whose jobs and views both follow one configuration file, which a test can edit. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import auditCloud from '../../../jobs/audit-cloud.ts';
import checkMovedServers from '../../../jobs/check-moved-servers.ts';
import returnReserved from '../../../jobs/return-reserved.ts';
import watchDeadline from '../../../jobs/watch-deadline.ts';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { actionContext } from '../../../src/core/actions/action.ts';
import { readConfig } from '../../../src/core/config/read-config.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type { CallScript } from '../../../src/core/engine/redis/scripts.ts';
import type { BackgroundContext } from '../../../src/core/installation/background-work.ts';
import { openClients } from '../../../src/core/installation/clients.ts';
import { readView } from '../../../src/modules/hypervisors/actions/read-view.ts';
import { CAMPAIGN_JOB, WATCH_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { connectInProcess, openEnvironment } from '../../../src/simulation/rehearse/environment.ts';
import { openTestBed } from '../engine.ts';
import { REBOOT_JOBS } from '../reboot-jobs.ts';
import { OLD_KERNEL } from './fix-site.ts';
import { FIRST_DAY, smallFleet } from './patch-site.ts';

type Settings = Readonly<Record<string, Json>>;

/** Keys at the top of the file, of the campaign's job, and of its options. */
export interface Edit {
  /** A key whose value is undefined is left out. */
  readonly top?: Partial<Settings>;
  readonly job?: Partial<Settings>;
  readonly options?: Settings;
}

const JOBS = {
  ...REBOOT_JOBS,
  'watch-deadline': watchDeadline,
  'return-reserved': returnReserved,
  'audit-cloud': auditCloud,
  'check-moved-servers': checkMovedServers,
};
const EVENING_MS = 22.5 * HOUR_MS;

export type ConfiguredSite = Awaited<ReturnType<typeof openConfiguredSite>>;

/** It starts at noon on Monday 11 January 2027, with hypervisors that are up to date. */
export async function openConfiguredSite(
  first: Edit,
  fleet = smallFleet({ hypervisors: 3, each: 1 }),
  {
    followsSchedule = false,
    around,
  }: { followsSchedule?: boolean; around?: (call: CallScript) => CallScript } = {},
) {
  const testBed = await openTestBed();
  const { stateDir } = testBed;
  const simulator = openFleetSimulator(fleet, { seed: 1, at: FIRST_DAY });
  const { world } = simulator;
  const hosts = Object.values(world.state.hypervisors);
  for (const host of hosts)
    Object.assign(host, { kernels: [OLD_KERNEL], boot: { ...host.boot, kernel: OLD_KERNEL } });

  const [top, job, options] = [{ stateDir }, { armed: true, schedule: '30 22 * * *' }, { pollMs: 30_000 }];
  async function load(edit: Edit) {
    const campaign = { ...Object.assign(job, edit.job), options: Object.assign(options, edit.options) };
    const raw = { ...Object.assign(top, edit.top), jobs: { [CAMPAIGN_JOB]: campaign } };
    const path = join(stateDir, 'nightshift.yaml');
    await writeFile(path, JSON.stringify(raw));
    const config = await readConfig({ path, env: {}, cwd: stateDir, jobs: JOBS });
    return { raw, config, clients: await openClients(config, []) };
  }
  let loaded = await load(first);

  const environment = await openEnvironment({
    jobs: new Map(Object.entries(JOBS).map(([name, one]) => [name, { name, job: one, definition: 'test' }])),
    simulator,
    redis: testBed.redis,
    prefix: '{site}',
    ...(around && { engine: { around, mostLosses: Number.MAX_SAFE_INTEGER } }),
    stateDir,
    schedules:
      followsSchedule && job.schedule
        ? [
            {
              job: CAMPAIGN_JOB,
              cron: job.schedule,
              zone: 'UTC',
              overlap: 'skip',
              catchUp: 'none',
              options,
              acting: true,
            },
          ]
        : [],
    more(name, { id }) {
      const {
        letter,
        armed,
        window,
        zone,
        fixes,
        patchWithin,
        concurrency,
        optionsOf,
        scheduleOf,
        operators,
      } = loaded.clients.forRun({
        id: '',
        job: name === WATCH_JOB ? name : CAMPAIGN_JOB,
        acting: false,
      });
      return {
        letter,
        armed,
        window,
        zone,
        fixes,
        patchWithin,
        concurrency,
        optionsOf,
        // The runs of these tests act although the file does not set `dryRun`, and so does the daemon's watch.
        scheduleOf: id === '' ? (other) => ({ ...scheduleOf!(other), isDryRun: false }) : scheduleOf,
        ...(operators.length > 0 && { operators }),
      };
    },
  });
  const { engine } = environment;
  const pass = (ms: number) => environment.play({ upTo: world.now + ms });
  const context = () => ({
    ...actionContext({ engine, config: loaded.config }, 'kim', 'cli'),
    now: new Date(world.now),
  });

  async function play(
    name: string,
    given: Settings,
    { acting = true, kind = 'cli' }: { acting?: boolean; kind?: 'cli' | 'cron' } = {},
  ) {
    await pass(1000);
    const run = await engine.create({ job: name, options: given, acting, trigger: { kind, by: 'kim' } });
    await environment.play({ run });
    return (await engine.runs.get(run))!;
  }

  return {
    world,
    hosts,
    engine,
    faults: simulator.faults,
    handback: environment.handback,
    /** What the daemon gives to its periodic tasks. */
    background: (): BackgroundContext => ({
      config: loaded.config,
      log: console,
      clientsOf: (name) => ({
        ...loaded.clients.forRun({ id: '', job: name, acting: false }),
        cloud: connectInProcess(simulator, stateDir),
      }),
      engine: () => engine,
    }),
    pass,
    play,
    context,
    raw: () => loaded.raw,
    view: () => readView(engine, context()),
    mails: () => environment.mails(),
    dryRun: (trial: Settings = {}) => play(CAMPAIGN_JOB, { ...options, ...trial }, { acting: false }),
    async edit(edit: Edit): Promise<void> {
      loaded = await load(edit);
    },
    /** Waits for the next scheduled campaign, and plays it. */
    async night() {
      await pass(DAY_MS - ((world.now - EVENING_MS) % DAY_MS));
      return play(CAMPAIGN_JOB, options, { kind: 'cron' });
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await environment.close();
      await testBed.close();
    },
  };
}
