/** Runs a job of the product on a real engine with a simulated cloud. */

import { join } from 'node:path';
import type { z } from 'zod';
import type { Clients, Recovery } from '../../src/context.ts';
import type { Outcome } from '../../src/core/engine/execution/execution.ts';
import type { Job, Json } from '../../src/core/engine/job.ts';
import type { RunRecord } from '../../src/core/engine/runs/runs.ts';
import type { Host } from '../../src/core/hosts/host.ts';
import { rebootReason } from '../../src/modules/hypervisors/tables/disable-reason.ts';
import { WAITING_HYPERVISORS } from '../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { startOnce } from '../../src/modules/hypervisors/watch/watch-loop.ts';
import { waitWatch } from '../../src/modules/hypervisors/watch/watch-waits.ts';
import { clientsOver } from './clients.ts';
import type { DeathPoint, TestBed, TestEngine } from './engine.ts';
import type { FakeCloud } from './fake-cloud.ts';

export interface World {
  readonly cloud: FakeCloud;
  /** The way back, as it lies on disk. */
  readonly handback: Map<string, readonly string[]>;
  /** What the hand-back files record for `orphan return`, by subject. */
  readonly recoveries?: Map<string, Recovery | undefined>;
  readonly armed: Clients['armed'];
  /** Hosts that are no hypervisors. */
  readonly site?: ReadonlyMap<string, Host>;
  readonly monitoring?: Pick<Clients, 'prometheus' | 'alertmanager'>;
  readonly clients?: Partial<Clients>;
}

type TestProcess = TestEngine<Clients> &
  Partial<Pick<FakeCloud, 'stalled' | 'reasonsOfWaits'>> & { readonly clients?: Clients };

export interface Worked {
  readonly outcome: Outcome | 'refused';
  readonly run: RunRecord;
}

/** One process of an installation; several of the same `place` share its Redis. */
export async function openProcess(
  testBed: TestBed,
  jobs: Readonly<Record<string, Job<z.ZodType, Clients>>>,
  world: World,
  {
    place = 'one',
    takeoverMs = 6000,
    deathAt,
  }: { place?: string; takeoverMs?: number; deathAt?: (point: DeathPoint) => boolean } = {},
): Promise<TestProcess> {
  const { cloud, handback, armed } = world;
  const clients = clientsOver({
    cloud,
    host: (name) => world.site?.get(name) ?? cloud.host(name),
    ...world.monitoring,
    ...world.clients,
    armed,
    handback: {
      async write(subject, lines, recovery) {
        handback.set(subject, lines);
        world.recoveries?.set(subject, recovery);
      },
      read: async () => undefined,
      clear: async (subject) => void handback.delete(subject),
    },
  });
  const opened = await testBed.engine<Clients>(jobs, {
    clients,
    prefix: `{${place}}`,
    mailHost: place,
    stateDir: join(testBed.stateDir, place),
    takeoverMs,
    timings: { renewMs: takeoverMs / 5, reconcileMs: 1000, graceMs: 30_000 },
    ...(deathAt === undefined ? {} : { deathAt }),
  });
  return { ...opened, clients, stalled: cloud.stalled, reasonsOfWaits: cloud.reasonsOfWaits };
}

/** Works a run and those that it begins as far as they go. Fails instead of waiting for a run that waits in vain. */
export async function work(
  { engine, stalled }: Pick<TestProcess, 'engine' | 'stalled'>,
  id: string,
): Promise<Worked> {
  const working = engine.workRunTree(id).then(() => 'ended');
  if ((await Promise.race([working, stalled ?? working])) !== 'ended') {
    engine.abandonRuns();
    const steps = JSON.stringify(await engine.runs.stepsUnderWay(id));
    throw new Error(
      `${id} keeps asking the cloud without changing anything; its steps under way are ${steps}`,
    );
  }
  const run = await engine.runs.get(id);
  if (run === undefined) throw new Error(`there is no run ${id}`);
  const outcome = run.state === 'running' ? 'refused' : (run.state as Outcome);
  return { outcome, run };
}

/** Does what the daemon does for waiting hypervisors, until nothing more is due. Its campaigns get `options`. */
export async function followWaits(
  process: Pick<TestProcess, 'engine' | 'stalled' | 'clients' | 'reasonsOfWaits'>,
  options: Record<string, Json> = {},
): Promise<void> {
  const { engine, clients } = process;
  const fail = (message: string, fields?: object) => {
    throw new Error(`${message}: ${JSON.stringify(fields)}`);
  };
  const daemon = {
    engine: () => engine,
    log: { info() {}, warn: fail, error: fail },
    clientsOf: (job: string) => ({
      ...clients!,
      ...(job === 'reboot-hypervisors' && { optionsOf: () => options }),
    }),
  };
  for (const { run } of (await engine.control.rows(WAITING_HYPERVISORS)).values())
    process.reasonsOfWaits?.add(rebootReason(run));
  await engine.sendMails();
  for await (const due of waitWatch(daemon).findDue(engine.clock.now().getTime())) {
    if (due.kind !== 'new-run' || !(await startOnce(engine, due, engine.clock.now().getTime()))) continue;
    for (const { id } of await engine.runs.list({ job: due.job, limit: 1 })) await work(process, id);
    return followWaits(process, options);
  }
}
