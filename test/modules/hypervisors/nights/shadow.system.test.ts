/** Shadow nights: comparison with what operators reboot on the simulated cloud, over the network. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import shadowReport from '../../../../jobs/shadow-report.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { machineOf } from '../../../../src/simulation/cloud/hosts/machine.ts';
import { clientsOver } from '../../../support/clients.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { fastClock, openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

let testBed: TestBed;
let world: TestSimulator;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
  // One clock for both, so that boot times are comparable.
  const clock = fastClock();
  world = await openTestSimulator({
    hypervisors: 8,
    servers: 40,
    clock,
  });
  const { cloud, hosts } = world;
  process = await testBed.engine<Clients>(
    { ...REBOOT_JOBS, 'shadow-report': shadowReport },
    {
      clients: clientsOver({
        cloud,
        host: (name) => hosts.host(name),
        operators: [],
        armed: false,
      }),
      clock: { now: () => new Date(clock.now()), realMs: (ms) => ms / 100 },
      timings: { leaseMs: 6000, renewMs: 1200, reconcileMs: 1000, graceMs: 30_000 },
    },
  );
});

afterAll(async () => {
  await testBed.close();
  await world.close();
});

async function run(job: string, id: string, kind: 'cron' | 'cli'): Promise<RunRecord> {
  const { engine } = process;
  const options: Json = job === 'reboot-hypervisors' ? { rings: [] } : {};
  await engine.create({ job, id, options, trigger: { kind }, acting: false });
  await engine.workRunTree(id);
  const run = (await engine.runs.get(id)) as RunRecord;
  expect(run.state).toBe('succeeded');
  return run;
}

it('reports which hypervisors operators rebooted and when, and which ones Nightshift would have skipped and why', async () => {
  const { world: cloud } = world.simulator;
  const before = JSON.stringify(
    Object.values(cloud.state.hypervisors).map(({ disabled, boots }) => [disabled, boots]),
  );
  await run('reboot-hypervisors', 'reboot-hypervisors~20261124T223000Z', 'cron');
  const after = JSON.stringify(
    Object.values(cloud.state.hypervisors).map(({ disabled, boots }) => [disabled, boots]),
  );
  const theirs = ['hv01', 'hv08'].map((host) => cloud.state.hypervisors[host]!);
  const night = cloud.now;
  await eventually('a minute after the night', async () => cloud.now > night + 60_000);
  for (const hypervisor of theirs) machineOf(cloud, hypervisor).reboot();
  await eventually('both to be back', async () =>
    theirs.every(({ power, boots }) => power === 'on' && boots === 1),
  );

  const { report } = await run('shadow-report', 'shadow-report~1', 'cli');

  expect(after).toBe(before);
  const [ours, held] = theirs.map(({ boot }) => ({ at: new Date(boot.at - (boot.at % 1000)).toISOString() }));
  const itemsOf = (key: string) => report?.sections?.find((section) => section.key === key)?.items;
  expect(itemsOf('only-they')).toEqual([
    { subject: 'hv08.site.example', text: expect.arrayContaining([held]) },
  ]);
  expect(itemsOf('both')).toEqual([{ subject: 'hv01.site.example', text: expect.arrayContaining([ours]) }]);
});
