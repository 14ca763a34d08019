/** Stories of a hypervisor in virtual time, in which Redis is backed up at one point and restored at a later one. */
import { expect, onTestFinished } from 'vitest';
import returnOrphan from '../../jobs/return-orphan.ts';
import { HOUR_MS } from '../../src/common/time/duration.ts';
import { BREAKERS } from '../../src/core/breakers/breakers.ts';
import type { Json } from '../../src/core/engine/job.ts';
import { handbackDir, handbackIn, readHandback } from '../../src/core/installation/handback.ts';
import { listOrphans, syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import { undrain } from '../../src/modules/hypervisors/actions/maintenance.ts';
import { Verdict } from '../../src/modules/hypervisors/names/verdict.ts';
import { REBOOTS } from '../../src/modules/hypervisors/tables/reboots.ts';
import type { LoggedEvent } from '../../src/simulation/cloud/log.ts';
import { openFleetSimulator } from '../../src/simulation/cloud/simulator.ts';
import { openEnvironment } from '../../src/simulation/rehearse/environment.ts';
import { FIRST_DAY, smallFleet } from './campaigns/patch-site.ts';
import { openTestBed } from './engine.ts';
import { listMaintenances } from './list-maintenances.ts';
import { ON_DEMAND_JOBS } from './on-demand.ts';
import { SHIPPED_TEMPLATES } from './owner-mails.ts';
import { REBOOT_JOBS } from './reboot-jobs.ts';

const KIM = { by: 'kim', why: 'a test' };
const RULES = {
  pollMs: 10_000,
  waitPollSeconds: 3600,
  backWithinMinutes: 10,
  allow: { stop: true },
  owners: false,
};

type Scene = Awaited<ReturnType<typeof openScene>>;

interface Story {
  readonly hypervisor: string;
  /** Each leads from the point before it to the point that its key names. */
  readonly points: Readonly<Record<string, (scene: Scene) => Promise<unknown>>>;
  /** The point from which the hypervisor cannot pass its checks. */
  readonly brokenFrom?: string;
}

const drain = (reason: string) => (scene: Scene) =>
  scene.start('drain-hypervisor', { hypervisor: 'hv1', reason, until: '5h', stopServers: true });

export const STORIES: Readonly<Record<string, Story>> = {
  drain: {
    hypervisor: 'hv1',
    points: {
      queued: drain('disk swap'),
      migrating: (scene) => scene.until('migration began'),
      stopped: (scene) => scene.until('guest stopped'),
      held: (scene) => scene.pass(1),
      starting: (scene) => scene.undrain().then(() => scene.until('guest started')),
      returned: (scene) => scene.pass(1),
      'held again': (scene) => drain('second disk')(scene).then(() => scene.pass(1)),
    },
  },
  wait: {
    hypervisor: 'gpu1',
    brokenFrom: 'down',
    points: {
      queued: (scene) => {
        scene.world.state.faults.rules.push({ what: 'old kernel' });
        return scene.start('reboot-hypervisors', { hosts: ['gpu1'], owners: { ask: true, noticeHours: 1 } });
      },
      waiting: (scene) => scene.pass(2),
      stopped: (scene) => {
        scene.world.server('gpu1-s1')!.metadata['nightshift:drain'] = 'stop';
        return scene.until('guest stopped');
      },
      down: (scene) => scene.until('went down'),
      booted: (scene) => scene.until('booted'),
      failed: (scene) => scene.pass(2),
    },
  },
  reboot: {
    hypervisor: 'hv1',
    points: {
      queued: (scene) => scene.start('reboot-hypervisors', { hosts: ['hv1'] }),
      migrating: (scene) => scene.until('migration began'),
      stopped: (scene) => scene.until('guest stopped'),
      down: (scene) => scene.until('went down'),
      booted: (scene) => scene.until('booted'),
      starting: (scene) => scene.until('guest started'),
      returned: (scene) => scene.pass(2),
    },
  },
};

export interface Restore {
  readonly story: string;
  readonly backup: string;
  readonly loss: string;
  /** What the operator does with the unfinished runs. */
  readonly choice: 'cancel' | 'resume';
}

/** Plays the story, restores the backup, follows the guide, and checks what that did to the cloud. */
export async function checkRestore({ story, backup, loss, choice }: Restore): Promise<void> {
  const { hypervisor, points, brokenFrom } = STORIES[story]!;
  const scene = await openScene();
  const { engine, world, stateDir } = scene;
  let restore: (() => Promise<void>) | undefined;
  let isBroken = false;
  for (const [point, reach] of Object.entries(points)) {
    await reach(scene);
    isBroken ||= point === brokenFrom;
    if (point === backup) restore = await scene.backUp();
    if (point === loss) break;
  }
  await restore!();
  await engine.control.acceptRedis(KIM);
  // What Nova and the hosts had begun goes on without Nightshift.
  await scene.pass(1);
  const [host, from] = [world.named(hypervisor), world.log.length];
  const reason = host.disabledReason;
  const stopped = () => world.listedOn(hypervisor).filter(({ vmState }) => vmState === 'stopped');
  const stoppedIds = stopped().map(({ id }) => id);
  const actsSince = () =>
    world.log.slice(from).filter(({ what }) => what === 'guest started' || what === 'uncordoned');

  for (const { id } of (await engine.runs.open()).filter(({ parent }) => parent === undefined))
    await engine.control[choice](id, KIM);
  for (const { id, outdated } of await engine.runs.open()) if (outdated) await engine.control.cancel(id, KIM);
  if (host.disabled) await engine.control.setMode('', KIM);
  await scene.pass(3);

  expect(actsSince()).toEqual([]);
  expect(host.disabledReason).toBe(reason);
  await syncOrphans(engine, stateDir);
  const orphans = JSON.stringify(await listOrphans(engine, stateDir));
  for (const id of stoppedIds) expect(orphans).toContain(id);
  if (!host.disabled) {
    expect(stoppedIds).toEqual([]);
    return;
  }
  expect(orphans).toContain(reason);
  expect(await listMaintenances(engine)).toEqual([]);

  const failure = await engine.control.row(REBOOTS, hypervisor);
  const returning = await scene.start('return-orphan', { hypervisor });
  await scene.pass(2);
  await syncOrphans(engine, stateDir);

  // A host that has fallen back may return only if the backup has its failure. The kernel that did not run is not stopped.
  if (isBroken && failure?.verdict === Verdict.failed)
    expect(await engine.control.row(BREAKERS, `kernel ${failure.kernel}`)).toBeUndefined();
  else if (isBroken) {
    expect([await engine.runs.state(returning), actsSince()]).toEqual(['failed', []]);
    expect(JSON.stringify(await listOrphans(engine, stateDir))).toBe(orphans);
    return;
  }
  expect(await engine.runs.get(returning)).toMatchObject({ state: 'succeeded' });
  expect([host.disabled, stopped(), await readHandback(handbackDir(stateDir))]).toEqual([false, [], []]);
}

/** hv1 has a server that migrates and one that is stopped. Hand-back files are real. */
export async function openScene() {
  const testBed = await openTestBed();
  const { stateDir } = testBed;
  const redis = testBed.redis.connect();
  const simulator = openFleetSimulator(smallFleet({ hypervisors: 2, each: 2, gpus: [1] }), {
    seed: 1,
    at: FIRST_DAY,
  });
  const { world } = simulator;
  world.state.events.length = 0;
  world.server('hv1-s2')!.metadata['nightshift:drain'] = 'stop';
  const jobs = Object.entries({ ...REBOOT_JOBS, ...ON_DEMAND_JOBS, 'return-orphan': returnOrphan });
  const { engine, play, close } = await openEnvironment({
    jobs: new Map(jobs.map(([name, job]) => [name, { name, job, definition: 'sha256:test' }])),
    simulator,
    redis: testBed.redis,
    prefix: '{site}',
    stateDir,
    more: (_, { id }) => ({
      letter: SHIPPED_TEMPLATES,
      optionsOf: () => RULES,
      handback: handbackIn(handbackDir(stateDir), id),
    }),
  });
  onTestFinished(async () => {
    redis.disconnect();
    await close();
    await testBed.close();
  });
  return {
    engine,
    world,
    stateDir,
    pass: (hours: number) => play({ upTo: world.now + hours * HOUR_MS }),
    start: (job: string, given: Readonly<Record<string, Json>>) => {
      const options = job === 'reboot-hypervisors' ? { ...RULES, ...given } : given;
      return engine.create({ job, options, acting: true, trigger: { kind: 'cli', by: 'kim' } });
    },
    undrain: () =>
      undrain('hv1', KIM, {
        engine,
        control: engine.control,
        by: 'kim',
        now: new Date(world.now),
        zone: 'UTC',
      }),
    async until(this: void, event: LoggedEvent['what']): Promise<void> {
      const from = world.log.length;
      const when = () => world.log.slice(from).some(({ what }) => what === event);
      await play({ when, upTo: world.now + 100 * HOUR_MS });
      if (!when()) throw new Error(`the story has ended without "${event}"`);
    },
    /** Returns the function that restores the backup and ends the process that was executing the runs. */
    async backUp(): Promise<() => Promise<void>> {
      const keys = await redis.keys('*');
      const dumps = await Promise.all(keys.map((key) => redis.dumpBuffer(key)));
      // Two points can differ only in the cloud, and a restore is noticed only if it loses a write.
      await engine.control.wake('no run');
      return async () => {
        const restoring = redis.multi().flushall();
        for (const [index, key] of keys.entries()) restoring.restore(key, 0, dumps[index]!);
        await restoring.exec();
        await expect(engine.control.wake('no run')).rejects.toThrow('Redis');
        engine.abandonRuns();
      };
    },
  };
}
