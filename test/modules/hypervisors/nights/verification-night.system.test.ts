/** Hypervisors that fail verification after the reboot stay disabled, with the real clients over the network. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { REBOOTS, type RebootRecord } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { clientsOver } from '../../../support/clients.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const [WELL, SHORN, FAILING, STRANGE] = [1, 2, 3, 4].map((n) => `hv0${n}.site.example`) as [
  string,
  string,
  string,
  string,
];
const OPTIONS = {
  pollMs: 10,
  stopWithinSeconds: 10,
  backWithin: { 'PowerEdge*': 0.1 },
  kernels: ['6.1.0-28-*'],
  rings: [],
  maxFailed: 4,
  checks: { boots: 'cat /proc/sys/kernel/random/boot_id' },
  hosts: [WELL, SHORN, FAILING, STRANGE],
};

let testBed: TestBed;
let world: TestSimulator;
let run: RunRecord;
let reboots: ReadonlyMap<string, RebootRecord>;

beforeAll(async () => {
  testBed = await openTestBed();
  world = await openTestSimulator();
  const { simulator, cloud, hosts } = world;
  simulator.faults.reboots[SHORN] = 'no devices';
  simulator.faults.reboots[FAILING] = 'failed unit';
  for (const hypervisor of Object.values(simulator.world.state.hypervisors)) {
    hypervisor.disabled = false;
    hypervisor.boot = { ...hypervisor.boot, kernel: '6.1.0-18-amd64' };
    const last = hypervisor.name === STRANGE ? '6.6.1-custom' : '6.1.0-28-amd64';
    hypervisor.kernels = ['6.1.0-18-amd64', last];
  }
  const { engine } = await testBed.engine<Clients>(REBOOT_JOBS, {
    clients: clientsOver({
      cloud,
      host: (name) => hosts.host(name),
    }),
    timings: { leaseMs: 6000, renewMs: 1200, reconcileMs: 1000, graceMs: 30_000 },
  });
  const canary = { flavor: 'm1.small', image: simulator.world.state.image, timeoutSeconds: 30 };
  const options = { ...OPTIONS, canary };
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await engine.create({ job: 'reboot-hypervisors', id: ID, options, trigger, acting: true });
  run = await eventually('the end of the night', async () => {
    await engine.workRunTree(ID);
    const record = await engine.runs.get(ID);
    return record !== undefined && isOver(record.state) && record;
  });
  reboots = await engine.control.rows(REBOOTS);
});

afterAll(async () => {
  await testBed.close();
  await world.close();
});

describe('a night of failed reboots on the simulated cloud', () => {
  const outcome = (name: string) => {
    const note = run.notes.find(({ subject }) => subject === `hypervisor ${name}`);
    return note && `${note.verdict}: ${note.why}`;
  };
  const disabled = async (name: string) => (await world.cloud.service(name)).disabled;

  it('enables a hypervisor that came back unchanged from its reboot, once its canary server has been deleted', async () => {
    expect(outcome(WELL)).toMatch(
      /^done: it rebooted into kernel 6\.1\.0-28-amd64, and passed all 20 checks within [^.]+$/,
    );
    expect(await disabled(WELL)).toBeUndefined();
    expect([(await world.cloud.fleet()).servers, await world.cloud.testServers()]).toEqual([[], []]);
  });

  it('keeps a hypervisor disabled if it has lost its virtual functions', async () => {
    expect(outcome(SHORN)).toBe(
      `needs you: ${SHORN} failed its checks. 0000:3b:00.0 has no virtual functions instead of 8`,
    );
    expect(reboots.get(SHORN)?.findings?.acceptable).toEqual(['vfs:0000:3b:00.0']);
    expect(await disabled(SHORN)).toMatch(/^nightshift /);
  });

  it('keeps a hypervisor disabled if a systemd unit has failed', async () => {
    expect(outcome(FAILING)).toContain(
      `needs you: ${FAILING} failed its checks. The unit openvswitch-switch.service has failed`,
    );
    expect(await disabled(FAILING)).toMatch(/^nightshift /);
  });

  it('does not touch a hypervisor whose next kernel is not on the list of allowed kernels', async () => {
    expect(outcome(STRANGE)).toBe(
      'held: the next kernel, 6.6.1-custom, is not on the list of allowed kernels (option kernels)',
    );
    expect(await disabled(STRANGE)).toBeUndefined();
  });
});
